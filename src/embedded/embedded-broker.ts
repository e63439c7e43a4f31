import { partitionName } from '../../protocol/topic-partition.ts';
import type { TestDiagnostics } from '../broker/diagnostics/diagnostics.ts';
import type { Broker } from '../broker/node/broker.ts';
import type { LocalClient } from '../client/local/local-client.ts';
import type { NewTopic } from '../client/resources/topics.ts';
import { hostAndPort } from '../common/net/address.ts';
import type { AdjustableClock } from '../common/platform/adjustable-clock.ts';
import type { Clock } from '../common/platform/clock.ts';
import type { Init } from '../services/init/init.ts';
import type { ClusterBroker } from './cluster/cluster-node.ts';
import type { ConnectedConsumers } from './connected-consumers.ts';
import type { EarlierTopics } from './earlier-topics.ts';
import { EmbeddedClient, type WaitOptions } from './embedded-client.ts';
import type { FaultInjector } from './faults/active-fault.ts';
import type { Faults } from './faults/faults.ts';
import { addressesOf, type BrokerFailedError, type LaunchedBroker, type Settings } from './launch.ts';
import { Lifetime } from './lifetime.ts';
import type { KafkaRelease } from './releases/kafka-release.ts';
import { createMissingTopics } from './start-topics.ts';

/**
 * Controls the broker's time in tests.
 * @example await broker.clock.advance(60_000);
 */
export interface TestClock {
  /** Milliseconds since the epoch on the broker's clock. */
  now(): number;
  /** Advances the broker's clock and fires all timers that become due, in order. Running consumers stay in their groups. */
  advance(ms: number | bigint): Promise<void>;
}

export interface EmbeddedParts {
  readonly launched: LaunchedBroker;
  /** Starts a new, empty broker with the same addresses. This field is null if the broker keeps its data on disk. */
  readonly relaunch: ((addresses: Settings) => Promise<LaunchedBroker>) | null;
  /** Topics to create at startup and after each reset. */
  readonly topics: readonly NewTopic[];
  readonly init: Init | undefined;
  readonly release: KafkaRelease | undefined;
  readonly clock: AdjustableClock;
  readonly faults: Faults;
  readonly earlierTopics: EarlierTopics;
  readonly consumers: ConnectedConsumers;
  /** The wall clock, for code that waits for the broker. */
  readonly wallClock: Clock;
  readonly diagnostics: TestDiagnostics;
  /** Called after the broker has stopped. */
  readonly cleanUp: () => Promise<void>;
}

/**
 * An in-process broker with a built-in client. Created by `startBroker`, and stopped with `close` or `await using`.
 * @example
 * await broker.produce('orders', { value: 'tea' });
 * const [order] = await broker.records('orders');
 */
export class EmbeddedBroker extends EmbeddedClient implements AsyncDisposable {
  readonly clock: TestClock;
  /** @internal */
  protected readonly brokerClock: Clock;
  /** @internal */
  protected readonly wallClock: Clock;
  /** @internal */
  protected readonly diagnostics: TestDiagnostics;
  readonly faults: FaultInjector;
  readonly #parts: Omit<EmbeddedParts, 'launched'>;
  #launched: LaunchedBroker;
  readonly [Symbol.asyncDispose] = (): Promise<void> => this.close();
  readonly #lifetime = new Lifetime('broker');

  /** @internal */
  constructor({ launched, ...parts }: EmbeddedParts) {
    // Include the node ID in the transactional ID, since other brokers in the cluster may also be embedded.
    super(`samsa-embedded-${launched.broker.settings.text('node.id')}`, launched.broker.settings, parts.release);
    this.#launched = launched;
    this.#parts = parts;
    this.clock = parts.clock;
    this.brokerClock = parts.clock;
    this.wallClock = parts.wallClock;
    this.diagnostics = parts.diagnostics;
    this.faults = parts.faults;
  }

