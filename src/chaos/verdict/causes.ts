/**
 * The likely mistakes that a report can name, each with its fix and with the patterns that show it. The first cause that
 * has a fitting pattern is named. docs/reference/chaos-causes.md is generated from this table.
 */
import type { ChaosFlags } from '../options.ts';
import { CONSUMED, FAILURES, type RecordEvent, type Sequence } from './record-events.ts';
import type { Sign } from './signs.ts';
import type { Symptom } from './symptom.ts';

export interface Pattern {
  readonly for: readonly Symptom[];
  /** The run must show all of these signs, and none of `unless`. */
  readonly when?: readonly Sign[];
  readonly unless?: readonly Sign[];
  /** The affected input must have had these events, and none of the sequences in `without`. */
  readonly events?: Sequence;
  readonly without?: readonly Sequence[];
  /** Whether the events are those of an update that has overwritten a later one, and not those of the missing input. */
  readonly isOfOverwriter?: boolean;
}

export interface Cause {
  readonly text: string;
  /** Follows the text unless the user has set that option already. */
  readonly hint?: { readonly option: keyof ChaosFlags; readonly text: string };
  readonly patterns: readonly Pattern[];
}

const LOSS: readonly Symptom[] = ['lost', 'low-total'];
const LOSS_OR_CHANGE: readonly Symptom[] = [...LOSS, 'changed'];
const ORDER: readonly Symptom[] = ['stale', 'reordered'];
const NUMBERS: readonly Symptom[] = ['low-total', 'high-total', 'other-number'];
const SURPLUS: readonly Symptom[] = ['changed', 'unexpected', 'repeated'];
const REPETITION: readonly Symptom[] = [...SURPLUS, 'duplicated'];

/** The failures whose moment is known. During an outage, the application's attempts do not reach Samsa. */
const SEEN_FAILURES: readonly RecordEvent[] = ['call-failed', 'call-abandoned', 'call-unconfirmed', 'write-refused'];
const INTERRUPTIONS: readonly RecordEvent[] = ['restarted', ...FAILURES, 'write-dropped'];

const RETRIES_AFTER_COMMIT: readonly Pattern[] = [
  { for: LOSS_OR_CHANGE, events: [CONSUMED, SEEN_FAILURES, 'committed', 'late-retry'] },
  {
    for: LOSS_OR_CHANGE,
    events: [CONSUMED, 'dependency-down', 'committed', 'call-succeeded'],
    without: [['call-succeeded', 'committed'], ['restarted']],
    unless: ['deferred-calls'],
  },
];

/** The application keeps running after a failure, and gets through its input without a retry. */
function movesOn(failures: readonly RecordEvent[], symptoms = LOSS): Pattern {
  return { for: symptoms, events: [failures, 'finished'], without: [['late-retry']] };
}

const DEAD_WORKER = {
  text: 'The process keeps running although its consumer or producer has failed or hangs, so no supervisor would restart it. Make it exit, or fail its liveness probe, when that happens.',
  hint: { option: 'liveness', text: 'Pass that probe with --liveness.' },
} as const;

