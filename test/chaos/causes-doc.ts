/** Generates docs/reference/chaos-causes.md from the table of causes. */
import { CAUSES, type Cause, type Pattern } from '../../src/chaos/verdict/causes.ts';
import { FAILURES, type RecordEvent, type Sequence } from '../../src/chaos/verdict/record-events.ts';
import type { Sign } from '../../src/chaos/verdict/signs.ts';
import type { Symptom } from '../../src/chaos/verdict/symptom.ts';

const INTRODUCTION = `# Causes in chaos reports

<!-- Generated from src/chaos/verdict/causes.ts by \`npm test -- test/chaos/cause.test.ts -u\`. -->

[\`samsa chaos\`](../guides/testing/chaos.md) prints the first cause on this page whose evidence it finds. If it finds none, the report says that the history shows no cause.
Each list item is one kind of evidence. It starts with the [problems](chaos-reference.md#problems) to which it applies.

The events of an input are those of its last delivery. Samsa matches API calls to records by their content. A failed Produce request counts for every record in
progress, and database traffic is opaque. If an output may stem from several records whose events show different causes, none of these causes is named.
`;

const TITLES: Record<keyof typeof CAUSES, string> = {
  slowBatch: 'A batch takes too long',
  endlessRetry: 'A call is retried forever',
  crashOnRedelivery: 'A redelivery causes a crash loop',
  librdkafkaHang: 'librdkafka hangs in a transaction',
  deadWorker: 'The process outlives its client',
  badRecord: 'A bad record is not handled',
  noTimeout: 'A call has no timeout',
  duplicateInput: 'Input is not deduplicated',
  batchDependent: 'The result depends on the batches',
  lostOrRepeated: 'A check fails after a restart',
  noResume: 'The consumer does not resume',
  noAcks: 'The producer uses acks=0',
  dualWrite: 'A dual write',
  reusedKey: 'An idempotency key is reused',
  regeneratedId: 'An ID is generated again',
  noIdempotencyKey: 'A call has no stable idempotency key',
  noGeneration: 'A transaction is not fenced by its group',
  noGuarantee: 'Stream processing is not exactly-once',
  streamsState: 'Kafka Streams cannot restore the state',
  otherResult: 'A redelivery is decided again',
  staleCache: 'A cache outlives a rebalance',
  zombie: 'A paused instance writes late',
  lateRetry: 'A retry comes too late',
  droppedBatch: 'A bad record takes its batch along',
  markedTooEarly: 'Input is marked as done too early',
  overflow: 'A queue overflows',
  missingCall: 'A deferred call never comes',
  commitOnExit: 'A failed record is committed on exit',
  earlyExit: 'The process exits without flushing',
  abandonedBatch: 'An unfinished batch is committed',
  swallowedCallError: 'A failed call is ignored',
  abandonedWork: 'Work ends at a lost response',
  skippedAbort: 'An aborted transaction is skipped',
  swallowedSendError: 'A failed send is ignored',
  earlyCommit: 'Offsets are committed too early',
  earlyAcknowledgement: 'Records are acknowledged too early',
  earlyResponse: 'A request is acknowledged too early',
  missingEffect: 'A total lacks an effect',
  notIdempotent: 'A write is not idempotent',
  lostState: 'State is lost in a restart',
  resend: 'The producer is not idempotent',
  noTransaction: 'Output and offsets are separate',
};

const SYMPTOMS: Partial<Record<Symptom, string>> = {
  'low-total': 'a total that lacks an effect',
  'high-total': 'a total with a doubled effect',
  'other-number': 'another wrong number',
};

