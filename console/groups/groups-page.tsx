import type { Group } from '../api/groups.ts';
import { PageTitle } from '../app/page-title.tsx';
import { counted } from '../format/numbers.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { Filter, useFilter } from '../parts/filter.tsx';
import { nameColumn, progressColumns } from './group-columns.tsx';
import { useGroups } from './lag.tsx';

export function GroupsPage() {
  const { data: groups, failure, reload } = useGroups();
  const matches = useFilter();
  return (
    <>
      <div className="page-head">
        <PageTitle title="Groups" />
        <span className="facts">{groups !== undefined && counted(groups.length, 'group')}</span>
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {groups?.length === 0 && (
        <p className="empty">No consumer groups yet. A group appears here when a client consumes with a group ID.</p>
      )}
      {groups !== undefined && groups.length > 0 && (
        <>
          <div className="bar">
            <Filter label="Filter groups" />
          </div>
          <DataTable
            label="Groups"
            columns={columns}
            rows={groups.filter(({ group }) => matches(group))}
            keyOf={({ group }) => group}
            empty="No matching groups."
          />
        </>
      )}
    </>
  );
}

const columns: Column<Group>[] = [
  nameColumn('Name', 'groups'),
  { title: 'Type', isMinor: true, by: ({ type }) => type, cell: ({ type }) => type },
  ...progressColumns('Lag'),
];
