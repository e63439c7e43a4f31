import type { BatchView } from '../../../../protocol/records/batch.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { Requester } from '../../../common/platform/workers/executor.ts';
import type { ProducerState } from '../appends/producer-state.ts';
import type { LogConfig } from '../log-config.ts';
import type { Comparison } from './same-records.ts';
import type { UnknownProducers } from './unknown-producers.ts';

/** What the admission rules use of `Partition`, which belongs to a higher layer and documents these members. */
export interface TargetPartition {
  readonly name: string;
  readonly topicPartition: TopicPartition;
  readonly leaderEpoch: number;
  readonly mayFailOverToKafka: boolean;
  readonly leader: { readonly unknownProducers: UnknownProducers };
  readonly log: {
    readonly config: LogConfig;
    readonly producers: Pick<ProducerState, 'endOffset' | 'has' | 'limit' | 'beginVerification'>;
    compareWithStored(sent: BatchView, baseOffset: number, requester: Requester): Promise<Comparison>;
  };
  checkLeader(currentLeaderEpoch: number): void;
}
