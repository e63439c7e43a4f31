/** Suggests the likely bug behind a failed run. It never suggests a cause that contradicts the recorded requests. */
import { partitionName } from '../../../protocol/topic-partition.ts';
import { integerKey } from '../../common/collections/safe-keys.ts';
import type { Problem } from '../options.ts';
import { type Item, isCall, isRecord, isRow } from '../outputs/item.ts';
import type { Trait } from '../run/history.ts';
import type { OutputDiff } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { repeatedWithNewKey } from './idempotency-keys.ts';
import { originsOf } from './origins.ts';
import { changedNumbersIn, type Shift, shiftOf } from './totals.ts';

const STREAMS_STATE =
  'The output depends on state that Kafka Streams cannot restore when a task restarts or moves. Keep buffers and totals in a state store, not in a field, and leave its changelog on: do not call withLoggingDisabled().';

const DEAD_WORKER =
  'The process keeps running although its consumer or producer has failed or hangs, so no supervisor would restart it. Make it exit, or pass its probe with --liveness.';

const CAUSES = {
  earlyCommit:
    'Offsets are committed before the work is done: the application commits before processing, auto-commits while workers are still busy, or does not flush its producer first. Commit a record only after its output has been acknowledged.',
  earlyAcknowledgement:
    'The share consumer acknowledges records before the work is done, so they are not delivered again. Acknowledge a record only after its effect is durable. In implicit mode, the next poll or commit acknowledges all records of the previous poll.',
  earlyResponse:
    'The request is acknowledged before its effect is durable. Wait for the result of the write before responding, or before marking a stored event as sent.',
  earlyExit:
    'The application exits without waiting for its output. On SIGTERM, finish the work and flush the producer before the last commit.',
  commitOnShutdown:
    'During its shutdown, the application commits input whose write has not succeeded. A cancelled write is a failure: leave its record uncommitted. With auto-commit, closing the consumer also commits unfinished records.',
  skippedAsDone:
    'The input is marked as done before its effect, so the retry or redelivery is skipped. The mark is typically a row, a cache key or an ID in memory. Set it last, and make the effect idempotent.',
  unsentEvent:
    'The request is stored and acknowledged, but its event is never sent. An outbox relay must mark a row as sent only after the send has succeeded. A handler that sends the event itself must wait for the result before responding.',
  skippedAsSent:
    'The input is marked as done, or leased, before its record is acknowledged, so it is not sent again after the restart. Mark it only after the send has succeeded.',
  dualWrite:
    'A dual write: the application writes to two places, and only one of the writes happened. The event must be stored in the same database transaction as the row, and stay in that outbox until its send has succeeded.',
  swallowedError:
    'A failed send is ignored or only logged, and the application moves on. Check the result or delivery report of every send, and retry or exit before committing or responding.',
  swallowedDependencyError:
    'The application gives up on input while its dependency is unreachable, and moves on. Keep retrying, exit without committing, or use a dead-letter topic.',
  abandonedWork:
    'The work on an input ends when the response to one of its writes is lost. The requests do not show why: the connection error may be swallowed, or a retry may find that write and skip the rest. Retry until every effect has succeeded, and make each one idempotent.',
  ignoredStatus:
    'An HTTP error is taken for a success, or only logged. Check the status of every call, and retry or exit before committing. If the handler is retried, check that it does not mark the input as done before the call.',
  noIdempotencyKey:
    'A call is made again after a retry or a redelivery. Send an Idempotency-Key header that is derived from the event, so that it is the same each time. If the header has another name, set idempotency-header.',
  newIdempotencyKey:
    'A retry or a redelivery sends a new idempotency key, so the API applies the call twice. Send a key that is derived from the event. A random key, such as one that an SDK generates, does not survive a restart.',
  blindRetry: 'A write is retried although it was applied. Make it idempotent, for example with a unique key.',
  noTimeout:
    'A call has no timeout, or a longer one than --timeout, so one dead connection stops the work. Set a timeout in the HTTP client, and retry.',
  duplicateInput:
    'A producer that retries can write an event twice, at different offsets. Deduplicate by an ID in the event, not by its offset.',
  overflow:
    'Records are dropped when they arrive faster than they are processed, as by a bounded queue. Block or pause the consumer instead.',
  slowBatch:
    'A full batch probably takes longer than max.poll.interval.ms, so it is never committed. Lower max.poll.records, or raise that interval. In kafkajs, call heartbeat() between records.',
  commitOnRevoke:
    'Buffered records are committed without being processed when their partition is revoked. Process them first, or discard them without committing.',
  skippedAbort:
    'After a failed transaction, the application moves on to the next record. An abort does not rewind the consumer, so seek back to the committed offsets, or exit.',
  droppedBatch: 'Good records are dropped together with a bad one. Handle errors per record, not per batch.',
  noAcks:
    'The producer uses acks=0, so it never learns that a write has failed. Set acks=all, or RequiredAcks: kafka.RequireAll in kafka-go, where 0 is the default.',
  randomGroup:
    'The application has a new group.id each time that it starts, so it cannot resume from its committed offsets. Use a fixed group.id.',
  latestOffset:
    'The application starts at the latest offset, so it skips unfinished records and those that arrive while it is down. Use a group, and commit after processing.',
  repeatedEffect:
    'Records are delivered again after this fault, and processing them twice changes the result. Make the write idempotent, for example with a unique key, or store the offset in the same database transaction.',
  missingEffect:
    'A total lacks the effect of some input, so an update was skipped or lost rather than repeated. Store the update before the input is committed or marked as done, or in the same transaction.',
  doubledEffect:
    'A total includes the effect of some input twice. Make the update idempotent, for example by storing the ID of the input in the same transaction.',
  eitherEffect:
    'Uncommitted records were delivered again, and the application either applied them twice or skipped them after a dual write. Use --state to see which.',
  commitOrEffect:
    'If effects are missing, their offsets were probably committed before the work was done. If they are repeated, the write is not idempotent. Use --state to see which.',
  lostState:
    'The output depends on state that is lost in a restart, or that changes when a record is processed again. Store the state together with the offsets.',
  regeneratedId:
    'A retry or a redelivery generates a new ID, while an earlier write keeps the first one. Read the stored ID back, or derive it from the input.',
  streams:
    'Kafka Streams processes records again after this fault, and applies them twice to its state. Set processing.guarantee=exactly_once_v2.',
  streamsState: STREAMS_STATE,
  streamsStateOrGuarantee: `${STREAMS_STATE} To update stores and output together, set processing.guarantee=exactly_once_v2.`,
  streamsGuarantee:
    'By default, Kafka Streams does not commit output and offsets together, and does not fence an old instance. Set processing.guarantee=exactly_once_v2.',
  stateStore:
    'Records are processed again after this fault, and applied twice to the state store. In Quix Streams, set processing_guarantee="exactly-once".',
  noGeneration:
    "A transaction is committed although its partition has gone to another member. Send the offsets with the consumer's group metadata, which lets the broker fence it. If the library cannot, use one transactional.id per input partition.",
  resend:
    'The producer resends records without idempotence. Set enable.idempotence=true. In kafkajs, set idempotent: true, and give all messages of a send() the same key or partition.',
  commitOutside:
    'Offsets are committed outside the transaction. Add them to it with sendOffsetsToTransaction, and turn off auto-commit.',
  notFenced:
    'Output is committed without its input offsets, or an old instance is not fenced. Send both in one transaction, with a stable transactional.id.',
  noTransaction:
    'Output and offsets are not committed together. Write both in one transaction, or accept the duplicates in this topic.',
  zombie:
    'The paused instance finished its work after another had taken over. Use transactions, or a version that lets the receiver reject old values.',
  lateRetry:
    'A failed write is retried after later records of its key. Retry it in place, or hold back that key until it succeeds.',
  badRecord:
    'The application does not handle a record that it cannot parse, or that lacks its fields. Skip such records, or send them to a dead-letter topic.',
  endlessRetry:
    'A call that cannot succeed is retried forever. After a redelivery, a conflict such as HTTP 409 usually means that the work is already done. Treat it as a success, and retry only temporary errors.',
  deadWorker: DEAD_WORKER,
  librdkafkaHang: `${DEAD_WORKER} This may be a bug of librdkafka, which can hang in send_offsets_to_transaction after it has lost its brokers, also on Apache Kafka (librdkafka#5511). To avoid that, set metadata.recovery.strategy=none on the producer.`,
  unknown: 'The requests do not show the cause.',
};

