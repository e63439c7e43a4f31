/** Shortens the timeline of a run for "What happened". */
import { type Item, keyOf } from '../outputs/item.ts';
import type { Entry } from '../run/history.ts';
import type { OutputDiff } from '../verdict/classification.ts';
import type { Evidence } from '../verdict/evidence.ts';
import { track } from '../verdict/record-events.ts';
import { suspectsOf } from '../verdict/symptom.ts';

/** How many requests are shown before the fault, after each action that follows, and at the end. */
const REQUESTS_BEFORE = 5;
const REQUESTS_AFTER = 3;
const REQUESTS_AT_END = 3;
/** A long line keeps this many characters at each end, so a call keeps its idempotency key and its result. */
const KEPT_CHARACTERS = 250;

/** Besides the requests around the fault, it has every event that involves the affected records. */
export function excerptOf(diffs: readonly OutputDiff[], evidence: Evidence): string[] {
  const { timeline } = evidence;
  const firstAction = timeline.findIndex(({ isAction }) => isAction);
  const ofSuspects = suspectsOf(diffs, evidence).map((record) => track({ record }, evidence).entries);
  const shown = new Set([
    // An injected error is recorded as an action only at the next poll, which can be many requests later.
    timeline.find(({ hasFailed }) => hasFailed),
    timeline.find(({ call }) => call !== undefined && typeof call.outcome !== 'number'),
    ...timeline.slice(0, Math.max(firstAction, 0)).slice(-REQUESTS_BEFORE),
    ...timeline.flatMap(({ isAction }, index) => (isAction ? timeline.slice(index, index + 1 + REQUESTS_AFTER) : [])),
    ...timeline.slice(-REQUESTS_AT_END),
    ...ofSuspects.flat(),
    ...ofSuspects.flatMap((entries) => callsAfter(entries.at(-1), timeline)),
    ...diffs.flatMap((diff) => writesOfAffectedKeys(diff, timeline)),
  ]);

  const lines = timeline.flatMap((entry, index) => {
    if (shown.has(entry)) return entry.isAction ? `-- ${entry.text}` : withoutMiddle(entry.text);
    return index > 0 && shown.has(timeline[index - 1]) ? '…' : [];
  });
  return withoutRepetitions(lines);
}

function withoutMiddle(text: string): string {
  return text.length > 2 * KEPT_CHARACTERS ? `${text.slice(0, KEPT_CHARACTERS)}…${text.slice(-KEPT_CHARACTERS)}` : text;
}

/** The calls that may have been due for an input, which has no further event. */
function callsAfter(last: Entry | undefined, timeline: readonly Entry[]): Entry[] {
  const later = last === undefined ? [] : timeline.slice(timeline.indexOf(last) + 1);
  return later.filter(({ call }) => call !== undefined).slice(0, REQUESTS_AFTER);
}

/** The Produce requests that wrote the first unexpected or repeated record, or another one with its key. */
function writesOfAffectedKeys({ unexpected, duplicates, actual }: OutputDiff, timeline: readonly Entry[]): Entry[] {
  const affected = unexpected[0] ?? duplicates[0];
  const records = actual.filter((item) => item === affected || (affected?.key && keyOf(item) === keyOf(affected)));
  const hasWritten = ({ request }: Entry, { topic, partition, offset = 0 }: Item): boolean => {
    const own = request?.partitions.find((each) => each.topic === topic && each.partition === partition);
    return request?.api === 'Produce' && (own?.offset ?? 0) <= offset && offset < (own?.endOffset ?? 0);
  };
  return timeline.filter((entry) => records.slice(-REQUESTS_BEFORE).some((record) => hasWritten(entry, record)));
}

/** A retry loop can repeat one request hundreds of times. */
function withoutRepetitions(lines: readonly string[]): string[] {
  const groups: string[][] = [];
  for (const line of lines) {
    if (groups.at(-1)?.[0] === line) groups.at(-1)!.push(line);
    else groups.push([line]);
  }
  return groups.map(([line, ...others]) => (others.length === 0 ? line! : `${line}, ${others.length + 1} times`));
}
