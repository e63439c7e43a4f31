import type { TopicIdPartition } from '../../../../protocol/topic-partition.ts';
import type { RemoteSegment, SegmentState, SegmentUpdate } from './records.ts';

/** The valid transitions from each state. A record may also repeat the current state, because writes are retried. */
const NEXT_STATES: Readonly<Record<SegmentState, readonly SegmentState[]>> = {
  copyStarted: ['copyFinished', 'deleteStarted'],
  copyFinished: ['deleteStarted'],
  deleteStarted: ['deleteFinished'],
  deleteFinished: [],
};

/** The remote segments of one partition, as recorded in `__remote_log_metadata`. */
export class RemoteSegments {
  readonly partition: TopicIdPartition;
  /** The time at which any broker first noticed that the partition's topic had been deleted. */
  markedForDeletionMs: number | undefined;
  readonly #byId = new Map<string, RemoteSegment>();

  constructor({ topic, topicId, partition }: TopicIdPartition) {
    this.partition = { topic, topicId, partition };
  }

  get(id: string): RemoteSegment | undefined {
    return this.#byId.get(id);
  }

  /**
   * Returns the segments that may still have objects in remote storage, whatever their state, sorted by start offset.
   */
  all(): RemoteSegment[] {
    return [...this.#byId.values()].sort((a, b) => a.startOffset - b.startOffset);
  }

  /** Adds a segment whose copy has started. Returns false, and changes nothing, if the segment is in a later state. */
  add(segment: RemoteSegment): boolean {
    const known = this.#byId.get(segment.id) ?? segment;
    if (segment.state !== 'copyStarted' || known.state !== 'copyStarted') return false;
    this.#byId.set(segment.id, segment);
    return true;
  }

  /**
   * Applies a state transition to a segment. Returns false, and changes nothing, if the segment is unknown or the
   * transition is invalid.
   */
  update({ id, state, brokerId, eventTimestampMs, customMetadata }: SegmentUpdate): boolean {
    const before = this.#byId.get(id);
    if (before === undefined || state === 'copyStarted') return false;
    if (state !== before.state && !NEXT_STATES[before.state].includes(state)) return false;
    if (state === 'deleteFinished') this.#byId.delete(id);
    else this.#byId.set(id, { ...before, state, brokerId, eventTimestampMs, customMetadata });
    return true;
  }
}
