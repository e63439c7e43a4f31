/**
 * Checks the stored positions as soon as their partition has a leader after a loss (see `LostOffsets`). A consumer
 * fetches all of its offsets in one request, and clients retry that request as a whole. So an unchecked position in a
 * partition that is offline later would keep the consumer from its other partitions too.
 */
import { NO_LEADER } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { GROUP_METADATA_TOPIC, SHARE_GROUP_STATE_TOPIC } from '../../common/config/system-topics.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { MetadataImage, PartitionRegistration, TopicChange } from '../metadata/image/image.ts';

interface PositionChecksPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  /** Each rejects with a `KafkaError` if a position is left that a leader should have checked. */
  readonly coordinators: readonly { checkPositions(): Promise<void> }[];
}

/** Lets a new leader start its epoch, and joins the requests of partitions that are elected together. */
const DELAY_MS = 100;
const RETRY_MS = 2000;
const POSITION_TOPICS: readonly string[] = [GROUP_METADATA_TOPIC, SHARE_GROUP_STATE_TOPIC];
const PARALLEL_CHECKS = 16;

export class PositionChecks {
  readonly #ports: PositionChecksPorts;
  readonly #tasks: BackgroundTasks;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(ports: PositionChecksPorts) {
    this.#ports = ports;
    this.#tasks = new BackgroundTasks(ports.clock, ports.logger);
  }

  /** Call this after each change of the topics, once the coordinators have loaded their new partitions. */
  topicsChanged(changes: readonly TopicChange[]): void {
    const elected = changes.filter(({ partitions }) =>
      partitions.values().some(({ before, after }) => after !== null && after.leaderEpoch !== before?.leaderEpoch),
    );
    const hasNewCoordinator = elected.some(({ after }) => POSITION_TOPICS.includes(after!.name));
    const topics = hasNewCoordinator ? this.#ports.image().topicsById.values() : elected.map(({ after }) => after!);
    for (const { partitions } of topics) if (partitions.values().some(canBeChecked)) this.#schedule(DELAY_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #schedule(delayMs: number): void {
    if (this.#isStopped) return;
    this.#timer ??= this.#ports.clock.after(
      delayMs,
      () => this.#tasks.start('checking positions', () => this.#run()),
      'upkeep',
    );
  }

  async #run(): Promise<void> {
    this.#timer = undefined;
    for (const coordinator of this.#ports.coordinators) {
      try {
        await coordinator.checkPositions();
      } catch (failure) {
        if (!(failure instanceof KafkaError)) throw failure;
        this.#schedule(RETRY_MS);
      }
    }
  }
}

/** Runs all checks, even if some fail, and then rejects with the first failure. */
export async function checkEach<T>(items: readonly T[], check: (item: T) => Promise<unknown>): Promise<void> {
  let firstFailure: unknown;
  await inParallel(items, PARALLEL_CHECKS, async (item) => {
    try {
      await check(item);
    } catch (failure) {
      firstFailure ??= failure;
    }
  });
  if (firstFailure !== undefined) throw firstFailure;
}

/** Whether the partition may have lost records, and has a leader that knows where. */
export function canBeChecked(partition: PartitionRegistration | undefined): boolean {
  return partition !== undefined && partition.lossEpoch >= 0 && partition.leader !== NO_LEADER;
}
