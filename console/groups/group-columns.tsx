/** Columns shared by the group tables. */
import type { Group } from '../api/groups.ts';
import { href } from '../app/navigation.ts';
import { FindingsMark } from '../findings/application-findings.tsx';
import { count } from '../format/numbers.ts';
import type { Column } from '../parts/data-table.tsx';
import { Rate } from '../parts/rate.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { GroupState } from './group-state.tsx';
import { LagTrend } from './lag.tsx';

/** @param page the console page that the group names link to */
export function nameColumn(title: string, page: 'groups' | 'queues'): Column<Group> {
  return {
    title,
    isWide: true,
    by: ({ group }) => group,
    cell: ({ group }) => (
      <>
        <a className="row-link" href={href([page, group])}>
          <VisibleText text={group} />
        </a>
        <FindingsMark group={group} />
      </>
    ),
  };
}

export const rateColumns = (['inPerSecond', 'outPerSecond'] as const).map(
  (name): Column<Pick<Group, typeof name>> => ({
    title: name === 'inPerSecond' ? 'In/s' : 'Out/s',
    isNumber: true,
    isMinor: true,
    by: (row) => row[name],
    cell: (row) => <Rate perSecond={row[name]} />,
  }),
);

export function progressColumns(lagTitle: string): Column<Group>[] {
  return [
    {
      title: 'State',
      by: ({ state }) => state,
      cell: ({ group, state }) => <GroupState state={state} group={group} />,
    },
    {
      title: 'Members',
      isNumber: true,
      isMinor: true,
      by: ({ members }) => members,
      cell: ({ members }) => (members === null ? '–' : count(members)),
    },
    { title: lagTitle, isNumber: true, by: ({ lag }) => lag, cell: ({ lag }) => (lag === null ? '–' : count(lag)) },
    ...rateColumns,
    { title: 'Trend', by: ({ timeLagMs }) => timeLagMs, cell: (group) => <LagTrend {...group} /> },
  ];
}
