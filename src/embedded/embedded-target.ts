import {
  type ApplicationFinding,
  type ConnectedClient,
  type FindingCode,
  mergeClients,
  type TracedRequest,
  type TraceFilter,
} from '../../protocol/samsa/diagnostics.ts';
import { partitionName } from '../../protocol/topic-partition.ts';
import type { MetadataImage } from '../broker/metadata/image/image.ts';
import type { Broker } from '../broker/node/broker.ts';
import type { Cluster, TopicMetadata } from '../client/cluster.ts';
import { type ConsumedMessage, toConsumed } from '../client/consume/consumed-message.ts';
import type { Isolation } from '../client/consume/offsets.ts';
import { throwIfFailed } from '../client/errors.ts';
import { withRetriesDeleted } from '../client/groups/groups.ts';
import type { ConsumedMessage as FetchedMessage, Message } from '../client/messages.ts';
import { type Delayed, type ProducedMessage, produceMessages } from '../client/produce/produced-message.ts';
import type { ProduceOptions } from '../client/produce/producer.ts';
import { type ConnectionOptions, DEFAULT_CLIENT_ID } from '../client/queue/connection.ts';
import { Queue, type QueueOptions } from '../client/queue/queue.ts';
import { checkDrained, type JobCounts } from '../client/share/job-counts.ts';
import { Transactions } from '../client/transactions/transactions.ts';
import { Mutex } from '../common/async/mutex.ts';
import { Semaphore } from '../common/async/semaphore.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../common/config/system-topics.ts';
import { saveCompiledCode } from '../common/platform/save-code.ts';
import { codedError } from '../common/text/coded-errors.ts';
import type { DecodedMessage as JsonMessage } from '../services/schema-registry/wire.ts';
import { type ClientLibrary, clientConfig } from './client-configs.ts';
import type { ClusterBroker } from './cluster/cluster-node.ts';
import { type CommittedOffset, committedOffsets } from './committed-offsets.ts';
import { type DecodedMessage, toDecoded } from './decoded-message.ts';
import type { FaultInjector } from './faults/active-fault.ts';
import { Control, timedOut } from './faults/control.ts';
import type { Faults } from './faults/faults.ts';
import { codesOf, hintsFrom } from './findings.ts';
import type { LaunchedBroker } from './launch.ts';
import type { EmbeddedLink, RequestClient } from './link.ts';
import {
  CONSUME_OPTIONS,
  CONTROL_OPTIONS,
  PRODUCE_OPTIONS,
  REDELIVER_OPTIONS,
  STREAM_OPTIONS,
  TRACE_OPTIONS,
  WAIT_OPTIONS,
} from './method-options.ts';
import { readPartition, readTopic } from './read-messages.ts';
import { amountOf, booleanOf, integerOf, type Long, readOptions } from './read-options.ts';
import type { DataMessage, SchemaOptions, WithSchema } from './schema-options.ts';
import type { SharedParts } from './shared-parts.ts';
import { createMissingTopics, newTopic, type TopicOptions } from './start-topics.ts';
import { type MessageStream, messageStream, type StartOffset, type StreamOptions } from './stream.ts';
import { TestFindings } from './test-findings.ts';
import { EmbeddedTransaction, type Transaction } from './transaction.ts';
import { type WaitOptions, waitFor } from './wait-for.ts';

/**
 * The default `waitFor` timeout. It is shorter than the 5 s test timeout of vitest and jest, so that a failing test
 * reports what it was waiting for instead of a generic timeout.
 */
const WAIT_TIMEOUT_MS = 4_000;
/** Members learn of a change from their heartbeats, which are up to 5 s apart, and a rebalance can take two. */
const CONTROL_TIMEOUT_MS = 15_000;
/** How long the brokers may take to start or to agree, generous enough for a busy machine. */
const SETTLE_TIMEOUT_MS = 30_000;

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
 * Options of `rebalance`, `expireMembers` and `redeliver`.
 * @example await broker.rebalance('billing', { timeout: 30_000 });
 */
export interface ControlOptions {
  /** In milliseconds. Default: 15,000. */
  readonly timeout?: number;
  /**
   * Whether to wait for the members to react. Default: true, unless a `barrier` or `callback` fault is holding a request.
   */
  readonly wait?: boolean;
}

/**
 * Options of `queue`. Faults can target the queue's requests by `clientId`.
 * @example broker.queue('emails', { attempts: 3, clientId: 'mailer' });
 */
