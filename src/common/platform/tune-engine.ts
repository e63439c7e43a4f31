import { setTimeout } from './real-time.ts';

/** A process that ends sooner would lose more by tuning than it gains. */
const TUNE_AFTER_MS = 1000;

/** Tunes V8 once the process has run for a while. The wait does not keep the process alive. */
export function tuneEngineLater(): void {
  setTimeout(() => void tuneEngine(), TUNE_AFTER_MS).unref();
}

/**
 * Sets V8 flags that improve latency and memory use. Call it only after startup, because changing the flags makes
 * Node.js recompile its internal code, which takes 15 ms. Further calls change nothing.
 */
export async function tuneEngine(): Promise<void> {
  const { setFlagsFromString } = await import('node:v8');
  // Disable pretenuring. With it, long-waiting requests cause V8 to allocate the objects of later requests in the old
  // generation, where they keep entire requests alive. The resulting full garbage collections increase a work queue's
  // p99 latency several times over.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // Limit heap growth to twice the size of the live data. By default, V8 lets the heap grow to four times that size
  // before collecting garbage, so memory use would far exceed the configured limits.
  setFlagsFromString('--heap-growing-percent=100');
  // Start a full collection when three quarters of that room are used. By default, V8 also counts young buffers against
  // it, and so runs several full collections per second for request bodies that a minor collection would free.
  setFlagsFromString('--incremental-marking-soft-trigger=75');
}
