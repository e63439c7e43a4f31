/** A broker that starts or stops affects thousands of partitions. This keeps a line within what log collectors accept. */
const MAX_ENTRIES_PER_LINE = 200;

/** Calls `log` with all entries, in as few lines as possible, and not at all if there are none. */
export function logList<T>(entries: readonly T[], log: (entries: readonly T[]) => void): void {
  for (let at = 0; at < entries.length; at += MAX_ENTRIES_PER_LINE) log(entries.slice(at, at + MAX_ENTRIES_PER_LINE));
}
