/** Suggests the likely bug behind a failed run. It never suggests a cause that contradicts the history. */
import type { Problem } from '../options.ts';
import { type Item, isCall, isRecord, isRow } from '../outputs/item.ts';
import { COMMITS, type Trait } from '../run/history.ts';
import { causeFrom, LOSS_RULES, ORDER_RULES } from './cause-rules.ts';
import { CAUSES, type Cause } from './cause-texts.ts';
import type { OutputDiff } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { repeatedWithNewKey } from './idempotency-keys.ts';
import { originsOf } from './origins.ts';
import type { Input } from './record-events.ts';
import { changedNumbersIn, type Shift, shiftOf } from './totals.ts';

/** Kafka Streams commits and produces for the application, so the fix for one of its topics is a setting or a store. */
const IN_STREAMS: Partial<Record<Cause, Cause>> = {
  earlyCommit: 'streamsStateOrGuarantee',
  missingEffect: 'streamsStateOrGuarantee',
  lostState: 'streamsStateOrGuarantee',
  noTransaction: 'streamsGuarantee',
  zombie: 'streamsGuarantee',
};

/** After these events, Kafka Streams rebuilds a task's state, as it does after a crash. */
const TASK_RESTARTS: readonly Trait[] = ['two-instances', 'rebalances', 'aborts', 'write-refused'];

/** A value can change because a failed call was skipped or retried late. The other causes of a loss cannot explain that. */
const CAUSES_OF_CHANGE: readonly Cause[] = ['ignoredStatus', 'commitAheadOfRetry', 'commitOnClose'];

const MAX_SUSPECTS = 3;
/** Each input costs a pass over the timeline, so this limits the items per output, and the inputs per item. */
const MAX_EXAMINED = 16;

export function causeOf(problem: Problem, diffs: readonly OutputDiff[], evidence: Evidence): string {
  const { traits } = evidence;
  const cause = causeInTransaction(problem, diffs, evidence) ?? nameCause(problem, diffs, evidence);
  const isOfStreams = traits.has('streams') && !traits.has('transactions') && affectedItems(diffs).every(isRecord);
  return CAUSES[isOfStreams ? (IN_STREAMS[cause] ?? cause) : cause];
}

/** The first few input records whose effect is probably missing or repeated. A cause refers to their requests. */
export function suspectsOf(diffs: readonly OutputDiff[], evidence: Evidence): Item[] {
  const ofTotals = shiftOf(diffs.flatMap(changedNumbersIn), evidence)?.suspects ?? [];
  const origins = diffs.flatMap((diff) =>
    [...diff.missing, ...diff.duplicates, ...olderVersionsIn(diff)]
      .slice(0, MAX_SUSPECTS)
      .flatMap((item) => originsOf(item, evidence, diff.expected.ignored).records),
  );
  return [...new Set([...ofTotals, ...origins])].slice(0, MAX_SUSPECTS);
}

/** The values that the run has left in place of newer ones. */
function olderVersionsIn({ outdated, changes }: OutputDiff): Item[] {
  return outdated.flatMap((item) => changes.get(item) ?? []);
}

/** For each of the first selected items, the inputs from which it may stem. */
function inputsOf(
  diffs: readonly OutputDiff[],
  evidence: Evidence,
  select: (diff: OutputDiff) => readonly Item[],
): Input[][] {
  const isOfRequest = isLossInRequest(diffs, evidence);
  return diffs.flatMap((diff) =>
    select(diff)
      .slice(0, MAX_EXAMINED)
      .map((item): Input[] => {
        const { records } = originsOf(item, evidence, diff.expected.ignored);
        if (records.length > 0 && !isOfRequest) return records.slice(0, MAX_EXAMINED).map((record) => ({ record }));
        return (item.contributors ?? [item.request]).slice(0, MAX_EXAMINED).map((request) => ({ request }));
      }),
  );
}

/** Whether output was lost while a `--drive` request was handled, before any consumer was involved. */
function isLossInRequest(diffs: readonly OutputDiff[], { readTopics, outputs }: Evidence): boolean {
  const missing = diffs.flatMap((diff) => diff.missing);
  const hasRecords = [...readTopics].some((topic) => outputs.get(topic)?.length);
  return (
    missing.some(({ request }) => request !== undefined) &&
    (!hasRecords || missing.some(({ topic }) => readTopics.has(topic)))
  );
}

function affectedItems(diffs: readonly OutputDiff[]): Item[] {
  return diffs.flatMap(({ missing, duplicates, reorderings }) => [
    ...missing,
    ...duplicates,
    ...reorderings.flatMap(({ expected }) => expected),
  ]);
}

