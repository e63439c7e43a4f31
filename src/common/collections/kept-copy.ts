/**
 * Copies bytes that outlive their request into a dedicated buffer. `Buffer.from` allocates from Node's pool, where a
 * few retained bytes pin 8 KiB (64 KiB since Node 24).
 */
export function keptCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
