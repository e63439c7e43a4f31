import type { MessagePort } from 'node:worker_threads';

/** `ArrayBuffer.prototype.transfer`, which Node 20 lacks. */
type Detachable = ArrayBuffer & { transfer?: (newLength: number) => ArrayBuffer };

/** Smaller buffers are left to the garbage collector. */
const MIN_BYTES = 128 * 1024;

/** One port serves all calls, because a port's own memory is released only when the thread's event loop runs. */
let closedPort: MessagePort | undefined;

/**
 * Frees a large buffer's memory now, because dead ones add up before the next full garbage collection. All views
 * of it become empty. It must have been allocated by Node, not by an addon.
 */
export function freeMemory({ buffer }: Pick<Buffer, 'buffer'>): void {
  // An application may have enlarged the pool that Node's small buffers share.
  if (buffer.byteLength < Math.max(MIN_BYTES, 2 * Buffer.poolSize)) return;

  const memory = buffer as Detachable;
  if (memory.transfer !== undefined) {
    memory.transfer(0);
    return;
  }

  // Memory that is sent to a closed port is freed too.
  if (closedPort === undefined) {
    closedPort = new (process.getBuiltinModule('node:worker_threads').MessageChannel)().port1;
    closedPort.close();
  }
  closedPort.postMessage(null, [memory]);
}
