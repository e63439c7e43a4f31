/** Components for viewing and editing topic configs, broker configs and the cluster-wide broker defaults. */
import { Switch } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import { type Config, listConfigs } from '../api/configs.ts';
import { editIcon } from '../app/icons.tsx';
import { canWrite } from '../app/mode.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { valueText } from '../format/configs.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { Filter, useFilter } from '../parts/filter.tsx';
import { EditConfig } from './edit-config.tsx';

const SOURCES: Readonly<Record<Config['source'], string>> = {
  topic: 'this topic',
  broker: 'the broker',
  'all brokers': 'all brokers',
  file: 'static config',
  default: 'default',
};
/** Matches the names of the configs that users change most often. */
const COMMON =
  /^(log\.)?(retention\.(ms|bytes)|cleanup\.policy)$|^min\.insync\.replicas$|^(max\.message|message\.max)\.bytes$/;

interface ConfigsProps {
  /** The API path of the topic or broker. */
  readonly owner: string;
  /** The display name of the topic or broker, such as `orders` or `broker 1`. */
  readonly name: string;
  /** Content to render before the filter field. */
  readonly children?: ReactNode;
}

export function Configs({ owner, name, children }: ConfigsProps) {
  const { data: configs, failure, reload } = useLoaded(`configs ${owner}`, (signal) => listConfigs(owner, signal));
  const [edited, setEdited] = useState<Config>();
  const [showsAll, setShowsAll] = useState(false);
  const matches = useFilter();
  const found = configs?.filter((each) => matches(`${each.name} ${each.explanation ?? ''}`)) ?? [];
  const useful = found.filter(({ isSet, isReadOnly, hasEffect }) => isSet || (!isReadOnly && hasEffect));
  const rank = (each: Config): number => (each.isSet ? 0 : COMMON.test(each.name) ? 1 : 2);
  const rows = (showsAll || useful.length === 0 ? found : useful).toSorted((a, b) => rank(a) - rank(b));
  return (
    <>
      <div className="bar">
        {children}
        <Filter label="Filter configs" />
        <Switch
          label="Show read-only and unused configs"
          checked={showsAll}
          onChange={(event) => setShowsAll(event.currentTarget.checked)}
        />
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {configs !== undefined && (
        <DataTable
          label="Configs"
          columns={columnsWith(setEdited)}
          rows={rows}
          keyOf={(each) => each.name}
          empty="No matching configs."
        />
      )}
      {edited !== undefined && (
        <EditConfig owner={owner} name={name} config={edited} onClose={() => setEdited(undefined)} onDone={reload} />
      )}
    </>
  );
}

function columnsWith(edit: (config: Config) => void): Column<Config>[] {
  return [
    {
      title: 'Name',
      by: ({ name }) => name,
      cell: (config) =>
        canWrite && !config.isReadOnly ? (
          <button type="button" className="row-link" aria-haspopup="dialog" onClick={() => edit(config)}>
            <code>{config.name}</code>
          </button>
        ) : (
          <code>{config.name}</code>
        ),
    },
    {
      title: 'Value',
      cell: (config) => (
        <span className={config.isSet ? 'config-value is-set' : 'config-value'}>
          {valueText(config, config.value)}
          {canWrite && !config.isReadOnly && editIcon}
        </span>
      ),
    },
    {
      title: 'Set by',
      isMinor: true,
      by: ({ source }) => source,
      cell: ({ source, isSet }) => <span className={isSet ? 'badge good' : 'muted keeps'}>{SOURCES[source]}</span>,
    },
    {
      title: 'Description',
      isWide: true,
      isMinor: true,
      cell: (config) => <span className="muted">{meaningOf(config)}</span>,
    },
  ];
}

function meaningOf({ explanation, hasEffect, isReadOnly }: Config): string {
  if (!hasEffect) return 'Has no effect in Samsa.';
  return `${explanation ?? ''}${isReadOnly ? ' Cannot be changed while the broker is running.' : ''}`;
}
