import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Semaphore } from '../../common/async/semaphore.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { RemoteSegment } from './metadata/records.ts';
import type { MetadataTopic } from './metadata-topic.ts';
import type { SegmentStorage } from './objects/segment-storage.ts';

/**
 * The delay before an unfinished upload's objects are deleted a second time. A former leader may still be uploading
 * them during the first deletion, so the segment's metadata is removed only after the second.
 */
const LATE_UPLOAD_MS = 5 * 60 * 1000;

interface DeletionPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metadata: MetadataTopic;
  readonly storage: SegmentStorage;
  readonly slots: Semaphore;
}

/** Deletes segments from remote storage, in steps that any broker can resume after a crash. */
export class SegmentDeletion {
  readonly #ports: DeletionPorts;
  /** Segments in the `deleteStarted` state whose objects this broker has already deleted once. */
  readonly #waiting = new WeakSet<RemoteSegment>();

  constructor(ports: DeletionPorts) {
    this.#ports = ports;
  }

  /** Whether the segment is waiting for the second deletion of its objects. */
  isWaiting(segment: RemoteSegment): boolean {
    return this.#waiting.has(segment) && !this.#isSettled(segment);
  }

  /**
   * Performs the next step of the deletion. If the segment remains in the `deleteStarted` state, call this again later.
   */
  delete(segment: RemoteSegment, signal: AbortSignal): Promise<void> {
    const { metadata, storage, slots, logger } = this.#ports;
    return slots.run(
      '',
      async () => {
        if (segment.state !== 'deleteStarted') await metadata.record(segment, 'deleteStarted');
        const started = metadata.find(segment);
        if (started?.state !== 'deleteStarted') return;
        const isLast = segment.state === 'copyFinished' || this.#isSettled(started);
        await storage.delete(started, signal);
        const { topicId, startOffset, endOffset, state } = segment;
        const fields = { partition: partitionName(segment), topicId, startOffset, endOffset, state };
        logger.info(fields, 'deleted a remote segment');
        if (isLast) await metadata.record(started, 'deleteFinished');
        else this.#waiting.add(started);
      },
      { signal },
    );
  }

  #isSettled({ eventTimestampMs }: RemoteSegment): boolean {
    return this.#ports.clock.now() - eventTimestampMs >= LATE_UPLOAD_MS;
  }
}