  get #broker(): Broker {
    return this.#launched.broker;
  }

  /** @internal */
  protected openLink(): LocalClient {
    this.#lifetime.expectOpen();
    return this.#launched.client;
  }

  /** @internal */
  protected runningBroker(): Broker {
    return this.#broker;
  }

  /** @internal */
  protected runningBrokers(): Broker[] {
    return this.isRunning ? [this.#broker] : [];
  }

  /** @internal */
  protected openClient(clientId: string): LocalClient {
    return this.#broker.localClient({ clientId, maxRecordBytes: Number.POSITIVE_INFINITY });
  }

  /** @internal */
  protected onChange(callback: () => void): () => void {
    return this.#broker.onChange(callback);
  }

  /** `host:port` for Kafka clients: the first entry in `advertised.listeners`. */
  get bootstrapServers(): string {
    const { host, port } = this.#broker.advertisedListeners[0]!;
    return hostAndPort(host, port);
  }

  /** `bootstrapServers` as a list, for the kafkajs `brokers` option. */
  get addresses(): string[] {
    return [this.bootstrapServers];
  }

  /** The same as `bootstrapServers`. */
  get address(): string {
    return this.bootstrapServers;
  }

  /** The broker's `node.id`. */
  get nodeId(): number {
    return Number(this.#broker.settings.text('node.id'));
  }

  /** False after the broker has failed or was closed. */
  get isRunning(): boolean {
    return this.#lifetime.isOpen && this.#launched.failure() === undefined;
  }

  /** A list that contains only this broker, so that test helpers can treat a single broker like a cluster. */
  get brokers(): readonly ClusterBroker[] {
    return [this];
  }

  /** Resolves to this broker once it leads the partition. */
  leaderOf(topic: string, partition = 0, options?: number | WaitOptions): Promise<ClusterBroker> {
    return this.waitFor(() => {
      const found = this.#broker.credentials.image().topicsByName.get(topic)?.partitions.get(partition);
      if (found?.leader === this.nodeId) return this;
      const name = partitionName({ topic, partition });
      throw new Error(found === undefined ? `there is no partition ${name}` : `this broker does not lead ${name}`);
    }, options);
  }

  /** Resolves to this broker once it is the active controller. */
  activeController(options?: number | WaitOptions): Promise<ClusterBroker> {
    return this.waitFor(() => {
      if (this.#broker.credentials.image().controllerId === this.nodeId) return this;
      throw new Error('this broker is not the active controller');
    }, options);
  }

  /** The port of the listener in `bootstrapServers`. */
  get port(): number {
    const [{ name } = { name: '' }] = this.#broker.advertisedListeners;
    return this.#broker.boundListeners.find((each) => each.name === name)!.port;
  }

  /** `http://host:port` of the first entry in `http.listeners`. Throws if HTTP is not enabled. */
  get httpUrl(): string {
    return this.#launched.httpUrl();
  }

  /** `http://host:port` for Confluent Schema Registry clients. Throws if the schema registry is not enabled. */
  get schemaRegistryUrl(): string {
    return this.#launched.schemaRegistryUrl();
  }

  /**
   * Resolves with the error if the broker's metadata disk fails. Every call then fails until a reset, which also
   * replaces this promise.
   */
  get failed(): Promise<BrokerFailedError> {
    return this.#launched.failed;
  }

  /** Startup time in milliseconds. */
  get readyMs(): number {
    return this.#broker.readyMs;
  }

  /**
   * Resets the broker to its state after `startBroker` on an empty directory (`Broker.reset`) and removes all faults.
   * Requests held by faults are dropped and their connections closed. Other clients stay connected. The clock returns to
   * real time. If the in-memory disk has failed, a new broker takes over the ports and all connections are closed.
   * Concurrent resets are serialized. After resetting, rejects if `faults.verify()` would have thrown.
   *
   * Connected consumers first give up their partitions, which takes until their next heartbeat. They then read their
   * topics, which are recreated empty, from offset 0.
   */
  reset(): Promise<void> {
    return this.#lifetime.reset(() => this.#parts.faults.expectations.verifyAfter(() => this.#reset()));
  }

  async #reset(): Promise<void> {
    this.forgetContent();
    this.#parts.faults.abandon();
    await this.#parts.clock.rewind();
    const failure = this.#launched.failure();
    if (failure !== undefined) {
      if (this.#parts.relaunch === null) throw failure;
      const addresses = addressesOf(this.#launched);
      // Ignore errors, because a broker whose disk has failed cannot stop cleanly, and its data is no longer needed.
      await this.#launched.stop().catch(() => {});
      this.forgetDiagnostics();
      this.#launched = await this.#parts.relaunch(addresses);
      return;
    }
    const { broker, client, http, initOptions } = this.#launched;
    await http?.reset();
    await this.#parts.consumers.reset(client, {
      wipe: () => this.#wipe(),
      seed: async () => {
        await this.#parts.init?.apply(broker, initOptions);
        this.forgetDiagnostics();
      },
    });
  }

  async #wipe(): Promise<void> {
    // Create the topics in the same event loop iteration as the reset, before another client can auto-create them with a
    // different partition count.
    const { broker, client, initOptions } = this.#launched;
    const [gone] = await Promise.all([
      broker.reset(),
      this.#parts.init?.createTopics(broker, initOptions),
      createMissingTopics(client, this.#parts.topics),
    ]);
    this.#parts.earlierTopics.add(gone);
  }

  /**
   * Waits for any reset in progress, stops the broker, and removes its temporary directory, if any. Idempotent. After
   * closing, the first call rejects if `faults.verify()` would have thrown.
   */
  close(): Promise<void> {
    return this.#parts.faults.expectations.verifyAfter(() =>
      this.#lifetime.close((resetDone) => this.#close(resetDone)),
    );
  }

  async #close(resetDone: Promise<void>): Promise<void> {
    this.forgetContent();
    this.#parts.faults.abandon();
    this.#parts.consumers.close();
    await resetDone;
    try {
      await this.#launched.stop();
    } finally {
      await this.#parts.cleanUp();
    }
  }
}
