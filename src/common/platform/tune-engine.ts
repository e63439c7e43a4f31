import { channel } from 'node:diagnostics_channel';
import { setTimeout } from './real-time.ts';

/** A process that ends sooner would lose more by tuning than it gains. */
const TUNE_AFTER_MS = 1000;
/** A broker defers full collections for this long after an HTTP request. */
const DEFER_FOR_MS = 5000;

/**
 * Starts a full collection when three quarters of the heap's room are used. By default, V8 runs several per second for
 * buffers that a minor collection would free. Deferring them saves CPU time where records are converted to and from
 * text, but raises the tail latency of the Kafka protocol.
 */
const DEFER_COLLECTIONS = '--incremental-marking-soft-trigger=75';
const COLLECT_EARLY = '--incremental-marking-soft-trigger=0';

/** A channel, because the command and the HTTP server are bundled separately, each with a copy of this module. */
const httpRequests = channel('samsa.http.request');

let isTuned = false;

/** Tunes V8 once the process has run for a while. The wait does not keep the process alive. */
export function tuneEngineLater(role: 'broker' | 'client'): void {
  setTimeout(() => void tuneEngine(role), TUNE_AFTER_MS).unref();
}

/**
 * Sets V8 flags that improve latency and memory use. Call it only after startup, because changing the flags makes
 * Node.js recompile its internal code, which takes 15 ms. Further calls change nothing.
 */
export async function tuneEngine(role: 'broker' | 'client'): Promise<void> {
  if (isTuned) return;
  isTuned = true;
  const { setFlagsFromString } = await import('node:v8');
  // Disable pretenuring. With it, long-waiting requests cause V8 to allocate the objects of later requests in the old
  // generation, where they keep entire requests alive. The resulting full garbage collections increase a work queue's
  // p99 latency several times over.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // Limit heap growth to twice the size of the live data. By default, V8 lets the heap grow to four times that size
  // before collecting garbage, so memory use would far exceed the configured limits.
  setFlagsFromString('--heap-growing-percent=100');
  if (role === 'client') setFlagsFromString(DEFER_COLLECTIONS);
  else deferCollectionsForHttp(setFlagsFromString);
}

/** Tells a tuned broker that it is serving HTTP. In an application that embeds a broker, it does nothing. */
export function noteHttpRequest(): void {
  httpRequests.publish(undefined);
}

function deferCollectionsForHttp(setFlag: (flag: string) => void): void {
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    timer = undefined;
    setFlag(COLLECT_EARLY);
  };
  httpRequests.subscribe(() => {
    if (timer === undefined) setFlag(DEFER_COLLECTIONS);
    timer = timer?.refresh() ?? setTimeout(stop, DEFER_FOR_MS).unref();
  });
}
