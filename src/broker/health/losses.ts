import { type LossReport, NO_PARTITION } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { Mutex } from '../../common/async/mutex.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import { type FaultSources, type Loss, partitionFaults } from './partition-faults.ts';
import { logsOfLostTopics } from './stray-logs.ts';

/** The broker's side of `samsa cluster accept-loss` (ADR 0043). */
export class Losses {
  readonly #sources: FaultSources & { readonly logs: LogManager; readonly logger: Logger };
  readonly #accepting = new Mutex();

  constructor(sources: FaultSources & { readonly logs: LogManager; readonly logger: Logger }) {
    this.#sources = sources;
  }

  report(): LossReport[] {
    return this.#all().map(({ topicPartition: { topic, partition }, effect }) => ({ topic, partition, effect }));
  }

  /** Accepts the reported losses of a partition. Does nothing if it has none. */
  accept({ topic, partition }: TopicPartition): Promise<void> {
    return this.#accepting.run(async () => {
      for (const { topicPartition, effect, accept } of this.#all()) {
        if (topicPartition.topic !== topic || topicPartition.partition !== partition) continue;
        await accept();
        this.#sources.logger.warn({ partition: partitionName(topicPartition), effect }, 'an operator accepted a loss');
      }
    });
  }

  #all(): Loss[] {
    const { logs } = this.#sources;
    return [
      // The files come first, because re-creating a missing log renames them.
      ...logs.lostFiles().map(({ topicPartition = NO_PARTITION, path, remove }) => ({
        topicPartition,
        effect: `deletes ${path}`,
        accept: remove,
      })),
      ...partitionFaults(this.#sources).flatMap(({ topicPartition, loss }) =>
        loss ? { topicPartition, ...loss } : [],
      ),
      ...logsOfLostTopics(logs).map((path) => ({
        topicPartition: NO_PARTITION,
        effect: `deletes ${path}`,
        accept: () => logs.removeStray(path),
      })),
    ];
  }
}
