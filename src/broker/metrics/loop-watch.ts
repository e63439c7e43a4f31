import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import { afterMicrotasks } from '../../common/platform/microtasks.ts';
import { cpuTimeMs, idleTimeMs } from '../../common/platform/process-watch.ts';
import type { LatestRequest, RequestStats } from '../dispatch/request-stats.ts';

/** Stalls of at least this length are logged as warnings, because clients notice the latency. */
const LONG_MS = 100;
const CHECK_INTERVAL_MS = 20;
/** Load does not keep a process off the CPU for this long. On macOS and Windows, time spent asleep looks like this. */
const PAUSED_MS = 60_000;

/** How many times, and for how long in total, requests for one API have blocked the event loop. */
export interface LoopHolds {
  count: number;
  totalMs: number;
}

type Stats = Pick<RequestStats, 'latest' | 'starts'>;

interface ProcessTimes {
  cpuTimeMs(): number;
  idleTimeMs(): number;
}

/**
 * Detects event loop stalls and reports their causes. Work is measured in time slices: one round of processing for
 * a connection, or one part of a long-running task, including the microtasks that follow. A stall is attributed
 * to a request only if that request's slice used enough CPU time to explain the stall.
 */
export class LoopWatch {
  /**
   * Event loop stalls, keyed by API name. Stalls that cannot be attributed to a single request are counted under the
   * empty string.
   */
  readonly holds = new Map<string, LoopHolds>();
  readonly #clock: Clock;
  readonly #stats: Stats;
  readonly #logger: Logger;
  readonly #times: ProcessTimes;
  readonly #warnings: RepeatedWarnings;
  /** The start of the current slice; undefined between slices. */
  #sliceStartMs: number | undefined;
  #startsBeforeSlice = 0;
  /** The duration of the longest slice since the last check, counting only slices that processed a request. */
  #longestMs = 0;
  #longestRequest: LatestRequest | undefined;
  /** Undefined until `start` is called. */
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock, stats: Stats, logger: Logger, times: ProcessTimes = { cpuTimeMs, idleTimeMs }) {
    this.#clock = clock;
    this.#stats = stats;
    this.#logger = logger;
    this.#times = times;
    this.#warnings = new RepeatedWarnings(clock);
  }

  start(): void {
    if (!this.#isClosed) this.#timer ??= this.#checkLater();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Called when a connection is about to start requests or a long-running task resumes. */
  beginSlice(nowMs: number): void {
    if (this.#timer === undefined) return;
    if (this.#sliceStartMs === undefined) afterMicrotasks(this.#onSlicesEnded);
    else this.#endSlice(nowMs);
    this.#sliceStartMs = nowMs;
    this.#startsBeforeSlice = this.#stats.starts;
  }

  readonly #onSlicesEnded = (): void => this.#endSlice(this.#clock.monotonic());

  #endSlice(nowMs: number): void {
    const tookMs = nowMs - (this.#sliceStartMs ?? nowMs);
    this.#sliceStartMs = undefined;
    if (tookMs < LONG_MS || tookMs <= this.#longestMs || this.#stats.starts === this.#startsBeforeSlice) return;
    this.#longestMs = tookMs;
    this.#longestRequest = this.#stats.latest;
  }

  #checkLater(): Timer {
    const dueMs = this.#clock.monotonic() + CHECK_INTERVAL_MS;
    const cpuBeforeMs = this.#times.cpuTimeMs();
    const idleBeforeMs = this.#times.idleTimeMs();
    return this.#clock.after(CHECK_INTERVAL_MS, () => {
      const lateMs = this.#clock.monotonic() - dueMs;
      if (lateMs >= LONG_MS) {
        const cpuMs = Math.round(this.#times.cpuTimeMs() - cpuBeforeMs);
        this.#report(Math.round(lateMs), cpuMs, this.#times.idleTimeMs() - idleBeforeMs);
      }
      this.#longestMs = 0;
      this.#longestRequest = undefined;
      this.#timer = this.#checkLater();
    });
  }

  #report(heldMs: number, cpuMs: number, idleMs: number): void {
    // The process may not have been running on a CPU for part of the stall. To avoid wrongly blaming a request, assume
    // that all of that time fell within the longest slice.
    const offCpuMs = Math.max(0, heldMs - cpuMs);
    // A system call that blocks on a stalled disk uses no CPU time either, but the event loop is not idle meanwhile.
    if (idleMs >= PAUSED_MS && cpuMs < heldMs / 10) {
      const minutes = Math.round(offCpuMs / 60_000);
      const cause = 'the machine slept or was paused, or its clock jumped';
      this.#logger.info({ heldMs }, `the clock advanced by ${minutes} min while the process did not run: ${cause}`);
      return;
    }
    const by = this.#longestMs - offCpuMs >= LONG_MS ? this.#longestRequest : undefined;
    const holds = this.holds.get(by?.api ?? '') ?? { count: 0, totalMs: 0 };
    this.holds.set(by?.api ?? '', holds);
    holds.count++;
    holds.totalMs += heldMs;
    const isOffCpu = cpuMs < heldMs / 2;
    let cause = `the process used ${cpuMs} ms of CPU time, not attributable to a single request`;
    if (isOffCpu) {
      cause = `the process used only ${cpuMs} ms of CPU time; check the machine's load, CPU limits, swap and disks`;
    }
    if (by !== undefined) cause = `${by.api} from client ${by.clientId} ran for ${Math.round(this.#longestMs)} ms`;
    const subject = by === undefined ? `${isOffCpu}` : `${by.api} ${by.clientId} ${by.clientHost}`;
    const message = `all clients waited ${heldMs} ms for the event loop: ${cause}`;
    this.#warnings.warn(subject, (leftOut) => this.#logger.warn({ ...by, heldMs, cpuMs, leftOut }, message), heldMs);
  }
}
