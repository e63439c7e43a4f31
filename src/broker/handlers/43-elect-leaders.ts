/** ElectLeaders (KIP-460): runs preferred leader elections, or unclean elections for leaderless partitions. */

import { ErrorCode } from '../../../protocol/errors.ts';
import { ELECT_LEADERS } from '../../../protocol/schema/43-elect-leaders.ts';
import { electLeaders as decide } from '../metadata/control/leader-election.ts';
import { handler } from './handler.ts';
import { errorResult } from './shared/error-result.ts';

export const electLeaders = handler({
  api: ELECT_LEADERS,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',
  pieces: [
    {
      entries: ['topicPartitions', 'partitions'],
      responses: ['replicaElectionResults', 'partitionResult'],
    },
  ],

  async handle({ electionType, topicPartitions }, _context, broker) {
    const election = { electionType, topics: topicPartitions };
    const elected = await broker.controller.write((state, { config, chooseUncleanLeader }) =>
      decide(state, config, election, chooseUncleanLeader),
    );
    return {
      errorCode: ErrorCode.NONE,
      replicaElectionResults: elected.map(({ topic, partitions }) => ({
        topic,
        partitionResult: partitions.map(({ partition, error }) => ({ partitionId: partition, ...errorResult(error) })),
      })),
    };
  },

  failed: ({ topicPartitions }, { errorCode, message }, { apiVersion }) => ({
    // Version 0 has no top-level error code.
    errorCode: apiVersion === 0 ? ErrorCode.NONE : errorCode,
    replicaElectionResults: (topicPartitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((partitionId) => ({ partitionId, errorCode, errorMessage: message })),
    })),
  }),
});
