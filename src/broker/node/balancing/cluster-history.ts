/** When brokers and partitions have last changed. Each broker keeps this, so that it can take over the balancing at any time. */
import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { RATES } from '../../../admin/reassignment-throttles.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { isReassigning } from '../../metadata/control/reassignment.ts';
import type { MetadataDelta, MetadataImage } from '../../metadata/image/image.ts';
import { batchIn } from './stored-batch.ts';

export class ClusterHistory {
  /** Counts what makes a plan outdated: changes of brokers, and moves of others. */
  disturbances = 0;
  readonly #clock: Clock;
  #disturbedMs: number;
  readonly #downSinceMs = new Map<number, number>();
  /** By `topic-partition`. */
  readonly #movedMs = new Map<string, number>();
  /** The rates of batches that a broker still has, in bytes per second. */
  readonly #leftRates = new Set<number>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#disturbedMs = clock.monotonic();
  }

  /** The time since the last disturbance. */
  get calmMs(): number {
    return this.#clock.monotonic() - this.#disturbedMs;
  }

  /** The brokers that are fenced, or have replicas without being registered, with the time for which they have been. */
  downMs(): Map<number, number> {
    return new Map([...this.#downSinceMs].map(([id, sinceMs]) => [id, this.#clock.monotonic() - sinceMs]));
  }

  /** The names of the partitions that have moved within `restMs`. It forgets the others. */
  resting(restMs: number): Set<string> {
    for (const [name, movedMs] of this.#movedMs)
      if (this.#clock.monotonic() - movedMs >= restMs) this.#movedMs.delete(name);
    return new Set(this.#movedMs.keys());
  }

  /** Between two batches: the rates that a live broker has kept, because it was down at the end of a batch, or others had moves. */
  leftRates(image: MetadataImage): number[] {
    return [...this.#leftRates].filter((rate) => brokersWith(image, rate).some(({ fenced }) => !fenced));
  }

  disturb(): void {
    this.disturbances++;
    this.#disturbedMs = this.#clock.monotonic();
  }

  follow(image: MetadataImage, delta: MetadataDelta): void {
    const batch = batchIn(delta.from);
    if (batch !== undefined) this.#leftRates.add(batch.bytesPerSecond);
    for (const rate of this.#leftRates) if (brokersWith(image, rate).length === 0) this.#leftRates.delete(rate);
    if (delta.brokers.size > 0) this.disturb();
    const hasUnregistered = [...this.#downSinceMs.keys()].some((id) => !image.brokers.has(id));
    if (delta.brokers.size > 0 || (hasUnregistered && delta.topics.size > 0)) this.#followBrokers(image);
    if (delta.topics.size === 0) return;
    // One delta can have both the end of a batch and its removal.
    const own = new Set([image, delta.from].flatMap((each) => batchIn(each)?.moves.map(partitionName) ?? []));
    for (const { after: topic, partitions } of delta.topics.values()) {
      for (const [partition, { before, after }] of partitions) {
        if (topic === null || before === null || after === null) continue;
        const isSame = before.replicas.join() === after.replicas.join();
        if (isSame && isReassigning(before) === isReassigning(after)) continue;
        const name = partitionName({ topic: topic.name, partition });
        if (!own.has(name)) this.disturb();
        // A move has ended, or has only changed the order. A partition that gets more replicas needs no rest.
        if (!isSame && after.replicas.length <= before.replicas.length)
          this.#movedMs.set(name, this.#clock.monotonic());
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

function brokersWith(image: MetadataImage, rate: number) {
  return [...image.brokers.values()].filter(({ id }) =>
    RATES.some((name) => image.configs(ConfigResourceType.BROKER, `${id}`).get(name) === `${rate}`),
  );
}
