/** Object sizes in V8 without pointer compression, rounded up. */
const STRING_BYTES = 24;
const OBJECT_BYTES = 48;
const FIELD_BYTES = 12;
const BUFFER_BYTES = 200;
const COLLECTION_BYTES = 200;
/**
 * The overhead of a map or set entry. The same amount is counted for each array element, because the lists in requests
 * and records usually end up indexed in a map or set.
 */
const ENTRY_BYTES = 64;

/**
 * Estimates how much heap memory a plain data value retains, which can be 20 times its encoded size. The value must
 * have no cycles. Functions are not counted.
 */
export function heapBytes(value: unknown): number {
  if (typeof value === 'string') return STRING_BYTES + 2 * value.length;
  if (typeof value !== 'object' || value === null) return 0;
  if (value instanceof Uint8Array) return BUFFER_BYTES + value.length;
  let bytes = Array.isArray(value) ? OBJECT_BYTES : COLLECTION_BYTES;
  if (Array.isArray(value) || value instanceof Set) {
    for (const element of value) bytes += ENTRY_BYTES + heapBytes(element);
  } else if (value instanceof Map) {
    for (const [key, element] of value) bytes += ENTRY_BYTES + heapBytes(key) + heapBytes(element);
  } else {
    bytes = OBJECT_BYTES;
    for (const field of Object.values(value)) bytes += FIELD_BYTES + heapBytes(field);
  }
  return bytes;
}
