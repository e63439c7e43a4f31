/**
 * A broker's tiered storage (KIP-405, ADR 0058): attaches a `RemotePart` to each tiered replica. Kafka's
 * `RemoteLogManager`.
 */

import { setMaxListeners } from 'node:events';
import type { TierReport } from '../../../protocol/broker-reports.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { Random } from '../../common/platform/random.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { FetchMemory } from '../replication/fetch-memory.ts';
import type { ParkedRequests } from '../replication/parked-requests.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { deleteLeftovers, type LeftoversPorts } from './leftovers.ts';
import { MetadataTopic, type MetadataTopicPorts } from './metadata-topic.ts';
import { openSegmentStorage } from './objects/open-storage.ts';
import type { SegmentStorage } from './objects/segment-storage.ts';
import { TieredPartition } from './partitions/tiered-partition.ts';
import type { TierPorts } from './ports.ts';
import { RemoteReads } from './remote-reads.ts';
import { tierReport } from './report.ts';
import { Rounds } from './rounds.ts';
import { SegmentDeletion } from './segment-deletion.ts';
import type { Store } from './stores/store.ts';
import { paced } from './waiting.ts';

export interface TierOptions extends MetadataTopicPorts, Pick<LeftoversPorts, 'catchUpWithController'> {
  /** The effective configuration. */
  readonly config: () => BrokerConfig;
  readonly fs: FileSystem;
  readonly random: Random;
  readonly replicas: Pick<ReplicaManager, 'all' | 'onPartitionChange'>;
  readonly parked: Pick<ParkedRequests, 'checkAndComplete'>;
  readonly fetchMemory: FetchMemory;
  readonly buffers: BufferPool;
  /** Overrides the store configured by `samsa.remote.storage`, for simulations. */
  readonly store?: Store | undefined;
}

/** Failures shorter than this are not reported as problems. */
const PROBLEM_AFTER_MS = 60_000;

export class Tier {
  readonly #options: TierOptions;
  readonly #ports: TierPorts;
  readonly #closing: AbortController;
  readonly #partitions = new Map<Partition, TieredPartition>();
  readonly #leftovers: Rounds;
  #hasStarted = false;

  /** Does not contact the store. Rejects with a `StoreError` for invalid settings. */
  static async open(options: TierOptions): Promise<Tier> {
    const { config, fs, clock, logger, buffers, store } = options;
    const closing = new AbortController();
    setMaxListeners(0, closing.signal);
    const paceDownload = paced(clock, () => config().remoteLogManagerFetchMaxBytesPerSecond);
    const pace = (bytes: number): Promise<void> => paceDownload(bytes, closing.signal);
    return new Tier(options, await openSegmentStorage(config(), { fs, clock, logger, buffers, store, pace }), closing);
  }

  private constructor(options: TierOptions, storage: SegmentStorage, closing: AbortController) {
    const { nodeId, clock, random, logger, config, replicas } = options;
    this.#options = options;
    this.#closing = closing;
    const metadata = new MetadataTopic(options);
    const warnings = new RepeatedWarnings(clock);
    const slots = new Semaphore(() => config().remoteLogManagerExpirationThreadPoolSize);
    this.#ports = {
      nodeId,
      clock,
      random,
      logger,
      config,
      storage,
      metadata,
      reads: new RemoteReads(options),
      deletion: new SegmentDeletion({ clock, metadata, storage, slots }),
      uploads: new Semaphore(() => config().remoteLogManagerCopierThreadPoolSize),
      paceUpload: paced(clock, () => config().remoteLogManagerCopyMaxBytesPerSecond),
      warn: (kind, details, message) => {
        if (!closing.signal.aborted) warnings.warn(kind, (leftOut) => logger.warn({ ...details, leftOut }, message));
      },
    };
    this.#leftovers = new Rounds(this.#ports, () =>
      deleteLeftovers({ ...options, ...this.#ports }, closing.signal).catch((err) => {
        this.#ports.warn('leftovers', { err }, 'deleting the remote segments of a deleted topic failed; retrying');
        throw err;
      }),
    );
    replicas.onPartitionChange((partition) => this.#partitions.get(partition)?.changed());
  }

  /** The tiered replicas on this broker. */
  get partitions(): Iterable<TieredPartition> {
    return this.#partitions.values();
  }

  get runningReads(): number {
    return this.#ports.reads.running;
  }

  get cacheStats(): SegmentStorage['stats'] {
    return this.#ports.storage.stats;
  }

  /** Call this once the broker is unfenced. Its metadata image then includes every leader it knew of before. */
  start(): void {
    this.#hasStarted = true;
    this.update();
    this.#leftovers.wake();
  }

  /** Call this when replicas or topic configs have changed. */
  update(): void {
    if (!this.#hasStarted || this.#closing.signal.aborted) return;
    const { replicas, parked } = this.#options;
    const tiered = new Set([...replicas.all()].filter(({ log }) => log.config.tiering !== null));
    for (const [partition, each] of this.#partitions) {
      if (tiered.has(partition)) continue;
      each.close();
      this.#partitions.delete(partition);
    }
    for (const partition of tiered) {
      const each =
        this.#partitions.get(partition) ??
        new TieredPartition(partition, this.#ports, () => parked.checkAndComplete(partition.name));
      this.#partitions.set(partition, each);
      each.changed();
    }
  }

  /** The partitions whose background work has been failing for a while. */
  failing(): TieredPartition[] {
    const sinceMs = this.#ports.clock.monotonic() - PROBLEM_AFTER_MS;
    return [...this.partitions].filter(({ failure }) => failure !== undefined && failure.sinceMs <= sinceMs);
  }

  report(): TierReport {
    return tierReport(this.partitions, this.failing(), this.#ports.clock.monotonic());
  }

  /** Aborts all work without waiting for it. The next leader resumes from the recorded segment states. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#leftovers.stop();
    for (const each of this.partitions) each.close();
    this.#partitions.clear();
    this.#ports.reads.close();
    await this.#ports.storage.close();
  }
}