type Cause = keyof typeof CAUSES;

const LOSS_WITHOUT_CRASH: readonly (readonly [Trait, Cause])[] = [
  ['dependency-down', 'swallowedDependencyError'],
  ['call-timed-out', 'swallowedDependencyError'],
  ['call-never-timed-out', 'swallowedDependencyError'],
  ['call-failed', 'ignoredStatus'],
  ['call-unconfirmed', 'abandonedWork'],
  ['backlog', 'overflow'],
  ['rebalances', 'commitOnRevoke'],
];

/** After these faults, the first retry would succeed. So an application that retries has not run out of attempts. */
const SINGLE_FAILURES: readonly Trait[] = [
  'call-failed',
  'call-unconfirmed',
  'call-timed-out',
  'call-never-timed-out',
  'refused-once',
];

const FAILED_CALLS: readonly Trait[] = ['call-failed', 'call-unconfirmed', 'call-timed-out', 'dependency-down'];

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

const MAX_SUSPECTS = 3;

export function causeOf(problem: Problem, diffs: readonly OutputDiff[], evidence: Evidence): string {
  const { traits } = evidence;
  const cause = causeInTransaction(problem, diffs, evidence) ?? nameCause(problem, diffs, evidence);
  const isOfStreams = traits.has('streams') && !traits.has('transactions') && affectedItems(diffs).every(isRecord);
  return CAUSES[isOfStreams ? (IN_STREAMS[cause] ?? cause) : cause];
}

