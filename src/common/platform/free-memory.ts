/** Smaller buffers are left to the garbage collector. */
const MIN_BYTES = 128 * 1024;

/**
 * Frees a large buffer's memory now, because dead ones add up before the next full garbage collection. All views
 * of it become empty. It must have been allocated by Node, not by an addon.
 */
export function freeMemory({ buffer }: Pick<Buffer, 'buffer'>): void {
  // An application may have enlarged the pool that Node's small buffers share.
  if (buffer.byteLength < Math.max(MIN_BYTES, 2 * Buffer.poolSize)) return;
  if ('transfer' in buffer) buffer.transfer(0);
}
