/**
 * Copies bytes that outlive their request into memory of their own. `Buffer.from` takes memory from Node's pool: a few
 * bytes that are kept there keep 8 KiB alive, since Node 24 even 64 KiB.
 */
export function keptCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
