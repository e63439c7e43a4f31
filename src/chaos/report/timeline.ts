/** Shortens the timeline of a run for "What happened". */
import { isDeepStrictEqual } from 'node:util';
import type { Item } from '../outputs/item.ts';
import { COMMITS, type Entry } from '../run/history.ts';

/** How many requests are shown before the fault, after each action that follows, and at the end. */
const REQUESTS_BEFORE = 5;
const REQUESTS_AFTER = 3;
const REQUESTS_AT_END = 3;

/** @param suspects the input records whose fetches and commits are shown, wherever they are */
export function excerptOf(timeline: readonly Entry[], suspects: readonly Item[]): string[] {
  const firstAction = timeline.findIndex(({ isAction }) => isAction);
  // An injected error is recorded as an action only at the next poll, which can be many requests later.
  const firstError = timeline.find(({ hasFailed }) => hasFailed);
  const failedCall = timeline.find(({ call }) => call !== undefined && typeof call.outcome !== 'number');
  const retry = timeline.findLast(({ call }) => call && isDeepStrictEqual(call.items, failedCall?.call?.items));
  const shown = new Set([
    firstError,
    failedCall,
    retry,
    ...timeline.slice(0, Math.max(firstAction, 0)).slice(-REQUESTS_BEFORE),
    ...timeline.flatMap(({ isAction }, index) => (isAction ? timeline.slice(index, index + 1 + REQUESTS_AFTER) : [])),
    ...timeline.slice(-REQUESTS_AT_END),
    ...suspects.flatMap((record) => requestsFor(record, timeline)),
  ]);

  return timeline.flatMap((entry, index) => {
    if (shown.has(entry)) return entry.isAction ? `-- ${entry.text}` : entry.text;
    return index > 0 && shown.has(timeline[index - 1]) ? '…' : [];
  });
}

/** The first fetch of a record after each action, the commit that then moves past it, and the end of its transaction. */
function requestsFor({ topic, partition, offset = 0 }: Item, timeline: readonly Entry[]): Entry[] {
  const found: Entry[] = [];
  let isFetched = false;
  let awaited: 'commit' | 'transaction' | undefined;
  for (const entry of timeline) {
    if (entry.isAction) isFetched = false;
    if (entry.request === undefined || entry.hasFailed) continue;

    const { api, partitions } = entry.request;
    const own = partitions.find((each) => each.topic === topic && each.partition === partition);
    const isPast = (own?.offset ?? 0) > offset;
    if (api === 'Fetch' && !isFetched && !isPast && offset < (own?.endOffset ?? 0)) {
      isFetched = true;
      awaited = 'commit';
    } else if (awaited === 'commit' && COMMITS.includes(api) && isPast) {
      awaited = api === 'TxnOffsetCommit' ? 'transaction' : undefined;
    } else if (awaited === 'transaction' && api === 'EndTxn') {
      awaited = undefined;
    } else {
      continue;
    }
    found.push(entry);
  }
  return found;
}
