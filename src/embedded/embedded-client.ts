import {
  type ApplicationFinding,
  type ConnectedClient,
  type FindingCode,
  mergeClients,
  mergeFindings,
  type TracedRequest,
  type TraceFilter,
} from '../../protocol/samsa/diagnostics.ts';
import { isOrdinary } from '../../protocol/samsa/finding-codes.ts';
import type { Detection } from '../broker/diagnostics/detectors/detector.ts';
import type { TestDiagnostics } from '../broker/diagnostics/diagnostics.ts';
import type { Broker } from '../broker/node/broker.ts';
import type { Cluster, TopicMetadata } from '../client/cluster.ts';
import { type ConsumedMessage, toConsumed } from '../client/consume/consumed-message.ts';
import type { Isolation } from '../client/consume/offsets.ts';
import type { PartitionReader } from '../client/consume/partition-reader.ts';
import { throwIfFailed } from '../client/errors.ts';
import { withRetriesDeleted } from '../client/groups/groups.ts';
import type { ConsumedMessage as FetchedMessage, Message } from '../client/messages.ts';
import { PARTITIONER_NAMES } from '../client/produce/partitioner.ts';
import { type Delayed, type ProducedMessage, produceMessages } from '../client/produce/produced-message.ts';
import type { ProduceOptions } from '../client/produce/producer.ts';
import { type ConnectionOptions, DEFAULT_CLIENT_ID } from '../client/queue/connection.ts';
import { Queue, type QueueOptions } from '../client/queue/queue.ts';
import { checkDrained, type JobCounts } from '../client/share/job-counts.ts';
import { Transactions } from '../client/transactions/transactions.ts';
import { nextIteration, sleep, waitAtMost } from '../common/async/sleep.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../common/config/system-topics.ts';
import type { Clock } from '../common/platform/clock.ts';
import { withRunnableCommands } from '../common/text/advice.ts';
import { rejectUnknown } from '../common/text/refuse-unknown.ts';
import type { DecodedMessage as JsonMessage } from '../services/schema-registry/wire.ts';
import { type CommittedOffset, committedOffsets } from './committed-offsets.ts';
import { type DecodedMessage, toDecoded } from './decoded-message.ts';
import type { FaultInjector } from './faults/active-fault.ts';
import type * as Scenarios from './faults/scenarios.ts';
import {
  appendLines,
  checkCodes,
  FINAL_CODES,
  hintsFrom,
  listFindings,
  malformedRecord,
  rangeAround,
  withMalformedRecord,
} from './findings.ts';
import type { EmbeddedLink, RequestClient } from './link.ts';
import { amountOf, booleanOf, integerOf, isolationOf, type Long, startOf } from './read-options.ts';
import type { KafkaRelease } from './releases/kafka-release.ts';
import type { DataMessage, SchemaOptions, WithSchema } from './schema-options.ts';
import { Signal } from './signal.ts';
import { checkTopicOptions, type TopicOptions } from './start-topics.ts';
import { type MessageStream, messageStream, type StartOffset, type StreamOptions } from './stream.ts';
import { EmbeddedTransaction, type Transaction } from './transaction.ts';

const DEFAULT_MAX_MESSAGES = 500;
/**
 * The default `waitFor` timeout. It is shorter than the 5 s test timeout of vitest and jest, so that a failing test
 * reports what it was waiting for instead of a generic timeout.
 */