export type EmbeddedQueueOptions = QueueOptions & Pick<ConnectionOptions, 'clientId'>;

/**
 * Controls the broker's time in tests.
 * @example await broker.clock.advance(60_000);
 */
export interface TestClock {
  /** Milliseconds since the epoch on the broker's clock. */
  now(): number;
  /**
   * Advances the broker's clock and fires all timers that become due, in order. Resolves once retention, timeouts and
   * delayed messages have taken effect. Running consumers stay in their groups.
   */
  advance(ms: number | bigint): Promise<void>;
}

/** What an embedded broker and an embedded cluster have in common: the helpers of a test, over a list of brokers. */
export abstract class EmbeddedTarget implements AsyncDisposable {
  /** The default timeout of all methods that wait. A reset does not change it. */
  waitTimeoutMs: number = WAIT_TIMEOUT_MS;
  abstract readonly brokers: readonly ClusterBroker[];
  /** The brokers' clock. Advancing it never causes a failover in a cluster. */
  readonly clock: TestClock;
  /** In a cluster, a fault with `count: 1` affects a single request, whichever broker receives it. */
  readonly faults: FaultInjector;
  readonly [Symbol.asyncDispose] = (): Promise<void> => this.close();
  readonly #what: 'broker' | 'cluster';
  readonly #parts: SharedParts;
  readonly #transactionalId: string;
  readonly #systemTopics: SystemTopics;
  readonly #findings: TestFindings;
  readonly #queues = new Set<Pick<Queue, 'close'>>();
  readonly #resets = new Mutex();
  /** The extra members of two rebalances of one group would take each other's partitions. */
  readonly #rebalances = new Semaphore({ perKey: 1 });
  #closing: Promise<void> | undefined;
  #transactions: Transactions;
  /** An abort controller that is triggered when a reset or close discards the broker's data. */
  #gone = new AbortController();

