import { roughly } from '../common/config/units.ts';
import type { Clock } from '../common/platform/clock.ts';

export interface Progress {
  /** The name of the current activity, such as `copying`. Changing the label starts a new progress bar. */
  readonly label: string;
  /**
   * The amount of work done so far and the total amount, in any unit. Work done before the first update does not count
   * towards the displayed rate.
   */
  readonly done: number;
  readonly total: number;
  /** The number of bytes transferred so far. If this is omitted, the rate is shown in records per second. */
  readonly bytes?: number;
}

type ProgressStream = { readonly isTTY?: boolean | undefined; write(text: string): unknown };

const WIDTH = 20;
const TERMINAL_INTERVAL_MS = 200;
/**
 * The interval between updates when the output is a pipe or a log file, where each update is printed on its own line.
 */
const LOG_INTERVAL_MS = 10_000;

/**
 * A progress bar that shows the rate and the remaining time. It is written to standard error so that it does not mix
 * with the command's output.
 */
export class ProgressBar {
  readonly #stream: ProgressStream;
  readonly #clock: Pick<Clock, 'monotonic'>;
  #first: (Progress & { readonly timeMs: number }) | undefined;
  #shownMs = 0;
  #shownLength = 0;

  constructor(stream: ProgressStream, clock: Pick<Clock, 'monotonic'>) {
    this.#stream = stream;
    this.#clock = clock;
  }

  /** Reports progress. It may be called as often as needed, because redraws are throttled. */
  readonly update = (progress: Progress): void => {
    const timeMs = this.#clock.monotonic();
    if (this.#first?.label !== progress.label) {
      this.#first = { ...progress, timeMs };
      this.#shownMs = timeMs;
    }
    const isTerminal = this.#stream.isTTY === true;
    if (timeMs - this.#shownMs < (isTerminal ? TERMINAL_INTERVAL_MS : LOG_INTERVAL_MS)) return;
    this.#shownMs = timeMs;
    const line = format(this.#first, progress, timeMs - this.#first.timeMs);
    this.#stream.write(isTerminal ? `\r${line.padEnd(this.#shownLength)}` : `${line}\n`);
    if (isTerminal) this.#shownLength = line.length;
  };

  /** Erases the bar. Call this before printing anything else. */
  clear(): void {
    if (this.#shownLength > 0) this.#stream.write(`\r${' '.repeat(this.#shownLength)}\r`);
    this.#shownLength = 0;
  }
}

function format(first: Progress, { label, done, total, bytes }: Progress, elapsedMs: number): string {
  const share = total > 0 ? Math.min(Math.max(done / total, 0), 1) : 1;
  const bar = '#'.repeat(Math.floor(share * WIDTH)).padEnd(WIDTH, '-');
  const perSecond = (amount: number): number => Math.max(0, Math.round((1000 * amount) / elapsedMs));
  const gained = done - first.done;
  const rate =
    bytes === undefined
      ? `${perSecond(gained)} records/s`
      : `${roughly(bytes, 'bytes')}, ${roughly(perSecond(bytes - (first.bytes ?? 0)), 'bytes')}/s`;
  const leftMs = Math.ceil((Math.max(0, total - done) * elapsedMs) / gained / 1000) * 1000;
  const left = gained > 0 && leftMs > 0 ? `, ${roughly(leftMs, 'ms')} left` : '';
  return `${label} [${bar}] ${Math.floor(100 * share)}%, ${rate}${left}`;
}
