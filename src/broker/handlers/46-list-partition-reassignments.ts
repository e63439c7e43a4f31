/** ListPartitionReassignments (KIP-455): lists the reassignments that are in progress. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { LIST_PARTITION_REASSIGNMENTS } from '../../../protocol/schema/46-list-partition-reassignments.ts';
import { ongoingReassignments } from '../metadata/control/reassignment-control.ts';
import { handler } from './handler.ts';

export const listPartitionReassignments = handler({
  api: LIST_PARTITION_REASSIGNMENTS,
  access: { cluster: 'DESCRIBE' },
  forwarding: 'byHandler',
  pieces: [{ entries: ['topics', 'partitionIndexes'], responses: ['topics'] }],

  handle: ({ topics }, _context, broker) => ({
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    topics: ongoingReassignments(broker.image(), topics).map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partition, replicas, addingReplicas, removingReplicas }) => ({
        partitionIndex: partition,
        replicas,
        addingReplicas,
        removingReplicas,
      })),
    })),
  }),
});