  /** @internal */
  constructor(what: 'broker' | 'cluster', parts: SharedParts, { broker }: LaunchedBroker, transactionalId: string) {
    this.#what = what;
    this.#parts = parts;
    this.clock = { now: () => parts.clock.now(), advance: (ms) => this.#advance(ms) };
    this.faults = parts.faults;
    const schemasTopic = broker.settings.text('schema.registry.topic') ?? SCHEMAS_TOPIC;
    this.#systemTopics = new SystemTopics(schemasTopic, 'Use reset() to start afresh');
    this.#findings = new TestFindings(this, parts, () => this.#healthyBrokers());
    this.#transactionalId = transactionalId;
    this.#transactions = new Transactions(transactionalId);
  }

  /** @internal The built-in client. */
  protected abstract readonly link: EmbeddedLink;
  /** @internal Opens an additional client that is subject to faults and uses the brokers' clock. */
  protected abstract openClient(clientId: string): { readonly cluster: Cluster; close(): unknown };
  /** @internal */
  protected abstract running(): LaunchedBroker[];
  /** @internal Resolves once every broker is running, and sees all the others. */
  protected abstract recover(): Promise<void>;
  /** @internal */
  protected abstract shutDown(resetDone: Promise<void>): Promise<void>;

  /** @internal The running brokers that are not isolated. */
  protected reachable(): LaunchedBroker[] {
    return this.running();
  }

  /** @internal */
  protected faultScopes(): Faults[] {
    return [this.#parts.faults];
  }

  /** @internal */
  protected get isOpen(): boolean {
    return this.#closing === undefined;
  }

  /** @internal Creates the `init` state and the `topics`. If that fails, it stops the brokers. */
  async open(): Promise<this> {
    try {
      await this.recover();
      await this.#applyInit(this.#anyBroker());
      await createMissingTopics(this.link, this.#parts.topics);
      return this;
    } catch (failure) {
      await this.close();
      throw failure;
    }
  }

  /**
   * Removes everything that clients have created, and recreates the `topics` and `init` options. Removes all faults,
   * and drops the requests that they hold. Restarts stopped or failed brokers on their ports, heals the network, and
   * returns the clock to real time. Concurrent resets are serialized. After resetting, rejects if `faults.verify()`
   * would have thrown.
   *
   * Clients stay connected. Consumers first give up their partitions, and then read their topics, which are recreated,
   * from the start, or from their group's offsets in the `init` option's backup.
   */
  async reset(): Promise<void> {
    this.#expectOpen();
    const reset = (): Promise<void> => this.#parts.timerHint.during(() => this.#reset());
    return this.#resets.run(() => this.#parts.faults.expectations.verifyAfter(reset));
  }

  async #reset(): Promise<void> {
    const { clock, consumers, diagnostics } = this.#parts;
    this.#endWork();
    await clock.rewind();
    await this.recover();
    await Promise.all(this.running().map(({ http }) => http?.reset()));

    let before: MetadataImage;
    await consumers.reset(this.link, {
      backup: this.#parts.init?.backup,
      wipe: () => {
        before = this.#image();
        return this.#wipe();
      },
      recreated: async () => {
        await (await this.#controller()).broker.restoreLeaders(before);
        await this.syncMetadata();
      },
      seed: async () => {
        await this.#applyInit(await this.#controller());
        for (const { broker } of this.running()) broker.diagnostics.reset();
        diagnostics.findings.clear();
        diagnostics.trace.clear();
      },
    });
  }

  async #wipe(): Promise<void> {
    const controller = await this.#controller();
    const before = this.#image();
    for (const { broker } of this.running()) broker.beforeReset();
    // Create the topics in the same event loop iteration as the reset, before another client can auto-create them with a
    // different partition count.
    const [gone] = await Promise.all([
      controller.broker.reset(),
      controller.runInit('createTopics'),
      createMissingTopics(this.link, this.#parts.topics),
    ]);
    this.#parts.earlierTopics.add(gone, before);
    // Otherwise a broker could still report the records of a deleted topic, and the init state's records would not be
    // written.
    await this.syncMetadata();
    await Promise.all(this.running().map(({ broker }) => broker.logs.purgeDeleted()));
  }

  async #applyInit(through: LaunchedBroker): Promise<void> {
    if (this.#parts.init === undefined) return;
    await through.runInit('apply');
    await this.syncMetadata();
  }

  /**
   * Stops the brokers, and removes a temporary directory. Idempotent. After closing, the first call rejects if
   * `faults.verify()` would have thrown.
   */
  close(): Promise<void> {
    return this.#parts.faults.expectations.verifyAfter(() => {
      this.#closing ??= this.#close();
      return this.#closing;
    });
  }

  #close(): Promise<void> {
    this.#endWork();
    this.#parts.consumers.close();
    return this.shutDown(this.#resets.settled()).then(saveCompiledCode);
  }

  /** Ends all streams, queues, transactions and faults, before the data is deleted. */
  #endWork(): void {
    for (const queue of [...this.#queues]) void queue.close({ force: true });
    this.#gone.abort();
    this.#gone = new AbortController();
    this.#transactions = new Transactions(this.#transactionalId);
    for (const faults of this.faultScopes()) faults.abandon();
  }

  readonly #expectOpen = (): void => {
    if (!this.isOpen) throw codedError('CLOSED', `the ${this.#what} is closed; start another one`);
  };

  #openLink(): EmbeddedLink {
    this.#expectOpen();
    return this.link;
  }

  /** @internal Waits until the brokers have reached a state. A reset that precedes `close` still needs them to. */
  protected settle<T>(callback: () => T | Promise<T>): Promise<T> {
    const expectOpen = (): void => void (this.running().length > 0 || this.#expectOpen());
    return waitFor({ ...this.#parts, expectOpen }, callback, { timeout: SETTLE_TIMEOUT_MS });
  }

  /** @internal Waits until `check` returns no obstacle to the effect of a method. `action` completes "cannot …". */
  protected async takeEffect(action: string, check: () => Promise<string | undefined>): Promise<void> {
    let obstacle: string | undefined = 'a broker has not responded';
    try {
      await this.settle(async () => {
        obstacle = this.isOpen ? await check() : undefined;
        return obstacle === undefined;
      });
    } catch (failure) {
      if (this.isOpen) throw timedOut(action, SETTLE_TIMEOUT_MS, obstacle ?? String(failure));
    }
  }

  async #advance(ms: number | bigint): Promise<void> {
    const { clock } = this.#parts;
    await clock.advance(ms);
    const nowMs = clock.now();
    const brokers = () => this.reachable().flatMap(({ broker, failure }) => (failure() ? [] : [broker]));

    let monotonicMs: number | undefined;
    await this.takeEffect('finish what the clock has triggered', async () => {
      if (monotonicMs === undefined) await Promise.all(brokers().map((broker) => broker.catchUp()));
      monotonicMs ??= clock.monotonic();
      // A reset turns the clock back.
      const at = { nowMs: Math.min(nowMs, clock.now()), monotonicMs };
      return brokers()
        .map((broker) => broker.overdueWork(at))
        .find((work) => work !== undefined);
    });
  }

  /** @internal Resolves once all reachable brokers have applied the latest metadata. */
  protected async syncMetadata(): Promise<void> {
    const { offset } = this.#image();
    await this.settle(() => this.reachable().every(({ broker }) => broker.appliedMetadataOffset >= offset));
  }

  /** The latest metadata image among the reachable brokers. */
  #image(): MetadataImage {
    const images = this.reachable().map(({ broker }) => broker.credentials.image());
    const [newest] = images.sort((a, b) => b.offset - a.offset);
    if (newest === undefined) throw codedError('BROKER_UNAVAILABLE', 'no broker can be reached');
    return newest;
  }

  #controller(): Promise<LaunchedBroker> {
    return this.settle(() => this.#reach(this.#image().controllerId, 'the active controller'));
  }

  #reach(nodeId: number, role: string): LaunchedBroker {
    const found = this.reachable().find(({ broker }) => Number(broker.settings.text('node.id')) === nodeId);
    if (found !== undefined) return found;
    throw codedError(
      'BROKER_UNAVAILABLE',
      nodeId < 0 ? `no broker is ${role}` : `broker ${nodeId} is ${role} but cannot be reached`,
    );
  }

