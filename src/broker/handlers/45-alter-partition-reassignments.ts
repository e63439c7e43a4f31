/** AlterPartitionReassignments (KIP-455). A request can forbid changes to the replication factor (KIP-860). */

import { ErrorCode } from '../../../protocol/errors.ts';
import { ALTER_PARTITION_REASSIGNMENTS } from '../../../protocol/schema/45-alter-partition-reassignments.ts';
import { alterReassignments as decide } from '../metadata/control/reassignment-control.ts';
import { handler } from './handler.ts';
import { errorResult } from './shared/error-result.ts';

export const alterPartitionReassignments = handler({
  api: ALTER_PARTITION_REASSIGNMENTS,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',
  pieces: [{ entries: ['topics', 'partitions'], responses: ['responses', 'partitions'] }],

  async handle({ topics, allowReplicationFactorChange }, _context, broker) {
    const altered = await broker.controller.write((state, { config, mayRemove }) =>
      decide(state, config, { topics, allowReplicationFactorChange }, mayRemove),
    );
    return {
      allowReplicationFactorChange,
      errorCode: ErrorCode.NONE,
      errorMessage: topics.length === 0 ? '' : null,
      responses: altered.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, error }) => ({ partitionIndex, ...errorResult(error) })),
      })),
    };
  },

  failed: ({ topics, allowReplicationFactorChange }, { errorCode, message }) => ({
    allowReplicationFactorChange,
    errorCode,
    errorMessage: message,
    responses: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode, errorMessage: message })),
    })),
  }),
});
