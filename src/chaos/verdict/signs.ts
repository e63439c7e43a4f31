/** What a run as a whole can show, for the table of causes. */
import { includesInOrder } from '../outputs/compare.ts';
import { identifier } from '../outputs/expected.ts';
import { type Item, isCall, isRecord, isRow } from '../outputs/item.ts';
import { COMMITS, type Trait } from '../run/history.ts';
import type { OutputDiff } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { originsOf } from './origins.ts';
import { MAX_EXAMINED, track } from './record-events.ts';

interface Failure extends Evidence {
  readonly evidence: Evidence;
  readonly diffs: readonly OutputDiff[];
  readonly missing: readonly Item[];
  /** The items that are missing, repeated or out of order. */
  readonly affected: readonly Item[];
}

/** After these events, Kafka Streams rebuilds a task's state. */
const TASK_RESTARTS: readonly Trait[] = ['restarted', 'two-instances', 'rebalances', 'aborts', 'write-refused'];
const LOST_BROKER: readonly Trait[] = ['broker-down', 'response-lost'];

const DERIVED = {
  unfinished: ({ isUnfinished }) => isUnfinished,
  'crash-loop': crashesOnRedelivery,
  'task-restart': (run) => hasAny(run, TASK_RESTARTS),
  'lost-broker': (run) => hasAny(run, LOST_BROKER),
  'failed-write': (run) => hasAny(run, [...LOST_BROKER, 'write-refused', 'write-dropped']),
  'reads-topics': ({ readTopics }) => readTopics.size > 0,
  // The fetches of a share consumer also pass over the records that were acknowledged, or that another member holds.
  'skipped-records': ({ traits }) => traits.has('skipped-input') && !traits.has('share-group'),
  'returned-partition': hasFetchedAfterPause,
  'deferred-calls': defersCalls,

  'missing-output': ({ missing }) => missing.length > 0,
  'only-rows': ({ missing }) => missing.every(isRow),
  'kept-rows': ({ diffs, missing }) => diffs.some(({ expected }) => isRow(expected)) && !missing.some(isRow),
  'changed-row': ({ diffs }) => diffs.some(({ expected, missing }) => isRow(expected) && missing.length > 0),
  'only-records': ({ affected }) => affected.every(isRecord),
  'transactional-output': ({ affected, transactionalTopics }) =>
    affected.length > 0 && affected.every(({ topic }) => transactionalTopics.has(topic)),
  'lost-in-request': isLossInRequest,
  'id-mismatch': ({ diffs }) => diffs.some(({ idMismatches }) => idMismatches.length > 0),
  'repeated-call': ({ diffs }) => diffs.some(({ duplicates }) => duplicates.some(isCall)),
  'discarded-call': ({ diffs, evidence }) => diffs.some((diff) => hasDiscardedCall(diff, evidence)),
  'second-result': ({ diffs, evidence }) => diffs.some((diff) => hasSecondResult(diff, evidence)),
} satisfies Record<string, (run: Failure) => boolean>;

export type Sign = Trait | keyof typeof DERIVED;
/** Tells whether a run shows a sign. */
export type Shows = (sign: Sign) => boolean;

export function signsOf(diffs: readonly OutputDiff[], evidence: Evidence): Shows {
  const missing = diffs.flatMap((diff) => diff.missing);
  const others = diffs.flatMap((diff) => [...diff.duplicates, ...diff.reorderings.flatMap(({ expected }) => expected)]);
  const run = { ...evidence, evidence, diffs, missing, affected: [...missing, ...others] };
  const derived = Object.entries(DERIVED).flatMap(([sign, isShown]) => (isShown(run) ? sign : []));
  const signs = new Set([...evidence.traits, ...derived]);
  return (sign) => signs.has(sign);
}

function hasAny({ traits }: Evidence, wanted: readonly Trait[]): boolean {
  return wanted.some((trait) => traits.has(trait));
}

/** Whether the last instance has fetched records that the first one had received too, and exited without a commit. */
export function crashesOnRedelivery({ timeline, isUnfinished, traits }: Evidence): boolean {
  const sinceRestart = timeline.slice(timeline.findLastIndex(({ trait }) => trait === 'restarted') + 1);
  const apis = sinceRestart.flatMap(({ request }) => request?.api ?? []);
  const hasExited = sinceRestart.findLast(({ isAction }) => isAction)?.trait === 'exited';
  const isStuckAtInput = apis.includes('Fetch') && !apis.some((api) => COMMITS.includes(api));
  return isUnfinished && hasExited && isStuckAtInput && traits.has('redelivery');
}

/** Whether the paused instance has received records after the second one had shut down. */
function hasFetchedAfterPause({ timeline, traits }: Evidence): boolean {
  const sinceReturn = timeline.slice(timeline.findLastIndex(({ isAction }) => isAction));
  const hasFetched = sinceReturn.some(({ request }) => request?.api === 'Fetch');
  return traits.has('two-instances') && !traits.has('restarted') && hasFetched;
}

/** Whether calls are missing, and most calls for the input of the first instance came after the commit of that input. */
function defersCalls({ missing, readTopics, outputs, traits, evidence }: Failure): boolean {
  if (!missing.some(isCall)) return false;

  const inputs = [...readTopics].flatMap((topic) => outputs.get(topic)?.slice(0, MAX_EXAMINED) ?? []);
  const called = inputs
    .map((record) => track({ record }, evidence).events)
    .filter((events) => events.includes('call-succeeded') && events.includes('restarted') === traits.has('restarted'));
  const deferred = called.filter((events) => !includesInOrder(events, ['call-succeeded', 'committed']));
  return deferred.filter((events) => events.includes('committed')).length > called.length / 2;
}

/** Whether output was lost while a `--drive` request was handled, before any consumer was involved. */
function isLossInRequest({ missing, readTopics, outputs }: Failure): boolean {
  const hasRecords = [...readTopics].some((topic) => outputs.get(topic)?.length);
  return (
    missing.some(({ request }) => request !== undefined) &&
    (!hasRecords || missing.some(({ topic }) => readTopics.has(topic)))
  );
}

/** Whether a missing item was in a call that the API has discarded because of its idempotency key. */
function hasDiscardedCall({ missing, expected }: OutputDiff, { timeline }: Evidence): boolean {
  const identify = identifier(expected);
  const discarded = timeline.flatMap(({ call }) => (call?.outcome === 'key reused' ? call.items : []));
  return !new Set(discarded.map(identify)).isDisjointFrom(new Set(missing.map(identify)));
}

/** Whether a complete output has an extra item that stems from a redelivered record, next to that record's usual one. */
function hasSecondResult({ extra, missing, expected }: OutputDiff, evidence: Evidence): boolean {
  const inputsOf = (item: Item): readonly Item[] => originsOf(item, evidence, expected.ignored).records;
  const isSecond = (item: Item): boolean => {
    const [record, ...others] = inputsOf(item);
    if (record === undefined || others.length > 0) return false;
    const deliveries = track({ record }, evidence).entries.filter(({ request }) => request?.api === 'Fetch');
    return deliveries.length > 1 && [...new Set(expected.items.map(inputsOf))].some((each) => each.includes(record));
  };
  return missing.length === 0 && extra.slice(0, MAX_EXAMINED).some(isSecond);
}