const WAIT_TIMEOUT_MS = 4_000;
const WAIT_INTERVAL_MS = 50;
/** The members of a KIP-848 group need a few heartbeats, which are 2 s apart, to rebalance. */
const REBALANCE_TIMEOUT_MS = 15_000;
const CONSUME_OPTIONS = ['partition', 'offset', 'maxMessages', 'maxWaitMs', 'isolation', 'decode'];
const STREAM_OPTIONS = ['partition', 'offset', 'isolation', 'decode', 'signal'];
/** @internal */
export const PRODUCE_OPTIONS = [
  'acks',
  'timeoutMs',
  'compression',
  'partitioner',
  'allowAutoTopicCreation',
  'keySchema',
  'valueSchema',
];
/** Guards a failed wait against a broker that is killed while it looks for findings. */
const EXPLAIN_TIMEOUT_MS = 5_000;
/** Longer than a record or a transaction marker that is already on its way takes to arrive. */
const IN_FLIGHT_MS = 500;
const TRACE_OPTIONS = ['clientId', 'topic', 'groupId', 'api', 'skipsIdle', 'after'];
const WAIT_OPTIONS = ['timeout', 'interval'];

/** Decodes keys and values with their schemas. */
type Decoding = { readonly decode: true };
type MaybeDecoding = { readonly decode?: boolean };

/**
 * Options of `consume`.
 * @example await broker.consume('orders', { partition: 1, offset: 10, maxMessages: 5 });
 */
export interface ConsumeOptions {
  /** Default: 0. */
  readonly partition?: number;
  /** Default: `earliest`. */
  readonly offset?: StartOffset;
  /** Default: 500. */
  readonly maxMessages?: number;
  /** How long to wait for the first message. Default: 0. */
  readonly maxWaitMs?: number;
  /** Default: `read_committed`, as in kafkajs. */
  readonly isolation?: Isolation;
}

/**
 * Options of `queue`. Faults can target the queue's requests by `clientId`.
 * @example broker.queue('emails', { attempts: 3, clientId: 'mailer' });
 */
export type EmbeddedQueueOptions = QueueOptions & Pick<ConnectionOptions, 'clientId'>;

/**
 * The same options as vitest's `vi.waitFor`.
 * @example await broker.waitForRecords('orders', 3, { timeout: 10_000 });
 */
export interface WaitOptions {
  /** In milliseconds. Default: `waitTimeoutMs`, which is initially 4,000. */
  readonly timeout?: number;
  /** Milliseconds between checks. Each change of the broker's state also causes one. Default: 50. */
  readonly interval?: number;
}

/** Test helpers to produce, consume and wait on an embedded broker or cluster. */
export abstract class EmbeddedClient {
  /** The default timeout of all methods that wait. A reset does not change it. */
  waitTimeoutMs: number = WAIT_TIMEOUT_MS;
  abstract readonly faults: FaultInjector;
  abstract readonly addresses: string[];
  readonly #transactionalId: string;
  readonly #systemTopics: SystemTopics;
  readonly #release: KafkaRelease | undefined;
  #transactions: Transactions;
  /** An abort controller that is triggered when a reset or close discards the broker's data. */
  #gone = new AbortController();
  readonly #queues = new Set<Pick<Queue, 'close'>>();

  /** @internal */
  constructor(
    transactionalId: string,
    settings: { text(key: string): string | null | undefined },
    release: KafkaRelease | undefined,
  ) {
    this.#release = release;
    const schemasTopic = settings.text('schema.registry.topic') ?? SCHEMAS_TOPIC;
    this.#systemTopics = new SystemTopics(schemasTopic, 'Use reset() to start afresh');
    this.#transactionalId = transactionalId;
    this.#transactions = new Transactions(transactionalId);
  }

  /** @internal Throws if the broker or cluster is closed. */
  protected abstract openLink(): EmbeddedLink;
  /** @internal Opens an additional client that is subject to faults and uses the brokers' clock. */
  protected abstract openClient(clientId: string): { readonly cluster: Cluster; close(): unknown };
  /** @internal Returns a running broker, whose sandbox is needed to encode messages with a schema. */
  protected abstract runningBroker(): Broker;
  /** @internal */
  protected abstract runningBrokers(): Broker[];
  /** @internal */
  protected abstract readonly diagnostics: TestDiagnostics;
  /** @internal */
  protected abstract readonly brokerClock: Clock;
  /** @internal The real-time clock, used by code that waits for the brokers. */
  protected abstract readonly wallClock: Clock;
  /** @internal Calls `callback` whenever a broker's state changes. Returns an unsubscribe function. */
  protected abstract onChange(callback: () => void): () => void;

