import { LRUCache } from 'lru-cache';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { NextRecord, Position } from './next-records.ts';

/** Several times the number of searches in one measurement, so that the positions of stopped groups are kept. */
const MAX_POSITIONS = 10_000;

/** Only markers and aborted records lie between a position and `offset`. */
export interface SeenRecord {
  readonly offset: number;
  /** Whether there is a record for consumers at `offset`. */
  readonly isRecord: boolean;
}

/** Remembers what followed the groups' positions, because once it is deleted, records and markers look the same. */
export class SeenRecords {
  readonly #image: () => MetadataImage;
  readonly #seen = new LRUCache<string, SeenRecord>({ maxSize: MAX_POSITIONS, sizeCalculation: () => 1 });

  constructor(image: () => MetadataImage) {
    this.#image = image;
  }

  after(position: Position): SeenRecord | undefined {
    return this.#seen.get(this.#keyOf(position));
  }

  /** Takes the result of a search, and returns the first offset from `position` that may be a record, or have been one. */
  update(position: Position, next: NextRecord): number {
    if (next.logStartOffset > position.offset) {
      const offset = this.after(position)?.offset ?? position.offset;
      return offset >= next.logStartOffset ? next.retainedOffset : offset;
    }

    const isRecord = !Number.isNaN(next.timestamp);
    if (isRecord || next.offset > position.offset) {
      this.#seen.set(this.#keyOf(position), { offset: next.offset, isRecord });
    }
    return next.offset;
  }

  #keyOf({ topic, partition, offset }: Position): string {
    return `${this.#image().topicsByName.get(topic)?.id} ${partition} ${offset}`;
  }
}
