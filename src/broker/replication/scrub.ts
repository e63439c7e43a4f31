/**
 * Reads all sealed segments slowly in the background, to find bit rot while an intact copy still exists. A segment in
 * which a reader has found a corrupt batch is verified immediately (ADR 0087).
 */
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Segment } from '../log/segments/segment.ts';
import { Throttle } from '../log/throttle.ts';
import type { Partition } from './partition.ts';
import type { ReplicaManager } from './replica-manager.ts';
import type { SegmentRepair } from './segment-repair.ts';

/** Keeps the first pass away from startup, when replicas catch up and caches are cold. */
const FIRST_PASS_AFTER_MS = 10 * 60_000;
const RETRY_REPAIRS_MS = 60_000;

export interface ScrubOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replicas: Pick<ReplicaManager, 'all' | 'find'>;
  readonly repair: SegmentRepair;
  /** The pause between passes. */
  readonly intervalMs: number;
  /** 0 disables the passes. Repairs of segments in which a read or an upload has found corruption still run. */
  readonly bytesPerSecond: number;
}

export class Scrub {
  readonly #options: ScrubOptions;
  readonly #tasks: BackgroundTasks;
  readonly #stopping = new AbortController();
  /** When each reported segment may be verified again. Readers may report a batch many times per second. */
  readonly #reportedUntilMs = new WeakMap<Segment, number>();
  /** Reported segments are read at full speed, so only one is verified at a time. */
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

  /** Verifies and repairs the local segments with the offsets `[from, to)`, in the background. */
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
    // Only sealed segments can be repaired.
    if (repair.hasOtherCopy(partition, segment.baseOffset)) await tiered.sealBelow(segment.baseOffset + 1);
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
