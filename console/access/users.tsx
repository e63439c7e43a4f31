import { Button, Modal, TextInput } from '@mantine/core';
import { useState } from 'react';
import { deleteUser, listUsers, setPassword, signedInUser, type User } from '../api/access.ts';
import { plusIcon } from '../app/icons.tsx';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { principalText } from '../format/acls.ts';
import { Confirm } from '../parts/confirm.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { Filter, useFilter } from '../parts/filter.tsx';
import { Form } from '../parts/form.tsx';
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
      {edited !== undefined && <Password user={edited === 'new' ? undefined : edited} onClose={close} />}
      {deleted !== undefined && (
        <Confirm
          title={`Delete ${deleted.name}?`}
          action="Delete user"
          onClose={close}
          onConfirm={async () => {
            await deleteUser(deleted.name);
            notify(`Deleted ${deleted.name}`);
            close();
          }}
        >
          The user can no longer authenticate, and their open connections are closed. Their ACLs and quotas are kept.
        </Confirm>
      )}
    </>
  );
}

interface PasswordProps {
  /** The user whose password is being changed, or undefined when a new user is being created. */
  readonly user: User | undefined;
  readonly onClose: () => void;
}

function Password({ user, onClose }: PasswordProps) {
  const [name, setName] = useState(user?.name ?? '');
  const [password, setText] = useState('');
  const save = async (): Promise<void> => {
    await setPassword(name, password, user === undefined);
    notify(user === undefined ? `Created ${name}` : `Changed the password for ${name}`);
    onClose();
  };
  const field = { required: true, withAsterisk: false };
  return (
    <Modal opened onClose={onClose} title={user === undefined ? 'New user' : `Password for ${name}`}>
      <Form action={user === undefined ? 'Create' : 'Save'} onSubmit={save} onClose={onClose}>
        {user === undefined && (
          <TextInput
            {...field}
            label="Name"
            data-autofocus
            value={name}
            onChange={(event) => setName(event.currentTarget.value)}
          />
        )}
        <TextInput
          {...field}
          label="Password"
          description="The password cannot be displayed again later."
          type="password"
          autoComplete="new-password"
          data-autofocus
          value={password}
          onChange={(event) => setText(event.currentTarget.value)}
        />
      </Form>
    </Modal>
  );
}
