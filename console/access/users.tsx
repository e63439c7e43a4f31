import { Button, TextInput } from '@mantine/core';
import { useState } from 'react';
import { createUser, deleteUser, listUsers, setPassword, signedInUser, type User } from '../api/access.ts';
import { plusIcon } from '../app/icons.tsx';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { principalText } from '../format/acls.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { Filter, useFilter } from '../parts/filter.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { actionsColumn, RowAction } from './row-action.tsx';

export function Users() {
  const { data: users, failure, reload } = useLoaded('users', listUsers);
  const { data: self } = useLoaded('signed in', signedInUser);
  const [edited, setEdited] = useState<User | 'new'>();
  const [deleted, setDeleted] = useState<User>();
  const matches = useFilter();
  const close = (): void => {
    setEdited(undefined);
    setDeleted(undefined);
    reload();
  };
  if (failure !== undefined) return <Failure failure={failure} retry={reload} />;
  if (users === undefined) return null;
  const columns: Column<User>[] = [
    {
      title: 'Name',
      by: ({ name }) => name,
      cell: ({ name }) => (
        <strong className="wraps">
          <VisibleText text={principalText(name)} />
        </strong>
      ),
    },
    { title: 'Mechanisms', isMinor: true, cell: (user) => user.credentials.map((each) => each.mechanism).join(', ') },
    {
      title: 'Permissions',
      cell: ({ name }) => <a href={href(['access', 'acls'], { principal: `User:${name}` })}>ACLs</a>,
    },
    ...actionsColumn((user: User) => (
      <>
        <RowAction text="Password" of={user.name} onClick={() => setEdited(user)} />
        {user.name !== self && <RowAction isDangerous text="Delete" of={user.name} onClick={() => setDeleted(user)} />}
      </>
    )),
  ];
  return (
    <>
      <div className="bar">
        <Filter label="Filter users" />
        {canWrite && (
          <Button className="at-end" leftSection={plusIcon} onClick={() => setEdited('new')}>
            New user
          </Button>
        )}
      </div>
      <DataTable
        label="Users"
        columns={columns}
        rows={users.filter(({ name }) => matches(name))}
        keyOf={({ name }) => name}
        empty={users.length === 0 ? 'No users yet.' : 'No matching users.'}
      />
      <p className="muted footnote">
        These users authenticate on SCRAM listeners. Users from a JAAS configuration or with a certificate are not
        listed. You cannot delete the user that you are signed in as.
      </p>
      {edited === 'new' && <NewUser onClose={close} />}
      {typeof edited === 'object' && <ChangePassword name={edited.name} onClose={close} />}
      {deleted !== undefined && (
        <PlanDialog
          title={`Delete ${deleted.name}?`}
          verb="Delete user"
          isDangerous
          send={(confirmation) => deleteUser(deleted.name, confirmation)}
          onApplied={() => notify(`Deleted ${deleted.name}`)}
          onClose={close}
        />
      )}
    </>
  );
}

const REQUIRED = { required: true, withAsterisk: false, 'data-autofocus': true };
const PASSWORD = {
  ...REQUIRED,
  label: 'Password',
  description: 'The password cannot be displayed again later.',
  type: 'password',
  autoComplete: 'new-password',
};

function NewUser({ onClose }: { readonly onClose: () => void }) {
  const [name, setName] = useState('');
  const [password, setText] = useState('');
  return (
    <PlanDialog
      title="New user"
      verb="Create"
      input={name}
      hint={name === '' || password === '' ? 'Enter a name and a password.' : undefined}
      send={(confirmation) => createUser(name, password, confirmation)}
      onApplied={() => notify(`Created ${name}`)}
      onClose={onClose}
    >
      <TextInput {...REQUIRED} label="Name" value={name} onChange={(event) => setName(event.currentTarget.value)} />
      <TextInput {...PASSWORD} value={password} onChange={(event) => setText(event.currentTarget.value)} />
    </PlanDialog>
  );
}

function ChangePassword({ name, onClose }: { readonly name: string; readonly onClose: () => void }) {
  const [password, setText] = useState('');
  return (
    <PlanDialog
      title={`Password for ${name}`}
      verb="Save"
      hint={password === '' ? 'Enter the new password.' : undefined}
      send={(confirmation) => setPassword(name, password, confirmation)}
      onApplied={() => notify(`Changed the password for ${name}`)}
      onClose={onClose}
    >
      <TextInput {...PASSWORD} value={password} onChange={(event) => setText(event.currentTarget.value)} />
    </PlanDialog>
  );
}
