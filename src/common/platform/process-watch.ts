/** Process statistics from Node and the operating system. */

import { readdirSync, readFileSync } from 'node:fs';
import {
  constants,
  monitorEventLoopDelay,
  type PerformanceEntry,
  PerformanceObserver,
  performance,
} from 'node:perf_hooks';
import { orUndefined } from './failure.ts';
import { descriptorLimit } from './files/descriptors.ts';
import { monotonic, nextIteration, now } from './real-time.ts';

/** The interval at which the event loop's delay is sampled. */
const RESOLUTION_MS = 10;

/** Bucket upper bounds for the GC duration histogram. */
export const GC_BUCKETS_SECONDS = [0.001, 0.01, 0.1, 1, 2, 5] as const;

const GC_KINDS: Readonly<Record<number, string>> = {
  [constants.NODE_PERFORMANCE_GC_MAJOR]: 'major',
  [constants.NODE_PERFORMANCE_GC_MINOR]: 'minor',
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL]: 'incremental',
  [constants.NODE_PERFORMANCE_GC_WEAKCB]: 'weakcb',
};

/** The shape of a `gc` performance entry, per Node's documentation. */
type GcEntry = PerformanceEntry & { readonly detail: { readonly kind: number } };

export interface GcTimes {
  /** Counts for each bucket, not cumulative. The last bucket has no upper bound. */
  readonly counts: number[];
  seconds: number;
}

/** Event loop delay statistics for an interval, in seconds. */
export type LoopDelays = Readonly<Record<'min' | 'max' | 'mean' | 'stddev' | 'p50' | 'p90' | 'p99', number>>;

/** Observes the event loop and the garbage collector until it is closed. */
export class ProcessWatch {
  /** Garbage collection statistics since monitoring started, keyed by the kind of collection. */
  readonly gc = new Map<string, GcTimes>();
  readonly #delays = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  #utilization = performance.eventLoopUtilization();
  readonly #collections = new PerformanceObserver((list) => {
    for (const { detail, duration } of list.getEntries() as GcEntry[]) {
      this.#collected(GC_KINDS[detail.kind] ?? String(detail.kind), duration / 1000);
    }
  });

  constructor() {
    this.#delays.enable();
    this.#collections.observe({ entryTypes: ['gc'] });
  }

  close(): void {
    this.#delays.disable();
    this.#collections.disconnect();
  }

  /** The fraction of time (0 to 1) that the event loop was idle since the previous call. */
  takeIdleShare(): number {
    const before = this.#utilization;
    this.#utilization = performance.eventLoopUtilization();
    return 1 - performance.eventLoopUtilization(this.#utilization, before).utilization;
  }

  /** Returns the event loop delay statistics for the period since the previous call. */
  takeLoopDelays(): LoopDelays {
    const { min, max, mean, stddev } = this.#delays;
    const [p50, p90, p99] = [50, 90, 99].map((percent) => this.#delays.percentile(percent));
    this.#delays.reset();
    const seconds = Object.entries({ min, max, mean, stddev, p50, p90, p99 }).map(([name, ns = 0]) => [name, ns / 1e9]);
    return Object.fromEntries(seconds) as LoopDelays;
  }

  #collected(kind: string, seconds: number): void {
    let times = this.gc.get(kind);
    if (times === undefined) {
      times = { counts: new Array<number>(GC_BUCKETS_SECONDS.length + 1).fill(0), seconds: 0 };
      this.gc.set(kind, times);
    }
    const bucket = GC_BUCKETS_SECONDS.findIndex((bound) => seconds <= bound);
    times.counts[bucket < 0 ? GC_BUCKETS_SECONDS.length : bucket]!++;
    times.seconds += seconds;
  }
}

/** When the process started, in milliseconds since the epoch. */
export function processStartMs(): number {
  return now() - process.uptime() * 1000;
}

/** The CPU time that all threads of this process have used. */
export function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** The time that the event loop has spent waiting for events. It is 0 on runtimes that do not measure it. */
export function idleTimeMs(): number {
  return performance.nodeTiming?.idleTime ?? 0;
}

/** Measures the current event loop delay by timing how long it takes for the next iteration to start. */
export async function loopDelayMs(): Promise<number> {
  const startedMs = monotonic();
  await nextIteration();
  return monotonic() - startedMs;
}

/** Process statistics read from `/proc`. They are available only on Linux. */
export interface ProcFigures {
  readonly openFiles: number;
  /** The soft limit on open files. */
  readonly maxFiles: number;
  readonly virtualBytes: number;
  readonly dataBytes: number;
  readonly threads: number;
  /** Disk I/O in bytes, excluding page cache hits. Undefined if the system does not report it. */
  readonly disk: { readonly readBytes: number; readonly writtenBytes: number } | undefined;
}

/**
 * Reads this process's statistics from `/proc`. Returns null on systems without it. The reads are synchronous, because
 * they need no disk, and a stalled disk can fill the thread pool.
 */
export function procFigures(): ProcFigures | null {
  try {
    const open = readdirSync('/proc/self/fd');
    const status = readFileSync('/proc/self/status', 'utf8');
    const kibibytes = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(status)?.[1]);
    return {
      // Subtract the descriptor that was opened to list the directory.
      openFiles: open.length - 1,
      maxFiles: descriptorLimit(),
      virtualBytes: kibibytes('VmSize') * 1024,
      dataBytes: kibibytes('VmData') * 1024,
      threads: Number(/^Threads:\s+(\d+)/m.exec(status)?.[1]),
      disk: diskFigures(),
    };
  } catch {
    return null;
  }
}

/** Reads the disk I/O statistics, which may be unavailable because containers can deny access to `/proc/self/io`. */
function diskFigures(): ProcFigures['disk'] {
  const text = orUndefined(() => readFileSync('/proc/self/io', 'utf8'));
  if (text === undefined) return undefined;
  const bytes = (name: string): number => Number(new RegExp(`^${name}: (\\d+)`, 'm').exec(text)?.[1]);
  return { readBytes: bytes('read_bytes'), writtenBytes: bytes('write_bytes') };
}
