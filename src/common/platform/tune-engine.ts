import { setTimeout } from './real-time.ts';

/** A process that ends sooner would lose more by tuning than it gains. */
const TUNE_AFTER_MS = 1000;

/** Tunes V8 if the process goes on for a while. Call it when `tuneEngine` may be called. It keeps no process alive. */
export function tuneEngineLater(): void {
  setTimeout(tuneEngine, TUNE_AFTER_MS).unref();
}

/**
 * Sets V8 flags that improve latency and memory use. Call it only once the code for startup is loaded: V8 rejects
 * cached code that was compiled with other flags, both Node's own and the compile cache (ADR 0242).
 */
export function tuneEngine(): void {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  // Disable pretenuring. With it, long-waiting requests cause V8 to allocate the objects of later requests in the old
  // generation, where they keep entire requests alive. The resulting full garbage collections increase a work queue's
  // p99 latency several times over.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // Limit heap growth to twice the size of the live data. By default, V8 lets the heap grow to four times that size
  // before collecting garbage, so memory use would far exceed the configured limits.
  setFlagsFromString('--heap-growing-percent=100');
  // Start a full collection when three quarters of the heap's room are used. By default, V8 runs several per second for
  // buffers that a minor collection would free, which takes a third of the CPU time of producing over HTTP.
  setFlagsFromString('--incremental-marking-soft-trigger=75');
}