  /** @internal Ends all streams and queues and discards transaction state, before the data is deleted. */
  protected forgetContent(): void {
    for (const queue of [...this.#queues]) void queue.close({ force: true });
    this.#gone.abort();
    this.#gone = new AbortController();
    this.#transactions = new Transactions(this.#transactionalId);
  }

  /** @internal Discards the findings, the trace and what is known about clients, after the data has been deleted. */
  protected forgetDiagnostics(): void {
    for (const { diagnostics } of this.runningBrokers()) diagnostics.reset();
    this.diagnostics.findings.clear();
    this.diagnostics.trace.clear();
  }

  /** Sends any Kafka request without a socket. */
  get client(): RequestClient {
    return this.openLink();
  }

  /**
   * Resolves once the messages are written. Rejects with a `KafkaError` if any fails, although others may be written:
   * `client.produce` has a result for each. With a schema, pass the key or value as plain data.
   */
  produce(topic: string, message: Message & Delayed, options?: ProduceOptions): Promise<Required<ProducedMessage>>;
  produce(topic: string, message: Message, options?: ProduceOptions & SchemaOptions): Promise<ProducedMessage>;
  produce(
    topic: string,
    messages: readonly Message[],
    options?: ProduceOptions & SchemaOptions,
  ): Promise<ProducedMessage[]>;
  produce(
    topic: string,
    messages: readonly DataMessage[],
    options: ProduceOptions & WithSchema,
  ): Promise<ProducedMessage[]>;
  produce(topic: string, message: DataMessage, options: ProduceOptions & WithSchema): Promise<ProducedMessage>;
  async produce(
    topic: string,
    given: DataMessage | readonly DataMessage[],
    options: ProduceOptions & SchemaOptions = {},
  ): Promise<ProducedMessage | ProducedMessage[]> {
    rejectUnknown('produce', options, PRODUCE_OPTIONS);
    if (options.partitioner !== undefined && !PARTITIONER_NAMES.includes(options.partitioner)) {
      throw new TypeError(`partitioner must be one of ${PARTITIONER_NAMES.join(', ')}, not ${options.partitioner}`);
    }
    // The cast is safe because keys and values without a schema are validated when they are converted to records.
    return produceMessages(given as Message | readonly Message[], async (messages) => {
      if ((options.keySchema ?? options.valueSchema) === undefined) {
        return this.client.produce(topic, messages, options);
      }
      const { encodeMessages } = await import('./schema-encoding.ts');
      const encoded = await encodeMessages(this.runningBroker(), this.openLink().cluster, topic, messages, options);
      return this.client.produce(topic, encoded, options);
    });
  }

  /**
   * Runs `work` in a transaction, and commits when it resolves. Aborts and rejects if `work` rejects or a message cannot
   * be written. A transaction is also aborted after a minute.
   */
  async transaction<T>(work: (tx: Transaction) => T | Promise<T>): Promise<T> {
    return this.#transactions.run(this.openLink().cluster, (transaction) => work(new EmbeddedTransaction(transaction)));
  }

  /** Reads the existing messages of a partition, starting at an offset. */
  consume(topic: string, options: ConsumeOptions & Decoding): Promise<DecodedMessage[]>;
  consume(topic: string, options?: ConsumeOptions): Promise<ConsumedMessage[]>;
  async consume(topic: string, options: ConsumeOptions & MaybeDecoding = {}): Promise<DecodedMessage[]> {
    rejectUnknown('consume', options, CONSUME_OPTIONS);
    const convert = this.#converter(options);
    return convert(await this.#read(topic, options));
  }

  async #read(topic: string, options: ConsumeOptions): Promise<FetchedMessage[]> {
    const { offset = 'earliest' } = options;
    const partition = integerOf('partition', options.partition ?? 0);
    const maxMessages = amountOf('maxMessages', options.maxMessages ?? DEFAULT_MAX_MESSAGES);
    const isolation = isolationOf(options.isolation);
    const maxWaitMs = amountOf('maxWaitMs', options.maxWaitMs ?? 0);
    const deadlineMs = this.brokerClock.monotonic() + maxWaitMs;
    const reader = this.openLink().reader({ isolation, clock: this.brokerClock });
    await reader.assignAt({ topic, partition }, startOf(offset));
    return readToEnd(reader, maxMessages, deadlineMs - this.brokerClock.monotonic());
  }

  #converter({ decode }: MaybeDecoding): (messages: readonly FetchedMessage[]) => Promise<DecodedMessage[]> {
    if (!booleanOf('decode', decode)) return async (messages) => messages.map(toConsumed);
    return async (messages) => (await this.decodeToJson(messages)).map(toDecoded);
  }

  /** @internal Replaces each key and value that has a schema with its JSON text. */
  async decodeToJson(messages: readonly FetchedMessage[]): Promise<JsonMessage[]> {
    if (messages.length === 0) return [];
    const { decodeToJson } = await import('./schema-encoding.ts');
    return decodeToJson(this.runningBroker(), this.openLink().cluster, messages);
  }

  /** Yields messages as they arrive, for use with `for await`. Ends on reset or close. */
  stream(topic: string, options: StreamOptions & Decoding): MessageStream<DecodedMessage>;
  stream(topic: string, options?: StreamOptions): MessageStream;
  stream(topic: string, options: StreamOptions & MaybeDecoding = {}): MessageStream<DecodedMessage> {
    rejectUnknown('stream', options, STREAM_OPTIONS);
    return messageStream(this.openLink(), topic, options, this.#gone.signal, this.#converter(options));
  }

  /**
   * Creates a queue like the one from `samsa-kafka/queue`. Its workers use the brokers' clock and are subject to faults. A
   * reset or close stops them without waiting for their handlers.
   */
  queue<T = unknown>(name: string, options: EmbeddedQueueOptions = {}): Queue<T> {
    this.openLink();
    const client = this.openClient(options.clientId ?? DEFAULT_CLIENT_ID);
    const onClosed = (): void => {
      this.#queues.delete(queue);
      client.close();
    };
    const queue = new Queue<T>(name, options, { cluster: client.cluster, ownOptions: ['clientId'], onClosed });
    this.#queues.add(queue);
    return queue;
  }

  /** All committed messages of a topic, ordered by partition. Empty if the topic does not exist. */
  records(topic: string, options: Decoding): Promise<DecodedMessage[]>;
  records(topic: string): Promise<ConsumedMessage[]>;
  async records(topic: string, options: MaybeDecoding = {}): Promise<DecodedMessage[]> {
    rejectUnknown('records', options, ['decode']);
    const convert = this.#converter(options);
    return convert(await this.#readAll(topic));
  }

  async #readAll(topic: string): Promise<FetchedMessage[]> {
    const { topics } = await this.client.metadata([topic]);
    if (topics.every(({ partitions }) => partitions.length === 0)) return [];
    const reader = this.openLink().reader({ isolation: 'read_committed' });
    await reader.open(topic, { kind: 'earliest' });
    return (await readToEnd(reader)).sort((a, b) => a.partition - b.partition);
  }

  /** Like `records`, but waits for at least `count` messages. On timeout, the error has the actual count. */
  waitForRecords(topic: string, count: number, options: WaitOptions & Decoding): Promise<DecodedMessage[]>;
  waitForRecords(topic: string, count?: number, options?: number | WaitOptions): Promise<ConsumedMessage[]>;
  async waitForRecords(
    topic: string,
    count = 1,
    options: number | (WaitOptions & MaybeDecoding) = {},
  ): Promise<DecodedMessage[]> {
    const given = typeof options === 'object' ? options : { timeout: options };
    rejectUnknown('waitForRecords', given, [...WAIT_OPTIONS, 'decode']);
    const { decode = false, ...wait } = given;
    const convert = this.#converter({ decode });
    const wanted = amountOf('count', count);

    const messages = await this.waitFor(async () => {
      const found = await this.#readAll(topic);
      if (found.length >= wanted) return found;
      throw new Error(
        [`${topic} has ${found.length} of ${count} messages`, ...hintsFrom(this.clients(), topic)].join('\n'),
      );
    }, wait);
    return convert(messages);
  }

  /** The committed offsets of a group. Empty if the group does not exist. */
  committedOffsets(groupId: string): Promise<CommittedOffset[]> {
    return committedOffsets(this.openLink(), groupId);
  }

  /**
   * Waits until a group has committed the end offset of every partition that it consumes, and resolves to the offsets.
   * On timeout, rejects with an error that describes what is still unread. By default, librdkafka commits a record
   * while its handler is still running; set `enable.auto.offset.store=false` to make this wait cover the handler. To
   * check that a record had no effect, send a second record to the same partition, and wait for its effect instead.
   */
  waitForConsumerGroup(groupId: string, options?: number | WaitOptions): Promise<CommittedOffset[]> {
    return this.waitFor(async () => {
      const { checkCaughtUp } = await import('./caught-up.ts');
      await checkCaughtUp(this.openLink(), this.wallClock, groupId);
      return this.committedOffsets(groupId);
    }, options);
  }

  /** Waits until a queue has no waiting, active or delayed messages, and resolves to its counts. */
  waitForQueue(name: string, options?: number | WaitOptions): Promise<JobCounts> {
    return this.waitFor(async () => {
      const cluster = this.openLink().cluster.createChild({ clock: this.wallClock });
      return checkDrained(cluster, name).finally(() => cluster.close());
    }, options);
  }

  /**
   * Rewinds a group, so that its members rejoin and receive records again. By default, all its topics restart from the
   * earliest offset.
   */
  async redeliver(
    groupId: string,
    from: { readonly topic?: string; readonly partition?: number; readonly offset?: Long } = {},
  ): Promise<void> {
    rejectUnknown('redeliver', from, ['topic', 'partition', 'offset']);
    const { offset, partition, ...rest } = from;
    const start = {
      ...rest,
      ...(partition !== undefined && { partition: integerOf('partition', partition) }),
      ...(offset !== undefined && { offset: integerOf('offset', offset) }),
    };
    return this.#runScenario(({ redeliver }, cluster) => redeliver(cluster, this.faults, groupId, start));
  }

  /**
   * Waits up to `timeout` (default: 15,000 ms) until a group is stable, and then has another member join and leave it.
   * The members of a streams or share group are expired instead.
   */
  async rebalance(groupId: string, options: Pick<WaitOptions, 'timeout'> = {}): Promise<void> {
    rejectUnknown('rebalance', options, ['timeout']);
    const timeout = amountOf('timeout', options.timeout ?? REBALANCE_TIMEOUT_MS);
    return this.#runScenario(({ rebalance }, cluster) => rebalance(cluster, groupId, timeout));
  }

  /** Removes all members from a group, as their session timeouts would. Live consumers then rejoin. */
  expireMembers(groupId: string): Promise<void> {
    return this.#runScenario(({ expireMembers }, cluster) => expireMembers(cluster, groupId));
  }

  /** Fences a transactional producer and aborts its open transaction, as a second instance would. */
  fenceProducer(transactionalId: string): Promise<void> {
    return this.#runScenario(({ fenceProducer }, cluster) => fenceProducer(cluster, transactionalId));
  }

  async #runScenario(run: (scenarios: typeof Scenarios, cluster: Cluster) => Promise<void>): Promise<void> {
    const scenarios = await import('./faults/scenarios.ts');
    const cluster = this.openLink().cluster.createChild({ clock: this.wallClock });
    return run(scenarios, cluster).finally(() => cluster.close());
  }

  /** The likely mistakes in the connected applications. With `cleared`, also those that ended since the last reset. */
  async findings(options: { readonly cleared?: boolean } = {}): Promise<ApplicationFinding[]> {
    rejectUnknown('findings', options, ['cleared']);
    this.openLink();
    const current = await Promise.all(this.runningBrokers().map(({ diagnostics }) => diagnostics.findings()));
    return this.#runnable(options.cleared === true ? this.diagnostics.findings.all() : mergeFindings(current.flat()));
  }

  /**
   * Call this at the end of a test. Rejects if there has been a warning since the last reset, or if a consumer is still
   * without its records because of a misspelled topic, a start at the latest offset, a poison pill or an abandoned
   * transaction. With `strict`, notes count too. The codes in `ignore` never count.
   */
  async assertNoFindings(
    options: { readonly ignore?: readonly FindingCode[]; readonly strict?: boolean } = {},
  ): Promise<void> {
    rejectUnknown('assertNoFindings', options, ['ignore', 'strict']);
    const { ignore = [], strict = false } = options;
    checkCodes(ignore);
    const counts = ({ status, code }: Detection): boolean =>
      (strict || status === 'warning') && !ignore.includes(code) && !isOrdinary(code);
    const unresolved = async () =>
      (await this.#suspicions()).filter((each) => FINAL_CODES.has(each.code) && counts(each));
    const recorded = (await this.findings({ cleared: true })).filter(counts);
    const final = (await unresolved()).length === 0 ? [] : await sleep(this.wallClock, IN_FLIGHT_MS).then(unresolved);
    const mistakes = mergeFindings([...final, ...recorded]);
    if (mistakes.length > 0) {
      throw new Error(['the broker has found mistakes in the application', ...listFindings(mistakes, 20)].join('\n'));
    }
  }

  async #suspicions(): Promise<Detection[]> {
    const found = await Promise.all(this.runningBrokers().map(({ diagnostics }) => diagnostics.suspicions()));
    // If the group or its records have been deleted, a finding stands as it is.
    const examined = found.flat().map((finding) => this.#withRecords(finding).catch(() => finding));
    return this.#runnable(mergeFindings(await Promise.all(examined)));
  }

  async #withRecords(finding: Detection): Promise<Detection> {
    for (const stop of finding.stops ?? []) {
      const malformed = malformedRecord(finding, stop, await this.consume(stop.topic, rangeAround(stop)));
      if (malformed !== undefined) return withMalformedRecord(finding, stop, malformed);
    }
    return finding;
  }

  #runnable<F extends Detection>(findings: readonly F[]): F[] {
    const invocation = { env: process.env, address: this.addresses[0] };
    return findings.map((each) => withRunnableCommands(each, invocation));
  }

