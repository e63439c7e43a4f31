/**
 * Node's `queueMicrotask`, saved when this module loads. Fake timers of tests replace the global one, but a broker in
 * the same process must continue. Microtasks run in the order of their creation, so simulations use the real ones.
 */
export const { queueMicrotask } = globalThis;

const { nextTick } = process;

/** Calls `callback` once the microtask queue has drained, before any timer or I/O. */
export function afterMicrotasks(callback: () => void): void {
  queueMicrotask(() => nextTick(callback));
}
