/**
 * The maximum number of entries in one log line. Starting or stopping a broker affects thousands of partitions, and
 * listing them all on one line would exceed the line length that log collectors accept.
 */
const MAX_ENTRIES_PER_LINE = 200;

/** Passes the entries to `log` in chunks, one per log line. If there are no entries, `log` is not called. */
export function logList<T>(entries: readonly T[], log: (entries: readonly T[]) => void): void {
  for (let at = 0; at < entries.length; at += MAX_ENTRIES_PER_LINE) log(entries.slice(at, at + MAX_ENTRIES_PER_LINE));
}
