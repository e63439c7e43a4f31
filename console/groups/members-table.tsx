import { formatPartitions } from '../../src/client/groups/partition-ranges.ts';
import type { Member } from '../api/groups.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { VisibleText } from '../parts/visible-text.tsx';

interface MembersTableProps {
  readonly members: readonly Member[];
}

/**
 * A table of a group's members, for any group type. Member epochs and tasks are shown only for the group types that
 * have them.
 */
export function MembersTable({ members }: MembersTableProps) {
  const hasEpochs = members.some(({ epoch }) => epoch !== null);
  const hasTasks = members.some(({ tasks }) => tasks !== null);
  const columns = [...identity, ...(hasEpochs ? [epoch] : []), ...(hasTasks ? tasks : []), partitions];
  return <DataTable label="Members" columns={columns} rows={members} keyOf={({ member }) => member} />;
}

const identity: Column<Member>[] = [
  {
    title: 'Client',
    by: ({ clientId }) => clientId,
    cell: ({ clientId, host }) => (
      <>
        <VisibleText text={clientId} /> <span className="muted">{host.replace(/^\//, '')}</span>
      </>
    ),
  },
  {
    title: 'Member',
    isMinor: true,
    // Show the instance ID of a static member, because that is the name that users know it by.
    cell: ({ member, instanceId }) => <VisibleText text={instanceId ?? member} />,
  },
];

const epoch: Column<Member> = { title: 'Epoch', isNumber: true, isMinor: true, cell: (member) => member.epoch };

const tasks: Column<Member>[] = [
  { title: 'Active tasks', cell: (member) => member.tasks?.active.join(' ') || '–' },
  {
    title: 'Standby tasks',
    isMinor: true,
    cell: (member) => [...(member.tasks?.standby ?? []), ...(member.tasks?.warmup ?? [])].join(' ') || '–',
  },
];

const partitions: Column<Member> = {
  title: 'Partitions',
  isWide: true,
  by: (member) => member.partitions.length,
  cell: (member) => {
    const now = formatPartitions(member.partitions);
    const later = formatPartitions(member.target ?? member.partitions);
    return (
      <>
        {now || <span className="muted">none</span>}
        {later !== now && <span className="muted"> → {later || 'none'}</span>}
      </>
    );
  },
};
