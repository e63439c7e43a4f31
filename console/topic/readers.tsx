import type { Group } from '../api/groups.ts';
import { nameColumn, progressColumns } from '../groups/group-columns.tsx';
import { useGroups } from '../groups/lag.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';

interface ReadersProps {
  readonly topic: string;
}

/** The groups that consume a topic, and their lag on it. */
export function Readers({ topic }: ReadersProps) {
  const { data, failure, reload } = useGroups(topic);
  return (
    <>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {data !== undefined && (
        <DataTable
          label="Groups"
          columns={columns}
          rows={data}
          keyOf={({ group }) => group}
          empty="No group has committed an offset in this topic."
        />
      )}
    </>
  );
}

const columns: Column<Group>[] = [nameColumn('Group', 'groups'), ...progressColumns('Topic lag')];
