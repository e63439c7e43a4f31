/**
 * Where a group started a partition without a committed offset, or resumed it after its offset was deleted. Its client
 * decides that, so it is known only from the requests that the coordinator and the leader have seen. It is never guessed.
 */
import type { FetchHistory, OffsetReset, PartitionView, Run } from '../evidence.ts';
import { isSameClient } from '../libraries.ts';

/** A client resets its position within this time after it has learned that there is no committed offset. */
const RESET_WITHIN_MS = 30_000;
/** If clients with the same ID reset to different offsets within this time, either may be the group's member. */
const AMBIGUOUS_MS = 1000;

/** Where a run began. It remembers that in `run.start`, because the leader forgets closed connections, and may change. */
export function startOf(run: Run, log: PartitionView | undefined): OffsetReset | null {
  const reads = log?.reads.filter(({ client }) => isSameClient(client, run.member.client)) ?? [];
  const untilMs = Math.min(run.untilMs, run.atMs + RESET_WITHIN_MS);
  const resets = reads
    .flatMap((read) => read.resets.find(({ atMs }) => atMs >= run.atMs && atMs < untilMs) ?? [])
    .sort((a, b) => a.atMs - b.atMs);

  const [first] = resets;
  if (first !== undefined) {
    const isAmbiguous = resets.some(({ offset, atMs }) => offset !== first.offset && atMs - first.atMs < AMBIGUOUS_MS);
    run.start = isAmbiguous ? null : first;
  } else if (run.start === null && run.untilMs === Number.POSITIVE_INFINITY) {
    run.start = unmoved(reads, run);
  }
  return run.start;
}

/** After a rebalance, a member that returns to the offset at which it was waiting just repeats its last fetch. */
function unmoved(reads: readonly FetchHistory[], run: Run): OffsetReset | null {
  const open = reads.filter(({ closedMs, fetchedMs }) => closedMs === null && fetchedMs > run.atMs);
  const reset = open[0]?.resets.at(-1);
  const isSince = reset !== undefined && reset.atMs >= run.member.joinedMs && reset.atMs < run.atMs;
  return isSince && open.every(({ offset }) => offset === reset.offset) ? reset : null;
}

/** Where one of `reads` resumed after `OFFSET_OUT_OF_RANGE` on `failed`. A restart resumes on another connection. */
export function resumedAt(failed: FetchHistory, reads: readonly FetchHistory[]): number | undefined {
  const { outOfRange, closedMs, client } = failed;
  const resetOf = ({ resets }: FetchHistory) => resets.find(({ atMs }) => outOfRange && atMs >= outOfRange.atMs);
  const own = resetOf(failed);
  if (own !== undefined || closedMs === null) return own?.offset;

  const later = reads.filter((read) => isSameClient(read.client, client) && read.firstMs >= closedMs);
  const offsets = new Set(later.flatMap((read) => resetOf(read)?.offset ?? []));
  return offsets.size === 1 ? [...offsets][0] : undefined;
}
