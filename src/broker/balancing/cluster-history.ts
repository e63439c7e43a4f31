import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { isReassigning } from '../metadata/control/reassignment.ts';
import type { MetadataDelta, MetadataImage } from '../metadata/image/image.ts';
import { batchIn } from './stored-batch.ts';

/**
 * Tracks when brokers and partitions last changed. Every broker keeps this history, so that any of them can take over
 * automatic balancing at any time.
 */
export class ClusterHistory {
  /**
   * The number of events so far that invalidate a balancing plan: changes to brokers, and reassignments that the
   * balancer did not start.
   */
  disturbances = 0;
  readonly #clock: Clock;
  #disturbedMs: number;
  readonly #downSinceMs = new Map<number, number>();
  /** When each partition was last reassigned, keyed by `topic-partition`. */
  readonly #movedMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#disturbedMs = clock.monotonic();
  }

  /** The time since the last event that was counted in `disturbances`. */
  get stableMs(): number {
    return this.#clock.monotonic() - this.#disturbedMs;
  }

  /**
   * How long each broker has been down. A broker is down if it is fenced, or unregistered but still assigned replicas.
   */
  downMs(): Map<number, number> {
    return new Map([...this.#downSinceMs].map(([id, sinceMs]) => [id, this.#clock.monotonic() - sinceMs]));
  }

  /**
   * Returns the names of the partitions that were reassigned within the last `restMs` milliseconds, and discards older
   * entries.
   */
  resting(restMs: number): Set<string> {
    for (const [name, movedMs] of this.#movedMs) {
      if (this.#clock.monotonic() - movedMs >= restMs) this.#movedMs.delete(name);
    }
    return new Set(this.#movedMs.keys());
  }

  disturb(): void {
    this.disturbances++;
    this.#disturbedMs = this.#clock.monotonic();
  }

  follow(image: MetadataImage, delta: MetadataDelta): void {
    if (delta.brokers.size > 0) this.disturb();
    const hasUnregistered = [...this.#downSinceMs.keys()].some((id) => !image.brokers.has(id));
    if (delta.brokers.size > 0 || (hasUnregistered && delta.topics.size > 0)) this.#followBrokers(image);
    if (delta.topics.size === 0) return;
    // Check the previous image too, because a single metadata update can both complete a batch's reassignments and
    // remove the stored batch.
    const own = new Set([image, delta.from].flatMap((each) => batchIn(each)?.moves.map(partitionName) ?? []));
    for (const { after: topic, partitions } of delta.topics.values()) {
      for (const [partition, { before, after }] of partitions) {
        if (topic === null || before === null || after === null) continue;
        const isSame = before.replicas.join() === after.replicas.join();
        if (isSame && isReassigning(before) === isReassigning(after)) continue;
        const name = partitionName({ topic: topic.name, partition });
        if (!own.has(name)) this.disturb();
        // A partition is not moved again for a while after a reassignment completes or its replicas are reordered.
        // Adding replicas does not start this cooldown period.
        if (!isSame && after.replicas.length <= before.replicas.length) {
          this.#movedMs.set(name, this.#clock.monotonic());
        }
      }
    }
  }

  #followBrokers({ brokers, topicsByName }: MetadataImage): void {
    const known = new Set(brokers.keys());
    for (const { partitions } of topicsByName.values()) {
      for (const { replicas } of partitions.values()) for (const id of replicas) known.add(id);
    }
    const down = [...known].filter((id) => brokers.get(id)?.fenced !== false);
    for (const id of this.#downSinceMs.keys()) if (!down.includes(id)) this.#downSinceMs.delete(id);
    for (const id of down) if (!this.#downSinceMs.has(id)) this.#downSinceMs.set(id, this.#clock.monotonic());
  }
}
