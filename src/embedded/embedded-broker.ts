import type { LocalClient } from '../client/local/local-client.ts';
import type { ClusterBroker } from './cluster/cluster-node.ts';
import { EmbeddedTarget } from './embedded-target.ts';
import { addressesOf, type BrokerFailedError, type LaunchedBroker } from './launch.ts';
import type { SharedParts } from './shared-parts.ts';
import type { Settings } from './start-options.ts';

interface Storage {
  /** Starts a new, empty broker with the same addresses. This field is null if the broker keeps its data on disk. */
  readonly relaunch: ((addresses: Settings) => Promise<LaunchedBroker>) | null;
  /** Called after the broker has stopped. */
  readonly cleanUp: () => Promise<void>;
}

/**
 * An in-process broker with a built-in client. Created by `startBroker`, and stopped with `close` or `await using`.
 * @example
 * await broker.produce('orders', { value: 'tea' });
 * const [order] = await broker.records('orders');
 */
export class EmbeddedBroker extends EmbeddedTarget {
  /** A list that contains only this broker, so that test helpers can treat a single broker like a cluster. */
  readonly brokers: readonly ClusterBroker[] = [this];
  readonly #storage: Storage;
  #launched: LaunchedBroker;

  /** @internal */
  constructor(parts: SharedParts, launched: LaunchedBroker, storage: Storage) {
    // Include the node ID in the transactional ID, since other brokers in the cluster may also be embedded.
    super('broker', parts, launched, `samsa-embedded-${launched.broker.settings.text('node.id')}`);
    this.#launched = launched;
    this.#storage = storage;
  }

  /** The same as `bootstrapServers`. */
  get address(): string {
    return this.#launched.address;
  }

  /** The broker's `node.id`. */
  get nodeId(): number {
    return Number(this.#launched.broker.settings.text('node.id'));
  }

  /** False after the broker has failed or was closed. */
  get isRunning(): boolean {
    return this.isOpen && this.#launched.failure() === undefined;
  }

  /** The port of the listener in `bootstrapServers`. */
  get port(): number {
    const { advertisedListeners, boundListeners } = this.#launched.broker;
    return boundListeners.find(({ name }) => name === advertisedListeners[0]?.name)!.port;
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
    return this.#launched.broker.readyMs;
  }

  /** @internal */
  protected get link(): LocalClient {
    return this.#launched.client;
  }

  /** @internal */
  protected openClient(clientId: string): LocalClient {
    return this.#launched.broker.localClient({ clientId, maxRecordBytes: Number.POSITIVE_INFINITY });
  }

  /** @internal */
  protected running(): LaunchedBroker[] {
    return [this.#launched];
  }

  /** @internal */
  protected async recover(): Promise<void> {
    const failure = this.#launched.failure();
    if (failure === undefined) return;
    if (this.#storage.relaunch === null) throw failure;
    const addresses = addressesOf(this.#launched);
    // Ignore errors, because a broker whose disk has failed cannot stop cleanly, and its data is no longer needed.
    await this.#launched.stop().catch(() => {});
    this.#launched = await this.#storage.relaunch(addresses);
  }

  /** @internal */
  protected async shutDown(resetDone: Promise<void>): Promise<void> {
    await resetDone;
    await this.#launched.stop().finally(this.#storage.cleanUp);
  }
}
