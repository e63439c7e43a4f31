/** Limits the memory and the storage that each client's dead letters take, across all groups and partitions (ADR 0128). */
import { SharedSemaphore } from '../../common/async/semaphore.ts';
import type { Clock } from '../../common/platform/clock.ts';

/** The size of the records in progress. Each of them exists in up to four copies. */
const BROKER_BYTES = 32 * 1024 ** 2;
const CLIENT_BYTES = 8 * 1024 ** 2;
/**
 * No quota applies to dead letters, which can be far larger than what their producer was charged for, because of
 * compression or long headers. That excess is limited to 100 KB/s, after a burst of 2 MB.
 */
const EXCESS_BYTES_PER_MS = 100;
const EXCESS_BURST_MS = 20_000;

export class DeadLetterBudget {
  readonly #clock: Clock;
  readonly #memory = new SharedSemaphore(BROKER_BYTES, CLIENT_BYTES);
  /** For each client, the monotonic time at which its excess is paid off. */
  readonly #paidAtMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `work` once `bytes` are free. Work that needs more than the limit runs alone. */
  reserve<T>(client: string, bytes: number, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return this.#memory.run(client, signal, work, bytes);
  }

  charge(client: string, excessBytes: number): void {
    const nowMs = this.#clock.monotonic();
    for (const [each, paidAtMs] of this.#paidAtMs) if (paidAtMs <= nowMs) this.#paidAtMs.delete(each);
    this.#paidAtMs.set(client, (this.#paidAtMs.get(client) ?? nowMs) + excessBytes / EXCESS_BYTES_PER_MS);
  }

  /** How long the client must wait before it writes more letters. */
  pauseMs(client: string): number {
    return Math.max(0, Math.ceil((this.#paidAtMs.get(client) ?? 0) - EXCESS_BURST_MS - this.#clock.monotonic()));
  }
}
