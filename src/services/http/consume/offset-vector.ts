/**
 * A reader's position in a topic: the next offset of each partition, formatted as `0:42,1:7`. Used as the `offset`
 * parameter. The ID of a server-sent event also has the start of the topic ID, as in `0:42,1:7@b8kT0xQz`.
 */
import { KafkaError } from '../../../../protocol/errors.ts';

export type OffsetVector = ReadonlyMap<number, number>;

const ENTRY = /^(\d{1,10}):(\d{1,16})$/;

export function formatOffsets(offsets: OffsetVector): string {
  // This runs for every server-sent event, so it builds no arrays.
  let text = '';
  offsets.forEach((offset, partition) => {
    text += text === '' ? `${partition}:${offset}` : `,${partition}:${offset}`;
  });
  return text;
}

/** The end of each event ID. 48 bits tell topics apart, and every event carries them. */
export function topicSuffix(topicId: string): string {
  return `@${topicId.slice(0, 8)}`;
}

/** Returns the topic ID prefix in an event ID, if it has one. */
export function topicIdIn(text: string): string | undefined {
  return text.split('@')[1];
}

/** The inverse of `formatOffsets`. Throws INVALID_REQUEST for invalid input. */
export function parseOffsets(text: string): Map<number, number> {
  const offsets = new Map<number, number>();
  for (const entry of text.split('@')[0]!.split(',')) {
    const match = ENTRY.exec(entry);
    const partition = Number(match?.[1]);
    const offset = Number(match?.[2]);
    if (match === null || !Number.isSafeInteger(offset) || offsets.has(partition)) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `offset ${text.slice(0, 100)} is invalid; use earliest, latest, a number, or partition:offset,…`,
      );
    }
    offsets.set(partition, offset);
  }
  return offsets;
}