export const CAUSES = {
  // The application does not recover, or fails in a way that has only one cause.
  slowBatch: {
    text: 'A full batch probably takes longer than max.poll.interval.ms, so it is never committed. Lower max.poll.records, or raise that interval. In kafkajs, call heartbeat() between records.',
    patterns: [{ for: ['stuck'], when: ['backlog', 'unfinished'] }],
  },
  endlessRetry: {
    text: 'A call that cannot succeed is retried forever. After a redelivery, a conflict such as HTTP 409 usually means that the work is already done. Treat it as a success, and retry only temporary errors.',
    patterns: [{ for: ['stuck'], when: ['retry-loop'] }],
  },
  crashOnRedelivery: {
    text: 'Uncommitted records are delivered again after each restart, and the application crashes on them every time. Typically, a write that succeeded before is not idempotent, such as an INSERT that now violates a unique key, and its log names it. Make it an upsert, or treat the conflict as a success.',
    patterns: [{ for: ['stuck'], when: ['crash-loop'] }],
  },
  librdkafkaHang: {
    ...DEAD_WORKER,
    text: `${DEAD_WORKER.text} This may be a bug of librdkafka, which can hang in send_offsets_to_transaction after it has lost its brokers, also on Apache Kafka (librdkafka#5511). To avoid that, set metadata.recovery.strategy=none on the producer.`,
    patterns: [{ for: ['stuck'], when: ['librdkafka-transactions', 'lost-broker'], unless: ['unfinished'] }],
  },
  deadWorker: { ...DEAD_WORKER, patterns: [{ for: ['stuck'], unless: ['unfinished'] }] },
  badRecord: {
    text: 'The application does not handle a record that it cannot parse, or that lacks its fields. Skip such records, or send them to a dead-letter topic.',
    patterns: [{ for: ['bad-record'] }],
  },
  noTimeout: {
    text: 'A call has no timeout, or a longer one than --timeout, so one dead connection stops the work. Set a timeout in the HTTP client, and retry.',
    patterns: [{ for: ['no-timeout'] }],
  },
  duplicateInput: {
    text: 'A producer that retries can write an event twice, at different offsets. Deduplicate by an ID in the event, not by its offset.',
    patterns: [{ for: ['duplicate-input'] }],
  },

  // The run as a whole shows the cause.
  batchDependent: {
    text: "The result depends on which records share a batch, without any crash. Typically, a batch is reordered, as when its deletes run last, or its records overwrite each other in a map. Apply every record of a batch, in order. If only each key's last record matters in a topic, declare it with cleanup.policy: compact.",
    patterns: [
      {
        for: ['lost', 'check-failed', ...NUMBERS, ...ORDER, ...REPETITION],
        when: ['rebatched'],
        unless: ['restarted'],
      },
    ],
  },
  lostOrRepeated: {
    text: 'The application was restarted in the middle of its work, and the check does not show whether effects are missing or repeated. If they are missing, their input was committed or marked as done too early. If they are repeated, the write is not idempotent.',
    hint: { option: 'state', text: 'Use --state to see which.' },
    patterns: [{ for: ['check-failed'], when: ['restarted'] }],
  },
  noResume: {
    text: 'The application does not resume from committed offsets, because it starts at the latest offset or has a new group.id each time. Use a fixed group.id, and commit after processing.',
    patterns: [
      { for: [...LOSS, 'other-number'], when: ['skipped-records'] },
      { for: [...NUMBERS, ...REPETITION], when: ['random-group', 'restarted'] },
      // The offsets of a transaction can be committed although its response is lost.
      { for: LOSS, events: [CONSUMED, 'restarted'], without: [['committed']], unless: ['transactions'] },
    ],
  },
  noAcks: {
    text: 'The producer uses acks=0, so it never learns that a write has failed. Set acks=all, or RequiredAcks: kafka.RequireAll in kafka-go, where 0 is the default.',
    patterns: [{ for: LOSS, when: ['no-acks', 'failed-write'] }],
  },
  dualWrite: {
    text: 'A dual write: the application writes to two places, and only one of the writes happened. Store the event in the same database transaction as the row, in an outbox. Its relay must mark a row as sent only after the send has succeeded.',
    patterns: [{ for: ['partial'] }, { for: LOSS, when: ['lost-in-request', 'kept-rows'] }],
  },
  reusedKey: {
    text: 'A call had the same idempotency key as an earlier one, but another body, so the API responded without applying it. Store the body together with its key, and retry exactly that body. New content needs a new key.',
    patterns: [{ for: LOSS_OR_CHANGE, when: ['discarded-call'] }],
  },
  regeneratedId: {
    text: 'A retry or a redelivery generates a new ID, while an earlier write keeps the first one. Read the stored ID back, or derive it from the input.',
    patterns: [{ for: ['changed'], when: ['id-mismatch'] }],
  },
  noIdempotencyKey: {
    text: 'A retry or a redelivery makes a call again, and sends a new idempotency key or none. Send an Idempotency-Key header that is derived from the event. A random key, such as one that an SDK generates, does not survive a restart.',
    hint: { option: 'idempotencyHeader', text: 'If the header has another name, set idempotency-header.' },
    patterns: [{ for: ['repeated'], when: ['repeated-call'] }],
  },
  noGeneration: {
    text: "A transaction is committed although its partition has gone to another member. Send the offsets with the consumer's group metadata, which lets the broker fence it. If the library cannot, use one transactional.id per input partition.",
    patterns: [
      { for: ORDER, when: ['two-instances', 'no-generation', 'transactional-output'] },
      { for: REPETITION, when: ['two-instances', 'no-generation'] },
    ],
  },
  noGuarantee: {
    text: 'By default, Kafka Streams and Quix Streams process records again after this fault, which applies them twice to the state, and they do not fence an old instance. Set processing.guarantee=exactly_once_v2, or processing_guarantee="exactly-once" in Quix Streams.',
    patterns: [
      {
        for: ['high-total', 'other-number', ...REPETITION],
        when: ['state-store', 'restarted'],
        unless: ['transactions'],
      },
      { for: ['duplicated'], when: ['streams'], unless: ['transactions'] },
      { for: ORDER, when: ['streams', 'only-records', 'two-instances'], unless: ['transactions'] },
    ],
  },
  streamsState: {
    text: 'The output depends on state that Kafka Streams cannot restore when a task restarts or moves. Keep buffers and totals in a state store, not in a field, and leave its changelog on: do not call withLoggingDisabled(). Stores and output are updated together only with processing.guarantee=exactly_once_v2.',
    patterns: [
      { for: ['lost', 'changed', ...NUMBERS], when: ['streams', 'transactional-output', 'task-restart'] },
      { for: LOSS_OR_CHANGE, when: ['streams', 'only-records', 'restarted'], unless: ['transactions'] },
    ],
  },
  otherResult: {
    text: 'Input that was delivered again gave a different output than the first time. Store every result with the ID of its input, also a rejection, and repeat the stored result instead of deciding again.',
    patterns: [{ for: ['changed', 'unexpected', ...NUMBERS], when: ['second-result'] }],
  },
  staleCache: {
    text: 'The state went wrong after a partition had left the instance and come back. A value that was read before then lacks the updates of the other instance. Drop caches when partitions are assigned, and read a value in the transaction that updates it. If nothing is cached, the paused instance may have applied its records a second time.',
    patterns: [{ for: ['changed', 'low-total', 'other-number'], when: ['returned-partition', 'changed-row'] }],
  },
  zombie: {
    text: 'The paused instance finished its work after another had taken over. Use transactions, or a version that lets the receiver reject old values.',
    patterns: [{ for: ORDER, when: ['two-instances'], unless: ['transactional-output'] }],
  },

  // The events of the affected input show the cause.
  lateRetry: {
    text: 'A failed write is retried after later records of its key, or its record is committed while it still waits for a retry. Retry it in place before committing, or hold back its key and its offset until it succeeds.',
    patterns: [
      ...RETRIES_AFTER_COMMIT,
      ...RETRIES_AFTER_COMMIT.map((pattern) => ({ ...pattern, isOfOverwriter: true })),
      { for: LOSS, events: ['call-repeated'], isOfOverwriter: true },
      {
        for: ORDER,
        events: [[...FAILURES, 'call-repeated', 'write-dropped']],
        unless: ['two-instances'],
        isOfOverwriter: true,
      },
    ],
  },
  droppedBatch: {
    text: 'Good records are dropped together with a bad one. Handle errors per record, not per batch.',
    patterns: [{ for: LOSS, events: [CONSUMED, 'bad-record'], without: [[FAILURES]] }],
  },
  markedTooEarly: {
    text: 'The input is marked as done before its effect, so the retry or redelivery is skipped. The mark is typically a row, a lease, a cache key or an ID in memory. Set it last, and make the effect idempotent.',
    patterns: [
      { for: LOSS, events: ['redelivered', 'finished'], without: [[INTERRUPTIONS]], unless: ['deferred-calls'] },
      { for: LOSS, events: ['started', 'write-dropped', 'restarted'], without: [['terminated']] },
    ],
  },
  overflow: {
    text: 'Records are dropped when they arrive faster than they are processed, as by a bounded queue. Block or pause the consumer instead.',
    patterns: [{ for: LOSS, events: ['backlog', 'finished'], without: [[INTERRUPTIONS]] }],
  },
  // A correct application that stores its input also commits first, so the causes below would not tell it from this one.
  missingCall: {
    text: 'The application commits its input first, and makes the calls for it later. For this input, that call never came, or never succeeded. The report shows the calls around it.',
    patterns: [
      { for: ['lost'], when: ['deferred-calls'], events: ['committed'], without: [['call-failed', 'finished']] },
    ],
  },
  commitOnExit: {
    text: 'A write fails or is cancelled, and the application still commits its record as it exits. Closing a consumer commits the stored offsets, which by default include that record. Store an offset only after its record has succeeded (enable.auto.offset.store=false in librdkafka), or turn off auto-commit and do not commit in a finally block.',
    patterns: [
      { for: LOSS, events: [CONSUMED, FAILURES, 'terminated', 'committed'] },
      { for: LOSS, events: [CONSUMED, 'terminated', FAILURES, 'committed'] },
      { for: LOSS_OR_CHANGE, events: [CONSUMED, FAILURES, 'committed', 'exited'], without: [['terminated']] },
    ],
  },
  earlyExit: {
    text: 'The application exits without waiting for its output. On SIGTERM, finish the work and flush the producer before the last commit.',
    patterns: [
      { for: LOSS, events: [CONSUMED, 'terminated', 'committed', ['write-dropped', 'call-dropped']] },
      { for: LOSS, events: ['started', 'terminated', 'write-dropped'] },
    ],
  },
  abandonedBatch: {
    text: 'After SIGTERM, or when a partition is revoked, the application commits records that it has not finished. Finish the batch, or commit only the finished records. In kafkajs, set eachBatchAutoResolve: false. With auto-commit, closing the consumer commits every record that it has returned.',
    patterns: [
      { for: LOSS, events: [CONSUMED, 'terminated', 'committed'], without: [[FAILURES, 'committed']] },
      { for: LOSS, events: ['rebalances', 'committed'], without: [[INTERRUPTIONS], ['call-succeeded']] },
    ],
  },
  swallowedCallError: {
    text: 'A call fails, and the application moves on: it gives up while its dependency is unreachable, or an HTTP error is taken for a success, only logged, or taken for a final answer such as a decline. Retry the call, exit before committing, or use a dead-letter topic. If the handler is retried, check that it does not mark the input as done before the call.',
    patterns: [movesOn(['call-failed'], LOSS_OR_CHANGE), movesOn(['dependency-down', 'call-abandoned'])],
  },
  abandonedWork: {
    text: 'The work on an input ends when the response to one of its writes is lost. The requests do not show why: the connection error may be swallowed, or a retry may find that write and skip the rest. Retry until every effect has succeeded, and make each one idempotent.',
    patterns: [movesOn(['call-unconfirmed'])],
  },
  skippedAbort: {
    text: 'After a failed transaction, the application moves on to the next record. An abort does not rewind the consumer, so seek back to the committed offsets, or exit.',
    patterns: [movesOn(['aborted'])],
  },
  swallowedSendError: {
    text: 'A failed send is ignored or only logged, and the application moves on. Check the result or delivery report of every send, and retry or exit before committing or responding.',
    patterns: [{ ...movesOn(['write-refused', 'write-dropped', 'broker-down']), unless: ['only-rows'] }],
  },
  // These do not apply to a total, which may have been only in memory.
  earlyCommit: {
    text: 'Offsets are committed before the work is done: the application commits before processing, auto-commits while workers are still busy, or does not flush its producer first. Commit a record only after its output has been acknowledged.',
    patterns: [{ for: ['lost'], events: [CONSUMED, 'committed', 'restarted'], without: [[FAILURES, 'committed']] }],
  },
  earlyAcknowledgement: {
    text: 'The share consumer acknowledges records before the work is done, so they are not delivered again. Acknowledge a record only after its effect is durable. In implicit mode, the next poll or commit acknowledges all records of the previous poll.',
    patterns: [{ for: ['lost'], events: ['acquired', 'restarted'], without: [[FAILURES]] }],
  },
  earlyResponse: {
    text: 'The request is acknowledged before its effect is durable. Wait for the result of the write before responding, or before marking a stored event as sent.',
    patterns: [{ for: LOSS, events: ['requested', 'committed', 'restarted'], without: [[FAILURES, 'committed']] }],
  },

  // Only the kind of difference is known.
  missingEffect: {
    text: 'A total lacks the effect of some input, so an update was skipped or lost rather than repeated. Store the update before the input is committed or marked as done, or in the same transaction.',
    patterns: [{ for: ['low-total'] }],
  },
  notIdempotent: {
    text: 'A write takes effect twice: it is retried although it was applied, or its records are delivered again, and processing them twice changes the result. Make the write idempotent, for example with a unique key, or store the ID or offset of the input in the same transaction.',
    patterns: [
      { for: ['high-total'] },
      { for: SURPLUS, when: ['call-unconfirmed'] },
      { for: SURPLUS, when: ['restarted', 'redelivery'], unless: ['missing-output'] },
      { for: ['repeated'], when: ['reads-topics'], unless: ['missing-output'] },
    ],
  },
  lostState: {
    text: 'The output depends on state that is lost in a restart, or that changes when a record is processed again. Store the state together with the offsets.',
    patterns: [{ for: SURPLUS, when: ['missing-output', 'restarted'] }],
  },
  resend: {
    text: 'The producer resends records without idempotence. Set enable.idempotence=true. In kafkajs, set idempotent: true, and give all messages of a send() the same key or partition.',
    patterns: [{ for: ['duplicated'], when: ['response-lost'], unless: ['restarted', 'transactions'] }],
  },
  noTransaction: {
    text: 'Output and offsets are not committed together, or an old instance is not fenced. Write both in one transaction, with sendOffsetsToTransaction, a stable transactional.id and no auto-commit.',
    patterns: [
      { for: ['duplicated'], when: ['transactions'] },
      { for: ['duplicated'], when: ['reads-topics'] },
    ],
  },
} satisfies Record<string, Cause>;
