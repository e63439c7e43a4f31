/**
 * Placeholders for offsets in messages that are encoded once and then patched. Each has a unique value, so it can be
 * found in the encoded bytes.
 */
const FIRST_MARK = 0x1acdef12340000;

/** The placeholder for the offset at index `place`. */
export const offsetMark = (place: number): number => FIRST_MARK + place;

/** The position in `bytes` of the placeholder with index `place`. */
export function positionOfMark(bytes: Buffer, place: number): number {
  const mark = Buffer.alloc(8);
  mark.writeBigInt64BE(BigInt(offsetMark(place)));
  return bytes.indexOf(mark);
}