/** The first few input records whose effect is probably missing or repeated. A cause refers to their requests. */
export function suspectsOf(diffs: readonly OutputDiff[], evidence: Evidence): Item[] {
  const ofTotals = shiftOf(diffs.flatMap(changedNumbersIn), evidence)?.suspects ?? [];
  const origins = diffs.flatMap(({ missing, duplicates, expected }) =>
    [...missing, ...duplicates]
      .slice(0, MAX_SUSPECTS)
      .flatMap((item) => originsOf(item, evidence, expected.ignored).records),
  );
  return [...new Set([...ofTotals, ...origins])].slice(0, MAX_SUSPECTS);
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
      if (isUnfinished) return 'unknown';
      return traits.has('librdkafka-transactions') && hasLostBroker(evidence) ? 'librdkafkaHang' : 'deadWorker';
    case 'stale':
    case 'reordered':
      if (traits.has('two-instances')) {
        return 'zombie';
      }
      return hasFailedWrite(evidence) || FAILED_CALLS.some((trait) => traits.has(trait)) ? 'lateRetry' : 'unknown';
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
  if (crash === undefined) {
    const cause = causeOfLoss(diffs, evidence);
    return cause === 'unknown' ? 'missingEffect' : cause;
  }
  if (traits.has('share-group')) return 'missingEffect';
  // A committed record may have been committed too early, or have been added to a total that was only in memory.
  const isRedelivered = (record: Item): boolean => isBelow(crash.fetched, record) && !isBelow(crash.resumed, record);
  return suspects.length > 0 && suspects.every(isRedelivered) ? 'skippedAsDone' : 'missingEffect';
}

function causeInStateStore({ traits, crash }: Evidence): Cause | undefined {
  if (!traits.has('state-store') || traits.has('transactions') || crash === undefined) {
    return undefined;
  }
  return traits.has('streams') ? 'streams' : 'stateStore';
}