/** Returns undefined unless the wrong output was written in transactions, and that narrows down the cause. */
function causeInTransaction(problem: Problem, diffs: readonly OutputDiff[], evidence: Evidence): Cause | undefined {
  const { traits, crash, transactionalTopics } = evidence;
  const items = affectedItems(diffs);
  if (items.length === 0 || !items.every(({ topic }) => transactionalTopics.has(topic))) return undefined;

  const isOutOfOrder = problem === 'stale' || problem === 'reordered';
  const isLostOrChanged = problem === 'lost' || problem === 'changed';
  if (traits.has('two-instances') && isOutOfOrder) return traits.has('no-generation') ? 'noGeneration' : 'unknown';
  if (!isLostOrChanged || !traits.has('streams') || hasLostPosition(evidence)) return undefined;
  return crash !== undefined || TASK_RESTARTS.some((trait) => traits.has(trait)) ? 'streamsState' : undefined;
}

function hasLostPosition({ traits, crash }: Evidence): boolean {
  return hasSkippedInput(traits) || (crash !== undefined && traits.has('random-group'));
}

/** The fetches of a share consumer also pass over the records that were acknowledged, or that another member holds. */
function hasSkippedInput(traits: ReadonlySet<Trait>): boolean {
  return traits.has('skipped-input') && !traits.has('share-group');
}

function nameCause(problem: Problem, diffs: readonly OutputDiff[], evidence: Evidence): Cause {
  const { traits, crash, isUnfinished } = evidence;
  if (traits.has('rebatched') && crash === undefined && problem !== 'stuck') return 'batchDependent';

  switch (problem) {
    case 'lost':
      return causeOfChangedTotal(problem, diffs, evidence) ?? causeOfLoss(diffs, evidence);
    case 'changed':
      return causeOfChangedTotal(problem, diffs, evidence) ?? causeOfRepetition(problem, diffs, evidence);
    case 'partial':
      return 'dualWrite';
    case 'bad-record':
      return 'badRecord';
    case 'no-timeout':
      return 'noTimeout';
    case 'duplicate-input':
      return 'duplicateInput';
    case 'stuck':
      if (traits.has('backlog') && isUnfinished) return 'slowBatch';
      if (traits.has('retry-loop')) {
        return 'endlessRetry';
      }
      if (isUnfinished) return crashesOnRedelivery(evidence) ? 'crashOnRedelivery' : 'unknown';
      return traits.has('librdkafka-transactions') && hasLostBroker(evidence) ? 'librdkafkaHang' : 'deadWorker';
    case 'stale':
    case 'reordered':
      if (traits.has('two-instances')) {
        return 'zombie';
      }
      return causeOfReordering(diffs, evidence);
    case 'check-failed':
      if (crash === undefined) return 'unknown';
      if ([...crash.committed.values()].some((offset) => offset > 0)) return 'commitOrEffect';
      return hasRedelivery(evidence) ? 'eitherEffect' : 'unknown';
    default:
      return causeOfRepetition(problem, diffs, evidence);
  }
}

/** Returns undefined if the problem is not that of a total, or if the history explains it whichever way it has shifted. */
function causeOfChangedTotal(problem: Problem, diffs: readonly OutputDiff[], evidence: Evidence): Cause | undefined {
  const { traits, crash } = evidence;
  const numbers = diffs.flatMap(changedNumbersIn);
  const totals = new Set(numbers.map(({ item }) => item));
  const hasOtherLoss = diffs.some(({ missing }) => missing.some((item) => !totals.has(item)));
  if (totals.size === 0 || hasLostPosition(evidence) || (problem === 'lost' && hasOtherLoss)) {
    return undefined;
  }

  const shift = shiftOf(numbers, evidence);
  if (shift?.effect === 'missing') return causeOfMissingEffect(shift, diffs, evidence);
  const ofStateStore = causeInStateStore(evidence);
  if (ofStateStore !== undefined) return ofStateStore;
  if (shift === undefined) return problem === 'lost' && crash === undefined ? undefined : 'unknown';
  if (hasRedelivery(evidence)) return 'repeatedEffect';
  return traits.has('call-unconfirmed') ? 'blindRetry' : 'doubledEffect';
}

function causeOfMissingEffect({ suspects }: Shift, diffs: readonly OutputDiff[], evidence: Evidence): Cause {
  const { crash, traits } = evidence;
  // The writes of a paused instance fail because it is fenced, so they do not explain the loss.
  if (traits.has('two-instances') && traits.has('transactions')) return 'missingEffect';
  // After a restart, a total without a suspect may lack any of its inputs, because it was only in memory.
  if (crash !== undefined && suspects.length === 0) return 'missingEffect';

  const inputs = suspects.slice(0, MAX_EXAMINED).map((record) => ({ record }));
  const cause = causeOfLoss(diffs, evidence, inputs.length > 0 ? [inputs] : undefined);
  // For the same reason, a commit before a restart need not have been too early.
  return ['unknown', 'earlyCommit', 'earlyAcknowledgement'].includes(cause) ? 'missingEffect' : cause;
}

