/** Reads all sealed segments slowly in the background, to find bit rot while an intact copy still exists (ADR 0087). */
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { Throttle } from '../log/throttle.ts';
import type { ReplicaManager } from './replica-manager.ts';
import type { SegmentRepair } from './segment-repair.ts';

/** Keeps the first pass away from startup, when replicas catch up and caches are cold. */
const FIRST_PASS_AFTER_MS = 10 * 60_000;
const RETRY_REPAIRS_MS = 60_000;

export interface ScrubOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replicas: Pick<ReplicaManager, 'all'>;
  readonly repair: SegmentRepair;
  /** The pause between passes. */
  readonly intervalMs: number;
  /** 0 disables the passes. Repairs of segments that failed verification before an upload are still retried. */
  readonly bytesPerSecond: number;
}

export class Scrub {
  readonly #options: ScrubOptions;
  readonly #tasks: BackgroundTasks;
  readonly #stopping = new AbortController();
  #scrubbedBytes = 0;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#tasks = new BackgroundTasks(options.clock, options.logger);
  }

  get scrubbedBytes(): number {
    return this.#scrubbedBytes;
  }

  start(): void {
    const { intervalMs, bytesPerSecond, repair } = this.#options;
    const { signal } = this.#stopping;
    if (bytesPerSecond > 0) this.#tasks.every(intervalMs, 'the scrub', () => this.#pass(), FIRST_PASS_AFTER_MS);
    this.#tasks.every(RETRY_REPAIRS_MS, 'the repair of corrupt segments', () =>
      repair.retry(signal).catch((error) => {
        if (!signal.aborted) throw error;
      }),
    );
  }

  stop(): Promise<void> {
    this.#tasks.stop();
    this.#stopping.abort();
    return this.#tasks.settled();
  }

  async #pass(): Promise<void> {
    const { clock, logger, replicas, repair, bytesPerSecond } = this.#options;
    const { signal } = this.#stopping;
    const throttle = new Throttle(clock);
    const pace = async (bytes: number): Promise<void> => {
      this.#scrubbedBytes += bytes;
      const waitMs = throttle.spend(bytes, bytesPerSecond);
      if (waitMs > 0) await sleep(clock, waitMs, signal, 'upkeep');
    };
    const all = [...replicas.all()].flatMap((partition) =>
      partition.log.tiered.sealedFrom(partition.log.localStartOffset).map((sealed) => ({ partition, sealed })),
    );
    // Progress is not stored. Start anywhere, so that a broker that restarts often still reaches every segment.
    const first = Math.floor(clock.now()) % all.length;
    for (const { partition, sealed } of [...all.slice(first), ...all.slice(0, first)]) {
      if (signal.aborted) return;
      if (sealed.nextOffset > partition.log.highWatermark) continue;
      await repair.verify(partition, sealed, signal, pace).catch((err) => {
        if (!signal.aborted) logger.error({ err, segment: sealed.segment.path('.log') }, 'failed to scrub a segment');
      });
    }
  }
}
