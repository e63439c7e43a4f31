import { rebalanceText } from '../../src/client/groups/rebalance-text.ts';
import type { GroupDetails } from '../api/groups.ts';
import { VisibleText } from '../parts/visible-text.tsx';

/** Shows what explains a group's lag, apart from findings. */
export function GroupNotes({ rebalances }: Pick<GroupDetails, 'rebalances'>) {
  const notes = rebalances === null ? [] : [rebalanceText(rebalances)];
  if (notes.length === 0) return null;
  return (
    <ul className="group-notes">
      {notes.map((note) => (
        <li key={note}>
          <VisibleText text={note} />
        </li>
      ))}
    </ul>
  );
}
