import { heapLimitBytes } from './heap-limit.ts';
import { setTimeout } from './real-time.ts';
import { saveCompiledCode } from './save-code.ts';

/** A process that ends sooner would lose more by tuning than it gains. */
const TUNE_AFTER_MS = 1000;

/**
 * By default, V8 counts buffers against the limit of the old generation, and so runs several full collections per
 * second for buffers that a minor collection would free. The soft trigger saves the most CPU time, but V8 then reaches
 * the limit without marking incrementally, and pauses several times as long. That would raise a broker's p99 latency.
 */
const FOR_BUFFERS = {
  broker: '--external-memory-accounted-in-global-limit',
  client: '--incremental-marking-soft-trigger=75',
} as const;

/**
 * V8's global limit is twice the heap limit. With a smaller heap than this, a broker's buffer pools alone can reach it,
 * and V8 then collects all the time.
 */
const MIN_BROKER_HEAP_BYTES = 512 * 1024 ** 2;

type Role = keyof typeof FOR_BUFFERS;

/** Tunes V8 if the process goes on for a while. Call it when `tuneEngine` may be called. It keeps no process alive. */
export function tuneEngineLater(role: Role): void {
  setTimeout(() => tuneEngine(role), TUNE_AFTER_MS).unref();
}

/**
 * Sets V8 flags that improve latency and memory use, and avoid a crash. Call it only once the code for startup is loaded:
 * V8 rejects cached code that was compiled with other flags, both Node's own and Samsa's (ADR 0242).
 */
export function tuneEngine(role: Role): void {
  saveCompiledCode();
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  // Disable pretenuring. With it, long-waiting requests cause V8 to allocate the objects of later requests in the old
  // generation, where they keep entire requests alive. The resulting full garbage collections increase a work queue's
  // p99 latency several times over.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // Limit heap growth to twice the size of the live data. By default, V8 lets the heap grow to four times that size
  // before collecting garbage, so memory use would far exceed the configured limits.
  setFlagsFromString('--heap-growing-percent=100');
  if (role === 'client' || heapLimitBytes() >= MIN_BROKER_HEAP_BYTES) setFlagsFromString(FOR_BUFFERS[role]);
  // Node 24 and 26 abort if a garbage collection inside a fast API call deoptimizes the caller (nodejs/node#66870).
  // `copyBytes` and `copyString` avoid that without a flag, but not in libraries, or for other methods of Buffer.
  setFlagsFromString('--no-turbo-fast-api-calls');
}
