/** Deletes segments from the store, in steps that any broker can continue after a crash. */

import type { Semaphore } from '../../common/async/semaphore.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { RemoteSegment } from './metadata/records.ts';
import type { MetadataTopic } from './metadata-topic.ts';
import type { SegmentStorage } from './objects/segment-storage.ts';

/**
 * A former leader may still be uploading an unfinished copy, or its last request may be on its way. So the objects are
 * deleted again after this time, and only then is the segment forgotten.
 */
const LATE_UPLOAD_MS = 5 * 60 * 1000;

interface DeletionPorts {
  readonly clock: Clock;
  readonly metadata: MetadataTopic;
  readonly storage: SegmentStorage;
  readonly slots: Semaphore;
}

export class SegmentDeletion {
  readonly #ports: DeletionPorts;
  /** Segments in the state `deleteStarted` that this broker has deleted once. */
  readonly #waiting = new WeakSet<RemoteSegment>();

  constructor(ports: DeletionPorts) {
    this.#ports = ports;
  }

  /** Whether `delete` has nothing to do for now. */
  isWaiting(segment: RemoteSegment): boolean {
    return this.#waiting.has(segment) && !this.#isSettled(segment);
  }

  /** Takes the next steps. The segment may stay in the state `deleteStarted`, so call it again later. */
  delete(segment: RemoteSegment, signal: AbortSignal): Promise<void> {
    const { metadata, storage, slots } = this.#ports;
    return slots.run(signal, async () => {
      if (segment.state !== 'deleteStarted') await metadata.record(segment, 'deleteStarted');
      const started = metadata.find(segment);
      if (started?.state !== 'deleteStarted') return;
      const isLast = segment.state === 'copyFinished' || this.#isSettled(started);
      await storage.delete(started, signal);
      if (isLast) await metadata.record(started, 'deleteFinished');
      else this.#waiting.add(started);
    });
  }

  #isSettled({ eventTimestampMs }: RemoteSegment): boolean {
    return this.#ports.clock.now() - eventTimestampMs >= LATE_UPLOAD_MS;
  }
}
