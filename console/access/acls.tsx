import { Button } from '@mantine/core';
import { useState } from 'react';
import { type Acl, deleteAcl, listAcls } from '../api/access.ts';
import { plusIcon } from '../app/icons.tsx';
import { canWrite } from '../app/mode.ts';
import { adjust, usePlace } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { aclSentence, appliesTo, principalText, resourceText, spaced } from '../format/acls.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { Filter, useFilter } from '../parts/filter.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { NewAcls } from './new-acls.tsx';
import { actionsColumn, RowAction } from './row-action.tsx';

export function Acls() {
  const { data, failure, reload } = useLoaded('acls', listAcls);
  const [dialog, setDialog] = useState<Acl | 'new'>();
  const matches = useFilter();
  const user = usePlace().query.get('principal');
  const close = (): void => {
    setDialog(undefined);
    reload();
  };
  if (failure !== undefined) return <Failure failure={failure} retry={reload} />;
  if (data === undefined) return null;
  if (!data.isEnforced) {
    return (
      <p className="empty wraps">
        ACLs are disabled, so all operations are allowed. To enable them, start the broker with
        <br />
        <code>authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer</code>
        <br />
        and require authentication. Add your own user to <code>super.users</code>.
      </p>
    );
  }
  const remove = (acl: Acl) => (
    <RowAction isDangerous text="Remove" of={aclSentence(acl)} onClick={() => setDialog(acl)} />
  );
  return (
    <>
      <div className="bar">
        <Filter label="Filter ACLs" />
        {user !== null && (
          <>
            <span className="muted wraps">
              The rules that apply to <VisibleText text={user} />
            </span>
            <Button variant="default" size="compact-sm" onClick={() => adjust({ principal: null })}>
              Show all
            </Button>
          </>
        )}
        {canWrite && (
          <Button className="at-end" leftSection={plusIcon} onClick={() => setDialog('new')}>
            New ACL
          </Button>
        )}
      </div>
      {data.warnings?.map((warning) => (
        <p key={warning} className="alarm warning" role="status">
          An ACL may have no effect: <VisibleText text={warning} />.
        </p>
      ))}
      <DataTable
        label="ACLs"
        columns={[...columns, ...actionsColumn(remove)]}
        rows={data.acls.filter(
          (acl) => (user === null || appliesTo(acl, user)) && matches(`${aclSentence(acl)} ${acl.permission}`),
        )}
        keyOf={(acl) => JSON.stringify(acl)}
        empty={data.acls.length === 0 ? 'No ACLs yet.' : 'No matching ACLs.'}
      />
      {dialog === 'new' && <NewAcls onClose={close} />}
      {typeof dialog === 'object' && (
        <PlanDialog
          title="Remove this ACL?"
          verb="Remove ACL"
          isDangerous
          send={(confirmation) => deleteAcl(dialog, confirmation)}
          onApplied={() => notify('Removed the ACL')}
          onClose={close}
        />
      )}
    </>
  );
}

const columns: Column<Acl>[] = [
  {
    title: 'Principal',
    by: ({ principal }) => principal,
    cell: ({ principal }) => (
      <strong className="wraps">
        <VisibleText text={principalText(principal)} />
      </strong>
    ),
  },
  {
    title: 'Permission',
    by: ({ operation }) => operation,
    cell: ({ permission, operation }) => (
      <>
        <span className={`badge ${permission === 'allow' ? 'good' : 'problem'}`}>{permission}</span> {spaced(operation)}
      </>
    ),
  },
  { title: 'Resource', isWide: true, by: resourceText, cell: (acl) => <VisibleText text={resourceText(acl)} /> },
  { title: 'Host', isMinor: true, cell: ({ host }) => (host === '*' ? <span className="muted">anywhere</span> : host) },
];
