/** Short-lived notifications that confirm an action. Screen readers announce them. */
import { useSyncExternalStore } from 'react';

const SHOWN_MS = 5000;

interface Notice {
  readonly id: number;
  readonly sentence: string;
}

let notices: readonly Notice[] = [];
let count = 0;
const listeners = new Set<() => void>();

export function notify(sentence: string): void {
  const notice = { id: count++, sentence };
  change([...notices.slice(-1), notice]);
  setTimeout(() => change(notices.filter((each) => each !== notice)), SHOWN_MS);
}

export function Notices() {
  const shown = useSyncExternalStore(subscribe, () => notices);
  return (
    <div className="notices" role="status">
      {shown.map(({ id, sentence }) => (
        <p key={id}>{sentence}</p>
      ))}
    </div>
  );
}

function change(next: readonly Notice[]): void {
  notices = next;
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}
