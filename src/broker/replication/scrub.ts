import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { sleep } from '../../common/async/sleep.ts';
import { Throttle } from '../../common/async/throttle.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Segment } from '../log/segments/segment.ts';
import type { Partition } from './partition.ts';
import type { ReplicaManager } from './replica-manager.ts';
import type { SegmentRepair } from './segment-repair.ts';

/**
 * The delay before the first pass. It avoids adding load right after startup, when replicas are catching up and caches
 * are cold.
 */
const FIRST_PASS_AFTER_MS = 10 * 60_000;
const RETRY_REPAIRS_MS = 60_000;

export interface ScrubOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replicas: Pick<ReplicaManager, 'all' | 'find'>;
  readonly repair: SegmentRepair;
  /** The delay between the end of one pass over all segments and the start of the next. */
  readonly intervalMs: number;
  /**
   * The read rate of the background passes; 0 disables them. Segments are still repaired if a read or an upload finds
   * corruption in them.
   */
  readonly bytesPerSecond: number;
}

/**
 * Slowly reads all segments in the background to detect disk corruption while an intact copy still exists
 * elsewhere. If a reader finds a corrupt batch, that segment is verified immediately (ADR 0087).
 */
export class Scrub {
  readonly #options: ScrubOptions;
  readonly #tasks: BackgroundTasks;
  readonly #stopping = new AbortController();
  /**
   * For each segment that a reader has reported as corrupt, the earliest time at which it may be verified again. This
   * limit is needed because readers may report the same batch many times per second.
   */
  readonly #reportedUntilMs = new WeakMap<Segment, number>();
  /** Allows only one reported segment to be verified at a time, because these reads are not rate-limited. */
  readonly #verifying = new Mutex();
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

  /**
   * Schedules background verification and repair of the local segments that contain offsets in the range `[from, to)`.
   */
  verifySoon(topicPartition: TopicPartition, from: number, to: number): void {
    const { clock, replicas } = this.#options;
    const { signal } = this.#stopping;
    const partition = replicas.find(topicPartition.topic, topicPartition.partition);
    if (partition === undefined || signal.aborted || to <= partition.log.localStartOffset) return;
    const { log } = partition;
    for (const segment of log.compactable.segments(from, to)) {
      if (clock.monotonic() < (this.#reportedUntilMs.get(segment) ?? Number.NEGATIVE_INFINITY)) continue;
      this.#reportedUntilMs.set(segment, Number.POSITIVE_INFINITY);
      this.#tasks.start(`the verification of ${segment.path('.log')}`, async () => {
        try {
          await this.#verifying.run(() => this.#verifyReported(partition, segment));
        } catch (error) {
          if (!signal.aborted && !log.isClosed) throw error;
        } finally {
          this.#reportedUntilMs.set(segment, clock.monotonic() + RETRY_REPAIRS_MS);
        }
      });
    }
  }

  async #verifyReported(partition: Partition, segment: Segment): Promise<void> {
    const { repair } = this.#options;
    const { signal } = this.#stopping;
    const { tiered } = partition.log;
    if (signal.aborted || repair.isCorrupt(segment)) return;
    // Seal the segment first, because only sealed segments can be verified.
    await tiered.sealBelow(segment.baseOffset + 1);
    const [sealed] = tiered.sealedFrom(segment.baseOffset);
    if (sealed?.segment === segment) await repair.verify(partition, sealed, signal);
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
    // The position within a pass is not saved across restarts. Start at an arbitrary segment, so that even a broker
    // that restarts often eventually checks all of them.
    const first = Math.floor(clock.now()) % all.length;
    for (const { partition, sealed } of [...all.slice(first), ...all.slice(0, first)]) {
      if (signal.aborted) return;
      if (sealed.nextOffset > partition.log.highWatermark) continue;
      await repair.verify(partition, sealed, signal, pace).catch((err) => {
        if (!signal.aborted) logger.error({ err, segment: sealed.segment.path('.log') }, 'failed to scrub a segment');
      });
    }

    // Recovery skips the checkpointed part of an active segment, so nothing else would verify it (ADR 0221).
    for (const { log, name } of [...replicas.all()]) {
      if (signal.aborted || log.isClosed) continue;
      await log.verifyActive(pace).catch((err) => {
        if (!signal.aborted) logger.error({ err, log: name }, 'failed to scrub the active segment');
      });
    }
  }
}
