import { Button, TextInput } from '@mantine/core';
import { useState } from 'react';
import { unitOf, withUnit } from '../../src/common/config/units.ts';
import { changeQuotas, listQuotas, listThrottled, type Quota, type ThrottledClient } from '../api/access.ts';
import { plusIcon } from '../app/icons.tsx';
import { canWrite } from '../app/mode.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { principalText } from '../format/acls.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { actionsColumn, RowAction } from './row-action.tsx';

const OF_ADDRESSES = 'connection_creation_rate';
const KINDS: Readonly<Record<string, { readonly label: string; readonly per: string; readonly example: string }>> = {
  producer_byte_rate: { label: 'Writes', per: ' per second', example: '10 MB' },
  consumer_byte_rate: { label: 'Reads', per: ' per second', example: '50 MB' },
  request_percentage: { label: 'Request time', per: ' % of broker time', example: '50' },
  controller_mutation_rate: { label: 'Partition changes', per: ' per second', example: '5' },
  [OF_ADDRESSES]: { label: 'New connections', per: ' per second', example: '100' },
};
const OWNERS = [
  ['user', 'User'],
  ['clientId', 'Client ID'],
  ['ip', 'IP address'],
] as const;

export function Quotas() {
  const { data, failure, reload } = useLoaded('quotas', listQuotas);
  const [edited, setEdited] = useState<Quota>();
  if (failure !== undefined) return <Failure failure={failure} retry={reload} />;
  if (data === undefined) return null;
  const columns: Column<Quota>[] = [
    {
      title: 'For',
      by: ownerText,
      cell: (quota) => (
        <strong className="wraps">
          <VisibleText text={ownerText(quota)} />
        </strong>
      ),
    },
    {
      title: 'Limits',
      isWide: true,
      cell: ({ values }) => Object.entries(values).map(([key, value]) => <Limit key={key} quota={key} value={value} />),
    },
    ...actionsColumn((quota: Quota) => (
      <RowAction text="Edit" of={ownerText(quota)} onClick={() => setEdited(quota)} />
    )),
  ];
  return (
    <>
      <div className="bar">
        <p className="muted grows">Quotas apply per broker. Clients that exceed them are throttled.</p>
        {canWrite && (
          <Button className="at-end" leftSection={plusIcon} onClick={() => setEdited({ values: {} })}>
            New quota
          </Button>
        )}
      </div>
      {data.warnings?.map((warning) => (
        <p key={warning} className="alarm warning" role="status">
          A quota may have no effect: <VisibleText text={warning} />.
        </p>
      ))}
      <DataTable label="Quotas" columns={columns} rows={data.quotas} keyOf={ownerText} empty="No quotas yet." />
      <ThrottledClients />
      {edited !== undefined && (
        <EditQuota
          quota={edited}
          onClose={() => {
            setEdited(undefined);
            reload();
          }}
        />
      )}
    </>
  );
}

const THROTTLED_EVERY_MS = 3000;

/** Lists the clients that are currently throttled. Renders nothing if there are none. */
function ThrottledClients() {
  const { data = [] } = useLoaded('throttled', listThrottled, THROTTLED_EVERY_MS);
  if (data.length === 0) return null;
  const nameOf = (each: ThrottledClient): string =>
    OWNERS.flatMap(([part, label]) => (each[part] === '' ? [] : [`${label.toLowerCase()} ${each[part]}`])).join(
      ' with ',
    ) || 'no client ID';
  const columns: Column<ThrottledClient>[] = [
    {
      title: 'Client',
      by: nameOf,
      cell: (each) => (
        <strong className="wraps">
          <VisibleText text={nameOf(each)} />
        </strong>
      ),
    },
    {
      title: 'Quota exceeded',
      isWide: true,
      cell: ({ quota, limit }) => <Limit quota={quota} value={limit} />,
    },
    { title: 'Broker', by: ({ broker }) => broker, cell: ({ broker }) => broker },
    {
      title: 'Throttle time',
      by: ({ throttleMs }) => throttleMs,
      cell: ({ throttleMs }) => `${(throttleMs / 1000).toFixed(1)} s`,
    },
  ];
  const keyOf = (each: ThrottledClient): string => `${each.broker} ${each.quota} ${nameOf(each)}`;
  return (
    <>
      <h2>Throttled clients</h2>
      <DataTable label="Throttled clients" columns={columns} rows={data} keyOf={keyOf} empty="" />
    </>
  );
}

function Limit({ quota, value }: { readonly quota: string; readonly value: number }) {
  return (
    <div>
      <span className="muted">{KINDS[quota]?.label ?? quota}</span> {withUnit(String(value), unitOf(quota))}
      {KINDS[quota]?.per}
    </div>
  );
}

function ownerText(quota: Quota): string {
  return OWNERS.flatMap(([part, label]) => {
    const name = quota[part];
    if (name === undefined) return [];
    return name === '<default>' ? `each ${label.toLowerCase()}` : `${label.toLowerCase()} ${principalText(name)}`;
  }).join(' with ');
}

interface EditQuotaProps {
  /** The quota to edit. When a new quota is being created, its `values` are empty. */
  readonly quota: Quota;
  readonly onClose: () => void;
}

function EditQuota({ quota: { values: before, ...given }, onClose }: EditQuotaProps) {
  const isNew = Object.keys(before).length === 0;
  const [owner, setOwner] = useState(given);
  const [texts, setTexts] = useState(() =>
    Object.fromEntries(Object.entries(before).map(([key, value]) => [key, withUnit(String(value), unitOf(key))])),
  );
  const kinds = Object.entries(KINDS).filter(([key]) => (key === OF_ADDRESSES) === (owner.ip !== undefined));
  const changes = kinds.filter(([key]) => texts[key] || key in before).map(([key]) => [key, texts[key] || null]);
  const name = ownerText({ ...owner, values: {} });
  const request = { ...owner, values: Object.fromEntries(changes) };
  return (
    <PlanDialog
      title={isNew ? 'New quota' : `Quotas for ${name}`}
      verb="Save"
      size="lg"
      input={request}
      hint={name === '' || changes.length === 0 ? 'Enter who is limited, and a limit.' : undefined}
      send={(confirmation) => changeQuotas(request, confirmation)}
      onApplied={() => notify(`Saved quotas for ${name}`)}
      onClose={onClose}
    >
      {isNew && (
        <div className="fields">
          {OWNERS.map(([part, label]) => (
            <TextInput
              key={part}
              label={label}
              data-autofocus
              disabled={(part === 'ip' ? (owner.user ?? owner.clientId) : owner.ip) !== undefined}
              value={owner[part] ?? ''}
              onChange={(event) => setOwner({ ...owner, [part]: event.currentTarget.value || undefined })}
            />
          ))}
        </div>
      )}
      <div className="fields pairs">
        {kinds.map(([key, { label, per, example }]) => (
          <TextInput
            key={key}
            label={`${label},${per}`}
            placeholder={`e.g. ${example}`}
            data-autofocus
            value={texts[key] ?? ''}
            onChange={(event) => setTexts({ ...texts, [key]: event.currentTarget.value })}
          />
        ))}
      </div>
      <p className="muted">
        Leave a field empty for no limit. {isNew && 'Use the name <default> to set the default quota.'}
      </p>
    </PlanDialog>
  );
}
