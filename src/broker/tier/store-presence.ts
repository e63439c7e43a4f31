import type { TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { hasSafeguard, offSwitch } from '../../common/config/safeguards.ts';
import { StoreError } from '../../common/storage/store.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { RemoteSegment } from './metadata/records.ts';
import type { MetadataTopic } from './metadata-topic.ts';
import type { SegmentStorage } from './objects/segment-storage.ts';

/** How many other partitions are sampled. More than one, because someone may have removed a topic's folder. */
const SAMPLED_PARTITIONS = 3;

interface PresencePorts {
  readonly config: () => BrokerConfig;
  readonly metadata: MetadataTopic;
  readonly storage: SegmentStorage;
}

/**
 * Recognizes the store by the segments that the metadata lists (ADR 0059). An empty mount point or a mistyped bucket
 * prefix accepts uploads just like the real store, but has none of those segments.
 */
export class StorePresence {
  /** The result of the last check that found segments to look for. */
  state: 'unknown' | 'present' | 'away' = 'unknown';
  readonly #ports: PresencePorts;

  constructor(ports: PresencePorts) {
    this.#ports = ports;
  }

  /** Rejects with a `StoreError` if finished uploads exist, and the store has none of a sample of them. */
  async check(partition: TopicIdPartition): Promise<void> {
    const { config, metadata } = this.#ports;
    if (!hasSafeguard(config(), 'missing-volumes')) return;
    if (await this.#hasAny(this.#endsOf(partition))) return;

    // Metadata is read on demand, so this broker may not know about the uploads of other partitions yet.
    if (this.#sample(partition).length === 0) await metadata.catchUpWithAll();

    for (let sample = this.#sample(partition); sample.length > 0; sample = this.#sample(partition)) {
      if (await this.#hasAny(sample)) return;

      // Retention may have deleted the sampled segments since their metadata was read.
      for (const segment of sample) await metadata.catchUp(segment);
      if (sample.some((segment) => metadata.find(segment)?.state !== 'copyFinished')) continue;

      this.state = 'away';
      throw new StoreError(
        'missing',
        `${config().samsaRemoteStorage} lacks the segments that were uploaded earlier, so local segments are kept. ` +
          `Mount its volume, or correct samsa.remote.storage. If they are lost for good, ${offSwitch('missing-volumes')}`,
      );
    }
    this.state = 'unknown';
  }

  async #hasAny(segments: readonly RemoteSegment[]): Promise<boolean> {
    for (const segment of segments) {
      if (!(await this.#ports.storage.has(segment))) continue;
      this.state = 'present';
      return true;
    }
    return false;
  }

  /** Segments of this partition, and of those with the most recent uploads. */
  #sample(partition: TopicIdPartition): RemoteSegment[] {
    const recent = this.#ports.metadata
      .loadedPartitions()
      .map((each) => this.#endsOf(each))
      .filter((ends) => ends.length > 0)
      .sort(([a], [b]) => b!.eventTimestampMs - a!.eventTimestampMs)
      .slice(0, SAMPLED_PARTITIONS);
    return [...new Set([...this.#endsOf(partition), ...recent.flat()])];
  }

  /** A partition's newest and oldest finished upload. */
  #endsOf(partition: TopicIdPartition): RemoteSegment[] {
    const all = this.#ports.metadata.segmentsOf(partition);
    const isFinished = ({ state }: RemoteSegment): boolean => state === 'copyFinished';
    return [...new Set([all.findLast(isFinished), all.find(isFinished)])].filter((each) => each !== undefined);
  }
}
