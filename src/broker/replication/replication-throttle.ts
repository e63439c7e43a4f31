import type { Windows } from '../../common/collections/sampled-rate.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Partition } from './partition.ts';

export interface ReplicationThrottleOptions extends Windows {
  readonly clock: Clock;
  readonly localBrokerId: number;
  readonly role: 'leader' | 'follower';
  /** `leader.replication.throttled.rate` or `follower.replication.throttled.rate`, which may change at any time. */
  readonly bytesPerSecond: () => number;
}

interface Window {
  readonly startMs: number;
  bytes: number;
}

/**
 * Throttles replication to out-of-sync replicas, so that a reassignment leaves bandwidth for clients. There is one
 * instance for the leader side and one for the follower side. Corresponds to Kafka's `ReplicationQuotaManager`.
 */
export class ReplicationThrottle {
  readonly #options: ReplicationThrottleOptions;
  #windows: Window[] = [];

  constructor(options: ReplicationThrottleOptions) {
    this.#options = options;
  }

  /**
   * Whether this broker's replica of the partition is throttled, meaning that it is listed in
   * `leader.replication.throttled.replicas` or `follower.replication.throttled.replicas`.
   */
  concerns({ log, topicPartition }: Pick<Partition, 'log' | 'topicPartition'>): boolean {
    const { role, localBrokerId } = this.#options;
    const replicas = log.config.throttledReplicas[role];
    if (replicas.length === 0) return false;
    return replicas.includes('*') || replicas.includes(`${topicPartition.partition}:${localBrokerId}`);
  }

  /** Records bytes transferred for a throttled replica. */
  record(bytes: number): void {
    const { clock, windowMs } = this.#options;
    const nowMs = clock.monotonic();
    const last = this.#windows.at(-1);
    if (last !== undefined && nowMs - last.startMs < windowMs) last.bytes += bytes;
    else this.#windows.push({ startMs: nowMs, bytes });
  }

  get isExceeded(): boolean {
    return this.bytesPerSecond > this.#options.bytesPerSecond();
  }

  /** The average transfer rate of the throttled replicas over the recent sample windows. */
  get bytesPerSecond(): number {
    const { clock, windowMs, windows } = this.#options;
    const nowMs = clock.monotonic();
    this.#windows = this.#windows.filter(({ startMs }) => nowMs - startMs < windows * windowMs);
    const [first] = this.#windows;
    if (first === undefined) return 0;
    const bytes = this.#windows.reduce((sum, window) => sum + window.bytes, 0);
    return (bytes * 1000) / Math.max(nowMs - first.startMs, windowMs);
  }
}