function causeInStateStore({ traits, crash }: Evidence): Cause | undefined {
  if (!traits.has('state-store') || traits.has('transactions') || crash === undefined) {
    return undefined;
  }
  return traits.has('streams') ? 'streams' : 'stateStore';
}

function causeOfLoss(
  diffs: readonly OutputDiff[],
  evidence: Evidence,
  inputs = inputsOf(diffs, evidence, ({ missing }) => missing),
): Cause {
  const { traits } = evidence;
  const missing = diffs.flatMap((diff) => diff.missing);
  const hasKeptRows = diffs.some(({ expected }) => isRow(expected)) && !missing.some(isRow);
  const ofOverwrite = causeFrom(ORDER_RULES, inputsOf(diffs, evidence, olderVersionsIn), evidence);
  const cause = causeFrom(LOSS_RULES, inputs, evidence);

  // The offsets of a transaction can be committed although its response is lost.
  const isSkipped = hasSkippedInput(traits) || (cause === 'latestOffset' && !traits.has('transactions'));
  if (isSkipped) return traits.has('random-group') ? 'randomGroup' : 'latestOffset';
  if (traits.has('no-acks') && (hasFailedWrite(evidence) || traits.has('write-dropped'))) return 'noAcks';
  if (isLossInRequest(diffs, evidence) && hasKeptRows) return 'unsentEvent';
  if (ofOverwrite === 'commitAheadOfRetry' || cause === 'unknown') return ofOverwrite;

  const isUnexplained = cause === 'latestOffset' || (cause === 'swallowedError' && missing.every(isRow));
  return isUnexplained ? 'unknown' : cause;
}

function causeOfReordering(diffs: readonly OutputDiff[], evidence: Evidence): Cause {
  const updatesIn = (diff: OutputDiff): Item[] => [
    ...olderVersionsIn(diff),
    ...diff.reorderings.flatMap(({ expected }) => expected),
  ];
  return causeFrom(ORDER_RULES, inputsOf(diffs, evidence, updatesIn), evidence);
}

function causeOfRepetition(problem: Problem, diffs: readonly OutputDiff[], evidence: Evidence): Cause {
  const { traits, crash } = evidence;
  const isTransactional = traits.has('transactions');
  if (crash !== undefined && traits.has('random-group')) return 'randomGroup';
  if (problem === 'changed' && diffs.some(({ idMismatches }) => idMismatches.length > 0)) {
    return 'regeneratedId';
  }
  if (problem === 'repeated' && diffs.flatMap(repeatedWithNewKey).length > 0) return 'newIdempotencyKey';
  if (problem === 'repeated' && diffs.some(({ duplicates }) => duplicates.some(isCall))) return 'noIdempotencyKey';
  if (problem !== 'duplicated' && traits.has('call-unconfirmed')) return 'blindRetry';
  const ofChange = problem === 'changed' ? causeOfLoss(diffs, evidence) : 'unknown';
  if (CAUSES_OF_CHANGE.includes(ofChange)) return ofChange === 'ignoredStatus' ? 'errorAsResult' : ofChange;
  const ofStateStore = causeInStateStore(evidence);
  if (ofStateStore !== undefined) return ofStateStore;
  if (traits.has('no-generation') && traits.has('two-instances')) return 'noGeneration';
  if (problem === 'duplicated') {
    if (isTransactional) return traits.has('plain-commits') ? 'commitOutside' : 'notFenced';
    if (crash === undefined && traits.has('response-lost')) return 'resend';
    return evidence.readTopics.size > 0 ? 'noTransaction' : 'unknown';
  }
  if (diffs.some(({ missing }) => missing.length > 0)) return crash === undefined ? 'unknown' : 'lostState';
  return hasRedelivery(evidence) || (problem === 'repeated' && evidence.readTopics.size > 0)
    ? 'repeatedEffect'
    : 'unknown';
}

/** Whether the last instance has fetched records that the first one had received too, and exited without a commit. */
export function crashesOnRedelivery(evidence: Evidence): boolean {
  const { timeline, isUnfinished } = evidence;
  const sinceRestart = timeline.slice(timeline.findLastIndex(({ trait }) => trait === 'restarted') + 1);
  const apis = sinceRestart.flatMap(({ request }) => request?.api ?? []);
  const hasExited = sinceRestart.findLast(({ isAction }) => isAction)?.trait === 'exited';
  const isStuckAtInput = apis.includes('Fetch') && !apis.some((api) => COMMITS.includes(api));
  return isUnfinished && hasExited && isStuckAtInput && hasRedelivery(evidence);
}

function hasLostBroker({ traits }: Evidence): boolean {
  return traits.has('broker-down') || traits.has('response-lost');
}

function hasFailedWrite(evidence: Evidence): boolean {
  return evidence.traits.has('write-refused') || hasLostBroker(evidence);
}

function hasRedelivery({ crash }: Evidence): boolean {
  return [...(crash?.fetched ?? [])].some(([name, offset]) => offset > (crash?.resumed.get(name) ?? offset));
}