  /** The clients that are connected, or were within the last minute. */
  clients(): ConnectedClient[] {
    return mergeClients(this.runningBrokers().flatMap(({ diagnostics }) => diagnostics.clients()));
  }

  /** The latest requests since the last reset, up to 10,000, oldest first. The built-in client's are left out. */
  trace(filter: TraceFilter = {}): readonly TracedRequest[] {
    rejectUnknown('trace', filter, TRACE_OPTIONS);
    return this.diagnostics.trace.read(filter).requests;
  }

  /** Adds the findings to the error of a wait that has timed out. */
  async #explain(failure: unknown): Promise<void> {
    const explaining = this.#suspicions().then(
      (found) => appendLines(failure, listFindings(found)),
      // The wait's own error matters more.
      () => {},
    );
    await waitAtMost(this.wallClock, EXPLAIN_TIMEOUT_MS, explaining);
  }

  /** Creates a topic. Rejects with errors such as TOPIC_ALREADY_EXISTS or INVALID_CONFIG. */
  async createTopic(name: string, options: TopicOptions = {}): Promise<void> {
    checkTopicOptions('createTopic', options, this.#release);
    const [created] = await this.openLink().createTopics([{ name, ...options }]);
    throwIfFailed(created!, `CreateTopics for ${name}`);
  }

  /** Deletes a topic. Rejects with INVALID_REQUEST for a system topic, such as `_schemas`. */
  async deleteTopic(name: string): Promise<void> {
    this.#systemTopics.refuse(name, 'deleting it');
    const link = this.openLink();
    const [deleted] = await withRetriesDeleted(link.cluster, () => link.deleteTopics([name]));
    throwIfFailed(deleted!, `DeleteTopics for ${name}`);
  }

  /** Returns a topic's metadata. Rejects with UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. */
  getTopicMetadata(name: string): Promise<TopicMetadata> {
    return this.openLink().topicMetadata(name, { allowAutoTopicCreation: false });
  }

  /** The names of all topics except system topics. */
  async topics(): Promise<string[]> {
    const { topics } = await this.client.metadata(null);
    return topics.flatMap(({ name }) => (name === null || this.#systemTopics.has(name) ? [] : [name])).sort();
  }

  /**
   * Calls `callback` repeatedly until it no longer throws, rejects or returns `false`, and resolves to its result. The
   * callback is called immediately, after each change in the broker, and at the polling interval. On timeout, rejects
   * with the last error, followed by any findings. If `options` is a number, it is used as the timeout.
   */
  async waitFor<T>(callback: () => T | Promise<T>, options: number | WaitOptions = {}): Promise<T> {
    const given = typeof options === 'object' ? options : { timeout: options };
    rejectUnknown('waitFor', given, WAIT_OPTIONS);
    const timeout = amountOf('timeout', given.timeout ?? this.waitTimeoutMs);
    const interval = amountOf('interval', given.interval ?? WAIT_INTERVAL_MS);

    let changed = new Signal();
    const stopWatching = this.onChange(() => changed.raise());

    const late = new Signal();
    const timers = [this.wallClock.after(timeout, late.raise)];
    const unfinished = new Error(`the callback did not finish within ${timeout} ms: ${callback}`);
    let failure: unknown = Object.assign(unfinished, { code: 'NOT_CHECKED' });
    const isOver = late.raised.then(() => {
      throw failure;
    });

    try {
      for (;;) {
        // Create the signal first, so that a change during the callback triggers another call.
        changed = new Signal();
        const outcome = await Promise.race([outcomeOf(callback), isOver]);
        if ('value' in outcome && outcome.value !== false) return outcome.value;

        // This call throws if the broker or cluster has been closed in the meantime.
        this.openLink();
        failure =
          'failure' in outcome
            ? outcome.failure
            : new Error(`the callback still returned false after ${timeout} ms: ${callback}`);

        timers[1] = this.wallClock.after(interval, changed.raise);
        await Promise.race([changed.raised, isOver]);
        timers[1].cancel();

        // Run the callback at most once per event loop iteration.
        await Promise.race([nextIteration(this.wallClock), isOver]);
      }
    } catch (thrown) {
      if (thrown === failure) await this.#explain(thrown);
      throw thrown;
    } finally {
      for (const timer of timers) timer.cancel();
      stopWatching();
    }
  }
}

/** @param maxWaitMs how long to wait for the first message */
async function readToEnd(reader: PartitionReader, maxMessages = Infinity, maxWaitMs = 0): Promise<FetchedMessage[]> {
  const found: FetchedMessage[] = [];
  while (found.length < maxMessages) {
    const page = await reader.read({
      maxMessages: maxMessages - found.length,
      maxWaitMs: found.length > 0 ? 0 : maxWaitMs,
    });
    for (const message of page) found.push(message);
    if (page.length === 0 || reader.isAtEnd) break;
  }
  return found;
}

async function outcomeOf<T>(callback: () => T | Promise<T>): Promise<{ value: T } | { failure: unknown }> {
  try {
    return { value: await callback() };
  } catch (failure) {
    return { failure };
  }
}