  #anyBroker(): LaunchedBroker {
    const found = this.reachable()[0] ?? this.running()[0];
    if (found === undefined) throw codedError('BROKER_UNAVAILABLE', 'no broker is running');
    return found;
  }

  #healthyBrokers(): Broker[] {
    return this.isOpen ? this.running().flatMap(({ broker, failure }) => (failure() ? [] : [broker])) : [];
  }

  /** `host:port` of each broker, for the kafkajs `brokers` option. */
  get addresses(): string[] {
    return this.brokers.map(({ address }) => address);
  }

  /** `host:port` of each broker, separated by commas, for `bootstrap.servers`. */
  get bootstrapServers(): string {
    return this.addresses.join(',');
  }

  /** Your consumer config, with the address and with short timers, so that a test does not wait for heartbeats or commits. */
  consumerConfig<Own extends object>(library: ClientLibrary, own: Own): Own {
    return clientConfig(this.bootstrapServers, library, 'consumer', own);
  }

  /** Like `consumerConfig`, for a producer. */
  producerConfig<Own extends object>(library: ClientLibrary, own?: Own): Own;
  producerConfig(library: ClientLibrary, own: object = {}): object {
    return clientConfig(this.bootstrapServers, library, 'producer', own);
  }

  /** @internal Names a client setting for which a test has waited, if there is one. */
  get timerHint(): string | undefined {
    return this.#parts.timerHint.text;
  }

  /** `http://host:port` of a running broker's first entry in `http.listeners`. Throws if HTTP is not enabled. */
  get httpUrl(): string {
    return this.#anyBroker().httpUrl();
  }

  /** `http://host:port` for Confluent Schema Registry clients. Throws if the schema registry is not enabled. */
  get schemaRegistryUrl(): string {
    return this.#anyBroker().schemaRegistryUrl();
  }

  /** Resolves to the running leader of a partition. Waits for an election if there is none. */
  async leaderOf(topic: string, partition = 0, options?: number | WaitOptions): Promise<ClusterBroker> {
    const index = integerOf('partition', partition);
    const name = partitionName({ topic, partition: index });
    return this.waitFor(() => {
      const found = this.#image().topicsByName.get(topic)?.partitions.get(index);
      if (found === undefined) throw codedError('NO_SUCH_PARTITION', `there is no partition ${name}`);
      return this.#reachableBroker(found.leader, `the leader of ${name}`);
    }, options);
  }

  /** Resolves to the running broker that is the active controller. Waits for an election if there is none. */
  activeController(options?: number | WaitOptions): Promise<ClusterBroker> {
    return this.waitFor(() => this.#reachableBroker(this.#image().controllerId, 'the active controller'), options);
  }

  #reachableBroker(nodeId: number, role: string): ClusterBroker {
    this.#reach(nodeId, role);
    return this.brokers.find((broker) => broker.nodeId === nodeId)!;
  }

  /** Sends any Kafka request without a socket. */
  get client(): RequestClient {
    return this.#openLink();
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
    givenOptions: ProduceOptions & SchemaOptions = {},
  ): Promise<ProducedMessage | ProducedMessage[]> {
    const options = readOptions('produce', givenOptions, PRODUCE_OPTIONS);
    // The cast is safe because keys and values without a schema are validated when they are converted to records.
    return produceMessages(given as Message | readonly Message[], async (messages) => {
      if ((options.keySchema ?? options.valueSchema) === undefined) {
        return this.client.produce(topic, messages, options);
      }
      const { encodeMessages } = await import('./schema-encoding.ts');
      const encoded = await encodeMessages(
        { broker: this.#anyBroker().broker, schemaIds: this.#parts.schemaIds },
        this.#openLink().cluster,
        topic,
        messages,
        options,
      );
      return this.client.produce(topic, encoded, options);
    });
  }

  /**
   * Runs `work` in a transaction, and commits when it resolves. Aborts and rejects if `work` rejects or a message cannot
   * be written. A transaction is also aborted after a minute.
   */
  async transaction<T>(work: (tx: Transaction) => T | Promise<T>): Promise<T> {
    return this.#transactions.run(this.#openLink().cluster, (transaction) =>
      work(new EmbeddedTransaction(transaction)),
    );
  }

  /** Reads the existing messages of a partition, starting at an offset. */
  consume(topic: string, options: ConsumeOptions & Decoding): Promise<DecodedMessage[]>;
  consume(topic: string, options?: ConsumeOptions): Promise<ConsumedMessage[]>;
  async consume(topic: string, options: ConsumeOptions & MaybeDecoding = {}): Promise<DecodedMessage[]> {
    const { decode, ...range } = readOptions('consume', options, CONSUME_OPTIONS);
    return this.#convert(await readPartition(this.#openLink(), this.#parts.clock, topic, range), decode);
  }

  async #convert(messages: readonly FetchedMessage[], decode = false): Promise<DecodedMessage[]> {
    return decode ? (await this.decodeToJson(messages)).map(toDecoded) : messages.map(toConsumed);
  }

  /** @internal Replaces each key and value that has a schema with its JSON text. */
  async decodeToJson(messages: readonly FetchedMessage[]): Promise<JsonMessage[]> {
    if (messages.length === 0) return [];
    const { decodeToJson } = await import('./schema-encoding.ts');
    return decodeToJson(this.#anyBroker().broker, this.#openLink().cluster, messages);
  }

  /** Yields messages as they arrive, for use with `for await`. Ends on reset or close. */
  stream(topic: string, options: StreamOptions & Decoding): MessageStream<DecodedMessage>;
  stream(topic: string, options?: StreamOptions): MessageStream;
  stream(topic: string, options: StreamOptions & MaybeDecoding = {}): MessageStream<DecodedMessage> {
    const { decode, ...from } = readOptions('stream', options, STREAM_OPTIONS);
    return messageStream(this.#openLink(), topic, from, this.#gone.signal, (page) => this.#convert(page, decode));
  }

  /**
   * Creates a queue like the one from `samsa-kafka/queue`. Its workers use the brokers' clock and are subject to faults. A
   * reset or close stops them without waiting for their handlers.
   */
  queue<T = unknown>(name: string, options: EmbeddedQueueOptions = {}): Queue<T> {
    this.#expectOpen();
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
    const { decode } = readOptions('records', options, { decode: booleanOf });
    return this.#convert(await readTopic(this.#openLink(), topic), decode);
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
    const { decode, ...wait } = readOptions('waitForRecords', given, { ...WAIT_OPTIONS, decode: booleanOf });
    const wanted = amountOf('count', count);

    const messages = await this.waitFor(async () => {
      const found = await readTopic(this.#openLink(), topic);
      if (found.length >= wanted) return found;
      throw codedError(
        'MISSING_RECORDS',
        [`${topic} has ${found.length} of ${count} messages`, ...hintsFrom(this.clients(), topic)].join('\n'),
      );
    }, wait);
    return this.#convert(messages, decode);
  }

  /** The committed offsets of a group. Empty if the group does not exist. */
  committedOffsets(groupId: string): Promise<CommittedOffset[]> {
    return committedOffsets(this.#openLink(), groupId);
  }

  /**
   * Waits until a group has committed the end offset of every partition that it consumes, and resolves to the offsets.
   * On timeout, rejects with an error that describes what is still unread. By default, librdkafka commits a record
   * while its handler is still running; set `enable.auto.offset.store=false` to make this wait cover the handler. To
   * check that a record had no effect, send a second record to the same partition, and wait for its effect instead.
   */
  waitForConsumerGroup(groupId: string, options?: number | WaitOptions): Promise<CommittedOffset[]> {
    const check = async (): Promise<CommittedOffset[]> => {
      const { checkCaughtUp } = await import('./caught-up.ts');
      const awaited = this.#healthyBrokers().flatMap(({ diagnostics }) => diagnostics.awaitedTopics());
      await checkCaughtUp(this.#openLink(), this.#parts.wallClock, groupId, awaited);
      return this.committedOffsets(groupId);
    };
    return this.#parts.timerHint.during(() => this.waitFor(check, options), groupId);
  }

  /** Waits until a queue has no waiting, active or delayed messages, and resolves to its counts. */
  waitForQueue(name: string, options?: number | WaitOptions): Promise<JobCounts> {
    return this.waitFor(() => this.#inRealTime((cluster) => checkDrained(cluster, name)), options);
  }

  /**
   * Rewinds a group, so that its members receive records again. By default, all its topics restart from the earliest
   * offset. Resolves once the members have dropped their positions. Rejects if there is no record to deliver.
   */
  async redeliver(
    groupId: string,
    options: { readonly topic?: string; readonly partition?: number; readonly offset?: Long } & ControlOptions = {},
  ): Promise<void> {
    const given = readOptions('redeliver', options, REDELIVER_OPTIONS);
    return this.#control(`redeliver records to group ${groupId}`, given, async (control) => {
      const { redeliver } = await import('./faults/group-controls.ts');
      await redeliver(control, this.#parts, groupId, given);
    });
  }

  /**
   * Has another member join and leave a group. Resolves once the members have revoked partitions, and the group is
   * stable again. Rejects if its assignor moves no partition. The members of a streams or share group are expired instead.
   */
  async rebalance(groupId: string, options: ControlOptions = {}): Promise<void> {
    const given = readOptions('rebalance', options, CONTROL_OPTIONS);
    return this.#control(`rebalance group ${groupId}`, given, async (control) => {
      const { rebalance } = await import('./faults/group-controls.ts');
      await this.#rebalances.run(groupId, () => rebalance(control, groupId));
    });
  }

  /**
   * Removes all members from a group, as their session timeouts would. Resolves once those that are running have lost
   * their partitions and rejoined. Rejects if the group has no members.
   */
  async expireMembers(groupId: string, options: ControlOptions = {}): Promise<void> {
    const given = readOptions('expireMembers', options, CONTROL_OPTIONS);
    return this.#control(`expire the members of group ${groupId}`, given, async (control) => {
      const { expireMembers } = await import('./faults/group-controls.ts');
      await expireMembers(control, this.#parts, groupId);
    });
  }

  /** Fences a transactional producer, as a second instance would. Resolves once its open transaction is aborted. */
  async fenceProducer(transactionalId: string): Promise<void> {
    const { fenceProducer } = await import('./faults/group-controls.ts');
    return this.#inRealTime((cluster) => fenceProducer(cluster, transactionalId));
  }

  async #control(action: string, options: ControlOptions, work: (control: Control) => Promise<void>): Promise<void> {
    // The client of a held request cannot react before the caller releases it.
    const { timeout = CONTROL_TIMEOUT_MS, wait = !this.faultScopes().some((each) => each.isPausingClient) } = options;
    const cluster = this.#openLink().cluster.createChild({ clock: this.#parts.wallClock });
    const control = new Control(action, cluster, wait, this.#gone.signal);
    const done = control.run(timeout, work).finally(() => cluster.close());
    if (wait) return this.#parts.timerHint.during(() => done);

    await Promise.race([control.begun, done]);
    done.catch((failure: Error) => {
      if (control.hasNoEffect) this.#parts.faults.expectations.controlFailed(failure);
    });
  }

  /** Runs `work` with a client whose timeouts are not affected by `clock.advance`. */
  #inRealTime<T>(work: (cluster: Cluster) => Promise<T>): Promise<T> {
    const cluster = this.#openLink().cluster.createChild({ clock: this.#parts.wallClock });
    return work(cluster).finally(() => cluster.close());
  }

  /** The likely mistakes in the connected applications. With `cleared`, also those that ended since the last reset. */
  async findings(options: { readonly cleared?: boolean } = {}): Promise<ApplicationFinding[]> {
    const { cleared = false } = readOptions('findings', options, { cleared: booleanOf });
    this.#expectOpen();
    return this.#findings.list(cleared);
  }

  /**
   * Call this at the end of a test. Rejects if there has been a warning since the last reset, or if a consumer is still
   * without its records because of a misspelled topic, a start at the latest offset, a poison pill or an abandoned
   * transaction. With `strict`, notes count too. The codes in `ignore` never count.
   */
  async assertNoFindings(
    options: { readonly ignore?: readonly FindingCode[]; readonly strict?: boolean } = {},
  ): Promise<void> {
    const readers = { ignore: codesOf, strict: booleanOf };
    const { ignore = [], strict = false } = readOptions('assertNoFindings', options, readers);
    this.#expectOpen();
    return this.#findings.assertNone(ignore, strict);
  }

  /** The clients that are connected, or were within the last minute. */
  clients(): ConnectedClient[] {
    return mergeClients(this.#healthyBrokers().flatMap(({ diagnostics }) => diagnostics.clients()));
  }

  /** The latest requests since the last reset, up to 10,000, oldest first. The built-in client's are left out. */
  trace(filter: TraceFilter = {}): readonly TracedRequest[] {
    const options = readOptions('trace', filter, TRACE_OPTIONS);
    const { groupId } = options;
    const fetchers = this.#healthyBrokers().flatMap(({ diagnostics }) =>
      groupId === undefined ? [] : diagnostics.fetchers(groupId, Number.POSITIVE_INFINITY),
    );
    return this.#parts.diagnostics.trace.read({ ...options, fetchers }).requests;
  }

  /** Creates a topic. Rejects with errors such as TOPIC_ALREADY_EXISTS or INVALID_CONFIG. */
  async createTopic(name: string, options: TopicOptions = {}): Promise<void> {
    const [created] = await this.#openLink().createTopics([
      newTopic('createTopic', name, options, this.#parts.release),
    ]);
    throwIfFailed(created!, `CreateTopics for ${name}`);
  }

  /** Deletes a topic. Rejects with INVALID_REQUEST for a system topic, such as `_schemas`. */
  async deleteTopic(name: string): Promise<void> {
    this.#systemTopics.refuse(name, 'deleting it');
    const link = this.#openLink();
    const [deleted] = await withRetriesDeleted(link.cluster, () => link.deleteTopics([name]));
    throwIfFailed(deleted!, `DeleteTopics for ${name}`);
  }

  /**
   * Compacts a topic on all replicas, so that it keeps only the last record of each key. With `dropTombstones`, deleted
   * keys disappear too. The clock does not change. Rejects if the topic is not compacted, if a replica is stopped, or if
   * a transaction is still open in it after `timeout`.
   */
  async compact(
    topic: string,
    options: Pick<WaitOptions, 'timeout'> & { readonly dropTombstones?: boolean } = {},
  ): Promise<void> {
    const readers = { dropTombstones: booleanOf, timeout: amountOf };
    const { dropTombstones = false, ...wait } = readOptions('compact', options, readers);
    const metadata = await this.getTopicMetadata(topic);
    const { compactTopic } = await import('./compact.ts');

    await this.syncMetadata();
    return this.#inRealTime((cluster) =>
      compactTopic(metadata, dropTombstones, {
        cluster,
        brokerOf: (nodeId, role) => this.#reach(nodeId, role).broker,
        waitFor: (check) => this.waitFor(check, wait),
      }),
    );
  }

  /** Returns a topic's metadata. Rejects with UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. */
  getTopicMetadata(name: string): Promise<TopicMetadata> {
    return this.#openLink().topicMetadata(name, { allowAutoTopicCreation: false });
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
    const wait = { timeout: this.waitTimeoutMs, ...readOptions('waitFor', given, WAIT_OPTIONS) };
    const explain = (failure: unknown): Promise<void> => this.#findings.explain(failure, () => this.#survivors());
    const watched = { ...this.#parts, expectOpen: this.#expectOpen, explain };
    return this.#parts.timerHint.during(() => waitFor(watched, callback, wait));
  }

  async #survivors(): Promise<string[]> {
    const survivors = this.#parts.consumers.survivors();
    if (survivors.length === 0) return [];
    const { describeSurvivors } = await import('./survivors.ts');
    return this.#inRealTime((cluster) => describeSurvivors(cluster, survivors));
  }
}
