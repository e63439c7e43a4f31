/** AssignReplicasToDirs (KIP-858): a broker tells the controller which log directory holds each of its replicas. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { ASSIGN_REPLICAS_TO_DIRS } from '../../../protocol/schema/73-assign-replicas-to-dirs.ts';
import { assignReplicasToDirs as decide } from '../metadata/control/directory-control.ts';
import { handler } from './handler.ts';

export const assignReplicasToDirs = handler({
  api: ASSIGN_REPLICAS_TO_DIRS,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ brokerId, brokerEpoch, directories }, _context, broker) {
    const assignments = directories.flatMap(({ id, topics }) =>
      topics.flatMap(({ topicId, partitions }) =>
        partitions.map(({ partitionIndex }) => ({ directoryId: id, topicId, partition: partitionIndex })),
      ),
    );
    const request = { brokerId, brokerEpoch, assignments };
    const response = await broker.controller.write((state, { config }) => decide(state, config, request));
    const assigned = response.values();
    return {
      errorCode: ErrorCode.NONE,
      directories: directories.map(({ id, topics }) => ({
        id,
        topics: topics.map(({ topicId, partitions }) => ({
          topicId,
          // The controller returns its results in the same order as the partitions in the request.
          partitions: partitions.map(({ partitionIndex }) => ({
            partitionIndex,
            errorCode: assigned.next().value?.error?.errorCode ?? ErrorCode.NONE,
          })),
        })),
      })),
    };
  },
});