function causeOfLoss(diffs: readonly OutputDiff[], evidence: Evidence): Cause {
  const { traits, crash, readTopics } = evidence;
  const missing = diffs.flatMap((diff) => diff.missing);
  const distinctOrigins = new Set(
    diffs.flatMap(({ missing, expected }) => missing.map((item) => originsOf(item, evidence, expected.ignored))),
  );
  const origins = Array.from(distinctOrigins, ({ records }) => records);
  // Check whether the loss happened while handling a `--drive` request, before any consumer was involved.
  const isOfRequest =
    missing.some(({ request }) => request !== undefined) &&
    (origins.flat().length === 0 || missing.some(({ topic }) => readTopics.has(topic)));
  const isCommitted = (origin: Item): boolean => isBelow(crash?.committed, origin);
  const isPassedOver = (origin: Item): boolean => isBelow(crash?.resumed, origin);
  const isRedelivered = (origin: Item): boolean => isBelow(crash?.fetched, origin) && !isPassedOver(origin);
  // A share group delivers records in any order, so its offsets do not show that one was skipped or delivered again.
  const isShared = traits.has('share-group');
  const uncommitted = isOfRequest || isShared ? [] : origins.filter((each) => !each.some(isCommitted)).flat();
  const isSkipped = hasSkippedInput(traits) || (uncommitted.some(isPassedOver) && !traits.has('transactions'));
  const hasOnlyRows = diffs.some(({ expected }) => isRow(expected)) && !missing.some(isRow);

  if (isSkipped) return traits.has('random-group') ? 'randomGroup' : 'latestOffset';
  if (traits.has('no-acks') && (hasFailedWrite(evidence) || traits.has('write-dropped'))) return 'noAcks';
  if (traits.has('bad-record')) return 'droppedBatch';
  if (uncommitted.some(isRedelivered)) return 'skippedAsDone';
  if (SINGLE_FAILURES.some((trait) => traits.has(trait)) && uncommitted.some((each) => isRefetched(each, evidence))) {
    return 'skippedAsDone';
  }
  if (isOfRequest && hasOnlyRows) return 'unsentEvent';
  if (crash === undefined) {
    const [, cause] = LOSS_WITHOUT_CRASH.find(([trait]) => traits.has(trait)) ?? [];
    if (cause !== undefined) return cause;
    if (!hasFailedWrite(evidence) || missing.every(isRow)) return 'unknown';
    return traits.has('aborts') ? 'skippedAbort' : 'swallowedError';
  }
  if (isOfRequest) return 'earlyResponse';
  if (origins.flat().some(isCommitted)) {
    // A consumer that drops the end of a backlog never commits it, and is restarted. That restart did not cause the loss.
    if (traits.has('backlog') && evidence.stall !== undefined) return 'overflow';
    if (traits.has('committed-in-shutdown')) return 'commitOnShutdown';
    // A commit before the signal may have preceded the write, or followed its failure.
    if (traits.has('terminated') && traits.has('dependency-down')) return 'unknown';
  }
  if (traits.has('terminated') && traits.has('write-dropped')) return 'earlyExit';
  if (readTopics.size === 0 && traits.has('write-dropped')) {
    return 'skippedAsSent';
  }
  if (isShared) {
    const isAcknowledged = (origin: Item): boolean => isBelow(crash.fetched, origin) && isPassedOver(origin);
    const hasFailure = traits.has('write-refused') || FAILED_CALLS.some((trait) => traits.has(trait));
    // After an error, the worker may instead have given up on the record.
    return origins.flat().some(isAcknowledged) && !hasFailure ? 'earlyAcknowledgement' : 'unknown';
  }
  return origins.flat().some(isCommitted) ? 'earlyCommit' : 'unknown';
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
  if (traits.has('call-failed') && problem === 'changed') return 'ignoredStatus';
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

function isBelow(
  offsets: ReadonlyMap<string, number> | undefined,
  { topic, partition = 0, offset = 0 }: Item,
): boolean {
  return offset < (offsets?.get(partitionName({ topic, partition })) ?? 0);
}

function isRefetched({ topic, partition = 0, offset = 0 }: Item, { rewinds }: Evidence): boolean {
  return rewinds.get(partitionName({ topic, partition }))?.has(integerKey(offset)) ?? false;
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
