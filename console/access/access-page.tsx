import { Tabs } from '@mantine/core';
import { go, usePlace } from '../app/navigation.ts';
import { PageTitle } from '../app/page-title.tsx';
import { Acls } from './acls.tsx';
import { Quotas } from './quotas.tsx';
import { Users } from './users.tsx';

export default function AccessPage() {
  const [, tab = 'users'] = usePlace().path;
  return (
    <>
      <div className="page-head">
        <PageTitle title="Access" />
        <span className="facts">Users, permissions and quotas</span>
      </div>
      <Tabs value={tab} onChange={(next) => go(['access', String(next)])} keepMounted={false}>
        <Tabs.List>
          <Tabs.Tab value="users">Users</Tabs.Tab>
          <Tabs.Tab value="acls">ACLs</Tabs.Tab>
          <Tabs.Tab value="quotas">Quotas</Tabs.Tab>
        </Tabs.List>
        <Tabs.Panel value="users">
          <Users />
        </Tabs.Panel>
        <Tabs.Panel value="acls">
          <Acls />
        </Tabs.Panel>
        <Tabs.Panel value="quotas">
          <Quotas />
        </Tabs.Panel>
      </Tabs>
    </>
  );
}
