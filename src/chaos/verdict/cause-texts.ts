/** The likely mistakes that a report can name, each with its fix. */
const STREAMS_STATE =
  'The output depends on state that Kafka Streams cannot restore when a task restarts or moves. Keep buffers and totals in a state store, not in a field, and leave its changelog on: do not call withLoggingDisabled().';

const DEAD_WORKER =
  'The process keeps running although its consumer or producer has failed or hangs, so no supervisor would restart it. Make it exit, or pass its probe with --liveness.';

export const CAUSES = {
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
  abandonedBatch:
    'After SIGTERM, the application commits records that it has not finished, as when it leaves a batch early and still stores or commits the offsets of all of it. Finish the batch, or commit only the finished records. In kafkajs, set eachBatchAutoResolve: false. With auto-commit, closing the consumer commits every record that it has returned.',
  commitOnClose:
    'A write fails, and the application commits its record as it exits. Closing a consumer commits the stored offsets, which by default include the failed record. Store an offset only after its record has succeeded (enable.auto.offset.store=false in librdkafka), or turn off auto-commit and do not commit in a finally block.',
  commitBeforeExit:
    'A record is committed although its write cannot have succeeded, and the application then exits. The history does not show whether it commits ahead of the write, on a timer, or when it closes the consumer. Store or commit an offset only after its record has succeeded.',
  commitAheadOfRetry:
    'A record is committed while its failed call still waits for a retry, so later records overtake it, and a crash would lose it. Retry it in place before committing, or hold back its key and its offset until it succeeds.',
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
  errorAsResult:
    'A failed call is not retried, and that changes the result: a temporary error is ignored, or taken for a final answer such as a decline. Retry the call, or exit before committing.',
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
  crashOnRedelivery:
    'Uncommitted records are delivered again after each restart, and the application crashes on them every time. Typically, a write that succeeded before is not idempotent, such as an INSERT that now violates a unique key, and the log above names it. Make it an upsert, or treat the conflict as a success.',
  batchDependent:
    "The result depends on which records share a batch, without any crash. Typically, a batch is reordered, as when its deletes run last, or its records overwrite each other in a map. Apply every record of a batch, in order. If only each key's last record matters in a topic, declare it with cleanup.policy: compact.",
  deadWorker: DEAD_WORKER,
  librdkafkaHang: `${DEAD_WORKER} This may be a bug of librdkafka, which can hang in send_offsets_to_transaction after it has lost its brokers, also on Apache Kafka (librdkafka#5511). To avoid that, set metadata.recovery.strategy=none on the producer.`,
  unknown: 'The history shows no cause.',
};

export type Cause = keyof typeof CAUSES;