const SIGNS: Partial<Record<Sign, string>> = {
  backlog: 'a large input arrived',
  'call-unconfirmed': "a call's response was lost",
  'changed-row': 'a row is wrong',
  'crash-loop': 'it exits after each redelivery without a commit',
  'deferred-calls': 'most calls follow the commit of their input',
  'discarded-call': 'the missing content was in a call with the idempotency key of another body',
  'failed-write': 'a write to Kafka failed',
  'id-mismatch': 'IDs that are equal in the reference differ',
  'kept-rows': 'no row is missing',
  'librdkafka-transactions': 'it uses transactions in librdkafka',
  'lost-broker': 'it lost its connection to the broker',
  'lost-in-request': 'the output of a driven request is missing',
  'missing-output': 'some output is missing or replaced',
  'no-acks': 'it produces with acks=0',
  'no-generation': "it sends offsets to a transaction without the group's generation",
  'only-records': 'only records are affected',
  'only-rows': 'only rows are missing',
  'random-group': 'its group ID changes',
  'reads-topics': 'it consumes a topic',
  rebatched: 'only the batches differed',
  redelivery: 'records were delivered again to another instance',
  'repeated-call': 'a call was repeated',
  'response-lost': "a broker's response was lost",
  restarted: 'the application was restarted',
  'retry-loop': 'it kept repeating a call',
  'returned-partition': 'a paused instance got its partitions back',
  'second-result': 'a record that was delivered twice has two different outputs',
  'skipped-records': 'it fetched from beyond records that it never received',
  'state-store': 'it has a state store',
  streams: 'it uses Kafka Streams',
  'task-restart': 'its tasks restarted or moved',
  'transactional-output': 'the affected records were written in transactions',
  transactions: 'it uses transactions',
  'two-instances': 'a second instance took over',
  unfinished: 'it did not finish its input',
};

const EVENTS: Record<RecordEvent, string> = {
  aborted: 'abort',
  acquired: 'delivery by a share group',
  backlog: 'large input',
  'bad-record': 'bad record',
  'broker-down': 'broker outage',
  'call-abandoned': 'call timeout',
  'call-dropped': 'call in flight at exit',
  'call-failed': 'failed call',
  'call-repeated': 'retried call',
  'call-succeeded': 'successful call',
  'call-unconfirmed': 'lost response',
  committed: 'commit',
  'dependency-down': 'dependency outage',
  exited: 'exit',
  fetched: 'delivery',
  finished: 'end of the input',
  'late-retry': 'retry after the commit',
  rebalances: 'rebalance',
  redelivered: 'redelivery',
  requested: 'request',
  restarted: 'restart',
  started: 'start',
  terminated: 'SIGTERM',
  'write-dropped': 'dropped write',
  'write-refused': 'refused write',
};

const or = new Intl.ListFormat('en', { type: 'disjunction' });
const and = new Intl.ListFormat('en');

function describeSign(sign: Sign): string {
  if (SIGNS[sign] === undefined) throw new Error(`the sign ${sign} has no description`);
  return SIGNS[sign];
}

function describeSequence(sequence: Sequence): string {
  const describeStep = (events: readonly RecordEvent[]): string => {
    const hasAnyFailure = FAILURES.every((failure) => events.includes(failure));
    const others = events.filter((event) => !(hasAnyFailure && FAILURES.includes(event))).map((event) => EVENTS[event]);
    return or.format(hasAnyFailure ? ['any failure', ...others] : others);
  };
  return sequence.map((step) => `*${describeStep([step].flat())}*`).join(' → ');
}

function describePattern({ when, unless, events, without, isOfOverwriter, ...pattern }: Pattern): string {
  const symptoms = or.format(pattern.for.map((symptom) => SYMPTOMS[symptom] ?? `\`${symptom}\``));
  const sentences = [
    `For ${symptoms}${when ? `, if ${and.format(when.map(describeSign))}` : ''}.`,
    events && `Events of the ${isOfOverwriter ? 'overwriting' : 'affected'} input: ${describeSequence(events)}.`,
    without && `Without: ${without.map(describeSequence).join('; ')}.`,
    unless && `Not if ${or.format(unless.map(describeSign))}.`,
  ];
  return `- ${sentences.filter(Boolean).join(' ')}`;
}

export function causesDoc(): string {
  const titles: Record<string, string> = TITLES;
  const sections = Object.entries<Cause>(CAUSES).map(
    ([name, { text, patterns }]) => `## ${titles[name]}\n\n${text}\n\n${patterns.map(describePattern).join('\n')}\n`,
  );
  return [INTRODUCTION, ...sections].join('\n');
}
