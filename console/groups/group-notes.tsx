import { groupNotes } from '../../src/client/groups/group-notes.ts';
import type { GroupDetails } from '../api/groups.ts';
import { VisibleText } from '../parts/visible-text.tsx';

/** Shows what explains a group's lag, apart from findings. */
export function GroupNotes(group: Pick<GroupDetails, 'hotKey' | 'rebalances'>) {
  const notes = groupNotes(group);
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
