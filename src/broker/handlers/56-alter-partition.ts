/** AlterPartition (KIP-497, KIP-903): a partition leader asks the controller to change the ISR. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { ALTER_PARTITION } from '../../../protocol/schema/56-alter-partition.ts';
import { alterPartitions as decide } from '../metadata/control/alter-partition.ts';
import { handler } from './handler.ts';

const FIRST_VERSION_WITH_EPOCHS = 3;

export const alterPartition = handler({
  api: ALTER_PARTITION,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ brokerId, brokerEpoch, topics }, { apiVersion }, broker) {
    const alterations = {
      brokerId,
      brokerEpoch,
      topics: topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ newIsr, newIsrWithEpochs, ...partition }) => ({
          ...partition,
          newIsr:
            apiVersion < FIRST_VERSION_WITH_EPOCHS
              ? newIsr.map((id) => ({ brokerId: id, brokerEpoch: -1 }))
              : newIsrWithEpochs,
        })),
      })),
    };

    const altered = await broker.controller.write((state, { config, mayRemove }) =>
      decide(state, config, alterations, mayRemove),
    );
    return {
      errorCode: ErrorCode.NONE,
      topics: altered.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ partitionIndex, error, partition }) => ({
          partitionIndex,
          errorCode: ErrorCode[error],
          ...(partition === null
            ? {}
            : {
                leaderId: partition.leader,
                leaderEpoch: partition.leaderEpoch,
                isr: partition.isr,
                leaderRecoveryState: partition.leaderRecoveryState,
                partitionEpoch: partition.partitionEpoch,
              }),
        })),
      })),
    };
  },
});
