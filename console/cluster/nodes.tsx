/** The tables on the Cluster page. */
import type { Broker, Cluster, ClusterNode, Listener, LogDir } from '../api/cluster.ts';
import { bytes, count, counted } from '../format/numbers.ts';
import { duration } from '../format/times.ts';
import { CopyButton } from '../parts/copy-button.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';

export function Nodes({ cluster: { nodes, controllerId } }: { readonly cluster: Cluster }) {
  const hasRacks = nodes.some(({ rack }) => rack !== null);
  const roleOf = ({ id, roles }: ClusterNode): string =>
    roles.map((role) => (role === 'controller' && id === controllerId ? 'active controller' : role)).join(', ');
  const columns: Column<ClusterNode>[] = [
    { title: 'Node', by: ({ id }) => id, cell: ({ id }) => <strong>{id}</strong> },
    {
      title: 'State',
      cell: ({ state }) => <span className={`badge ${state === 'up' ? 'good' : 'problem'}`}>{state}</span>,
    },
    { title: 'Roles', isMinor: true, cell: roleOf },
    { title: 'Address', isMinor: true, cell: ({ address }) => <code>{address ?? '–'}</code> },
    ...(hasRacks ? [{ title: 'Rack', isMinor: true, cell: ({ rack }: ClusterNode) => rack ?? '–' }] : []),
    { title: 'Leaders', isNumber: true, by: ({ leads }) => leads, cell: ({ leads }) => count(leads) },
    {
      title: 'Replicas',
      isNumber: true,
      isMinor: true,
      by: (node) => node.replicas,
      cell: (node) => count(node.replicas),
    },
    { title: 'Lag', cell: lagOf },
    { title: 'Disk used', isNumber: true, isMinor: true, by: usedBytes, cell: (node) => sizeOf(usedBytes(node)) },
  ];
  return <DataTable label="Nodes" columns={columns} rows={nodes} keyOf={({ id }) => String(id)} />;
}

function lagOf({ replicas, behind, behindBytes, state }: ClusterNode) {
  if (replicas === 0 || state === 'unreachable') return <span className="muted">–</span>;
  if (behind === 0) return <span className="muted">in sync</span>;
  return (
    <span className="note">
      {counted(behind, 'replica')} not in sync{behindBytes ? `, ${bytes(behindBytes)} to copy` : ''}
    </span>
  );
}

function usedBytes({ logDirs }: ClusterNode): number | null {
  return logDirs.length === 0 ? null : logDirs.reduce((sum, each) => sum + each.usedBytes, 0);
}

function sizeOf(value: number | null): string {
  return value === null ? '–' : bytes(value);
}

export function LogDirs({ nodes }: { readonly nodes: readonly ClusterNode[] }) {
  const rows = nodes.flatMap(({ id, logDirs }) => logDirs.map((dir) => ({ id, ...dir })));
  return (
    <section className="part">
      <h2>Disks</h2>
      <DataTable label="Disks" columns={logDirColumns} rows={rows} keyOf={({ id, path }) => `${id} ${path}`} />
    </section>
  );
}

const logDirColumns: Column<LogDir & { readonly id: number }>[] = [
  { title: 'Node', cell: ({ id }) => <strong>{id}</strong> },
  {
    title: 'Log directory',
    isWide: true,
    cell: ({ path, error, isNearlyFull }) => (
      <>
        <code>{path}</code>
        {error !== null && <span className="badge mark problem">offline</span>}
        {isNearlyFull && <span className="badge mark problem">nearly full</span>}
      </>
    ),
  },
  { title: 'Replicas', isNumber: true, isMinor: true, cell: ({ partitions }) => count(partitions) },
  { title: 'Used', isNumber: true, isMinor: true, cell: (dir) => bytes(dir.usedBytes) },
  {
    title: 'Free',
    isNumber: true,
    cell: ({ usableBytes, totalBytes }) =>
      usableBytes === null || totalBytes === null ? '–' : `${bytes(usableBytes)} of ${bytes(totalBytes)}`,
  },
];

export function Listeners({ broker: { id, version, startedMs, listeners, http } }: { readonly broker: Broker }) {
  const ofHttp = http.map((url) => ({ name: 'HTTP', protocol: url.split(':', 1)[0]!.toUpperCase(), address: url }));
  return (
    <section className="part">
      <h2>Listeners of broker {id}</h2>
      <p className="muted">
        This broker serves the console. Samsa {version}, up for {duration(Date.now() - startedMs)}.
      </p>
      <DataTable
        label="Listeners"
        columns={listenerColumns}
        rows={[...listeners, ...ofHttp]}
        keyOf={({ name, address }) => `${name} ${address}`}
      />
    </section>
  );
}

const listenerColumns: Column<Listener>[] = [
  { title: 'Name', cell: ({ name }) => name },
  { title: 'Protocol', isMinor: true, cell: ({ protocol }) => protocol },
  {
    title: 'Address',
    isWide: true,
    cell: ({ address }) => (
      <span className="with-copy">
        <code>{address}</code>
        <CopyButton text={address} what="address" />
      </span>
    ),
  },
];
