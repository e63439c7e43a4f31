/**
 * Node's `queueMicrotask`, captured at module load. Fake timers in tests replace the global, but a broker in the same
 * process must keep running. Microtask order is deterministic, so simulations use the real queue.
 */
export const { queueMicrotask } = globalThis;

const { nextTick } = process;

/** Calls `callback` once the microtask queue has drained, before any timer or I/O. */
export function afterMicrotasks(callback: () => void): void {
  queueMicrotask(() => nextTick(callback));
}
