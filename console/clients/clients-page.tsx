import { Tabs } from '@mantine/core';
import { type Client, listClients } from '../api/diagnostics.ts';
import { go, href } from '../app/navigation.ts';
import { PageTitle } from '../app/page-title.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { counted } from '../format/numbers.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { Trace } from './trace.tsx';

const REFRESH_MS = 2000;

interface ClientsPageProps {
  readonly tab: string | undefined;
}

export function ClientsPage({ tab = 'connected' }: ClientsPageProps) {
  const { data: clients, failure, reload } = useLoaded('clients', listClients, REFRESH_MS);
  return (
    <>
      <div className="page-head">
        <PageTitle title="Clients" />
        <span className="facts">{clients !== undefined && counted(clients.length, 'client')}</span>
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      <Tabs value={tab} onChange={(next) => go(['clients', ...(next === 'trace' ? [next] : [])])} keepMounted={false}>
        <Tabs.List>
          <Tabs.Tab value="connected">Connected</Tabs.Tab>
          <Tabs.Tab value="trace">Trace</Tabs.Tab>
        </Tabs.List>
        <Tabs.Panel value="connected">
          {clients !== undefined && (
            <DataTable
              label="Clients"
              columns={columns}
              rows={clients}
              keyOf={({ clientId, library, principal, host }) => [clientId, library, principal, host].join()}
              empty="No clients are connected."
            />
          )}
        </Tabs.Panel>
        <Tabs.Panel value="trace">
          <Trace />
        </Tabs.Panel>
      </Tabs>
    </>
  );
}

function links(page: 'topics' | 'groups', names: readonly string[]) {
  return names.map((name) => (
    <div key={name}>
      <a className="wraps" href={href([page, name])}>
        <VisibleText text={name} />
      </a>
    </div>
  ));
}

const columns: Column<Client>[] = [
  {
    title: 'Client',
    isWide: true,
    by: ({ clientId }) => clientId,
    cell: ({ clientId, principal, host, connections, errors }) => (
      <div className="wraps">
        <a href={href(['clients', 'trace'], { client: clientId })}>
          <VisibleText text={clientId || '(no ID)'} />
        </a>{' '}
        <span className="muted">
          <VisibleText text={`${principal} at ${host}${connections === 0 ? ', disconnected' : ''}`} />
        </span>
        {errors.map(({ api, error, count }) => (
          <div key={`${api} ${error}`} className="muted">
            {api}: {error} ({counted(count, 'time')})
          </div>
        ))}
      </div>
    ),
  },
  { title: 'Library', isMinor: true, by: ({ library }) => library, cell: ({ library }) => library ?? '–' },
  { title: 'Produces', isMinor: true, cell: ({ produces }) => links('topics', produces) },
  { title: 'Consumes', isMinor: true, cell: ({ consumes }) => links('topics', consumes) },
  { title: 'Groups', isMinor: true, cell: ({ groups }) => links('groups', groups) },
  {
    title: 'Requests/s',
    isNumber: true,
    by: ({ requestsPerSecond }) => requestsPerSecond,
    cell: ({ requestsPerSecond }) => requestsPerSecond,
  },
];
