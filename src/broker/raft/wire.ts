/** Converts Raft requests and responses between their internal form and Kafka's protocol messages. */

import { errorName } from '../../../protocol/errors.ts';
import { SOFTWARE_NAME } from '../../../protocol/samsa/client-ids.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { API_VERSIONS } from '../../../protocol/schema/18-api-versions.ts';
import { VOTE } from '../../../protocol/schema/52-vote.ts';
import { BEGIN_QUORUM_EPOCH } from '../../../protocol/schema/53-begin-quorum-epoch.ts';
import { END_QUORUM_EPOCH } from '../../../protocol/schema/54-end-quorum-epoch.ts';
import { FETCH_SNAPSHOT } from '../../../protocol/schema/59-fetch-snapshot.ts';
import { ADD_RAFT_VOTER } from '../../../protocol/schema/80-add-raft-voter.ts';
import { REMOVE_RAFT_VOTER } from '../../../protocol/schema/81-remove-raft-voter.ts';
import { UPDATE_RAFT_VOTER } from '../../../protocol/schema/82-update-raft-voter.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import type { LeaderView, OffsetAndEpoch, RaftApi, RequestOf, ResponseOf, VoterEndpoint } from './messages.ts';
import { METADATA_TOPIC_ID } from './raft-log.ts';

/**
 * Describes how one Raft request and its response map to Kafka protocol messages. `encode` sets every field; fields
 * that do not exist in the API version in use are not sent.
 */
export interface Exchange<A extends RaftApi, Req extends Message = Message, Res extends Message = Message> {
  readonly api: readonly [Req, Res];
  encode(request: RequestOf<A>): Encodable<Req>;
  /**
   * Converts a Kafka response to the internal form. Throws `DecodeError`. A response contains endpoints only for the
   * listener that the request was sent to, whose name is `listenerName`.
   */
  decode(response: Decoded<Res>, listenerName: string): ResponseOf<A>;
}

export type ExchangeTable = { readonly [A in RaftApi]: Exchange<A> };

const KRAFT_VERSION = 'kraft.version';

/** Type-checks an exchange against its schemas, then erases their types, so that one table can hold every API. */
function exchange<A extends RaftApi, Req extends Message, Res extends Message>(
  api: readonly [Req, Res],
  conversions: NoInfer<Omit<Exchange<A, Req, Res>, 'api'>>,
): Exchange<A> {
  return { api, ...conversions } as unknown as Exchange<A>;
}

export const exchanges: ExchangeTable = {
  vote: exchange(VOTE, {
    encode: ({ clusterId, voter, replica, ...candidacy }) => ({
      clusterId,
      voterId: voter.id,
      topics: topic({
        ...candidacy,
        partitionIndex: 0,
        replicaId: replica.id,
        replicaDirectoryId: replica.directoryId,
        voterDirectoryId: voter.directoryId,
      }),
    }),
    decode(response, listenerName) {
      const partition = onlyPartition(response);
      return { ...view(response, partition, listenerName), voteGranted: partition?.voteGranted ?? false };
    },
  }),
  beginQuorumEpoch: exchange(BEGIN_QUORUM_EPOCH, {
    encode: ({ clusterId, voter, leaderId, leaderEpoch, leaderEndpoints }) => ({
      clusterId,
      voterId: voter.id,
      topics: topic({ partitionIndex: 0, voterDirectoryId: voter.directoryId, leaderId, leaderEpoch }),
      leaderEndpoints: [...leaderEndpoints],
    }),
    decode: (response, listenerName) => view(response, onlyPartition(response), listenerName),
  }),
  endQuorumEpoch: exchange(END_QUORUM_EPOCH, {
    encode: ({ clusterId, leaderId, leaderEpoch, preferredCandidates, leaderEndpoints }) => ({
      clusterId,
      topics: topic({
        partitionIndex: 0,
        leaderId,
        leaderEpoch,
        preferredSuccessors: preferredCandidates.map(({ id }) => id),
        preferredCandidates: preferredCandidates.map(({ id, directoryId }) => ({
          candidateId: id,
          candidateDirectoryId: directoryId,
        })),
      }),
      leaderEndpoints: [...leaderEndpoints],
    }),
    decode: (response, listenerName) => view(response, onlyPartition(response), listenerName),
  }),
  fetch: exchange(FETCH, {
    encode: ({ clusterId, replica, maxWaitMs, maxBytes, highWatermark, ...position }) => ({
      clusterId,
      replicaState: { replicaId: replica.id },
      maxWaitMs,
      minBytes: 0,
      maxBytes,
      topics: [
        {
          topicId: METADATA_TOPIC_ID,
          partitions: [
            {
              ...position,
              partition: 0,
              partitionMaxBytes: maxBytes,
              replicaDirectoryId: replica.directoryId,
              ...(highWatermark === undefined ? {} : { highWatermark: BigInt(highWatermark) }),
            },
          ],
        },
      ],
    }),
    decode(response, listenerName) {
      const partition = response.responses[0]?.partitions[0];
      requireResponse(response.errorCode, partition);
      return {
        ...view(response, partition && { ...partition.currentLeader, errorCode: partition.errorCode }, listenerName),
        highWatermark: partition?.highWatermark ?? -1,
        logStartOffset: partition?.logStartOffset ?? -1,
        divergingEpoch: meant(partition?.divergingEpoch),
        snapshotId: meant(partition?.snapshotId),
        records: partition?.records == null || partition.records.length === 0 ? [] : [partition.records],
      };
    },
  }),
  fetchSnapshot: exchange(FETCH_SNAPSHOT, {
    encode: ({ clusterId, replica, maxBytes, ...chunk }) => ({
      clusterId,
      replicaId: replica.id,
      maxBytes,
      topics: [
        {
          name: METADATA_TOPIC,
          partitions: [{ ...chunk, partition: 0, replicaDirectoryId: replica.directoryId }],
        },
      ],
    }),
    decode(response, listenerName) {
      const partition = onlyPartition(response);
      const { snapshotId = { endOffset: -1, epoch: -1 }, size = 0, position = 0 } = partition ?? {};
      return {
        ...view(response, partition && { ...partition.currentLeader, errorCode: partition.errorCode }, listenerName),
        snapshotId,
        size,
        position,
        bytes: partition?.unalignedRecords ?? Buffer.alloc(0),
      };
    },
  }),
  addVoter: exchange(ADD_RAFT_VOTER, {
    encode: ({ clusterId, timeoutMs, voter, endpoints, ackWhenCommitted }) => ({
      clusterId,
      timeoutMs,
      ackWhenCommitted,
      voterId: voter.id,
      voterDirectoryId: voter.directoryId,
      listeners: [...endpoints],
    }),
    decode: ({ errorCode, errorMessage }) => ({ error: errorName(errorCode), message: errorMessage }),
  }),
  removeVoter: exchange(REMOVE_RAFT_VOTER, {
    encode: ({ clusterId, voter }) => ({ clusterId, voterId: voter.id, voterDirectoryId: voter.directoryId }),
    decode: ({ errorCode, errorMessage }) => ({ error: errorName(errorCode), message: errorMessage }),
  }),
  updateVoter: exchange(UPDATE_RAFT_VOTER, {
    encode: ({ clusterId, currentLeaderEpoch, voter, endpoints, kraftVersions }) => ({
      clusterId,
      currentLeaderEpoch,
      voterId: voter.id,
      voterDirectoryId: voter.directoryId,
      listeners: [...endpoints],
      kRaftVersionFeature: {
        minSupportedVersion: kraftVersions.minVersion,
        maxSupportedVersion: kraftVersions.maxVersion,
      },
    }),
    decode({ errorCode, currentLeader }, listenerName) {
      const { leaderId, leaderEpoch, host, port } = currentLeader;
      const leaderEndpoints = host === '' ? [] : [{ name: listenerName, host, port }];
      return { error: errorName(errorCode), leaderId, leaderEpoch, leaderEndpoints };
    },
  }),
  apiVersions: exchange(API_VERSIONS, {
    encode: () => ({ clientSoftwareName: SOFTWARE_NAME, clientSoftwareVersion: SOFTWARE_NAME }),
    decode({ errorCode, supportedFeatures }) {
      const kraft = supportedFeatures.find(({ name }) => name === KRAFT_VERSION);
      return {
        error: errorName(errorCode),
        kraftVersions: kraft && { minVersion: kraft.minVersion, maxVersion: kraft.maxVersion },
      };
    },
  }),
};

function topic<P>(partition: P): { topicName: string; partitions: P[] }[] {
  return [{ topicName: METADATA_TOPIC, partitions: [partition] }];
}

/** Returns the response's entry for the metadata log partition, or undefined if the whole request was rejected. */
function onlyPartition<P>(response: {
  readonly errorCode: number;
  readonly topics: readonly { readonly partitions: readonly P[] }[];
}): P | undefined {
  const partition = response.topics[0]?.partitions[0];
  requireResponse(response.errorCode, partition);
  return partition;
}

function requireResponse(errorCode: number, partition: unknown): void {
  if (partition === undefined && errorCode === 0) {
    throw new DecodeError('the response has no partition __cluster_metadata-0');
  }
}

interface Leadership {
  readonly errorCode: number;
  readonly leaderId: number;
  readonly leaderEpoch: number;
}

/** Extracts the leader information from a response. The leader is unknown if the whole request was rejected. */
function view(
  response: {
    readonly errorCode: number;
    readonly nodeEndpoints: readonly { readonly nodeId: number; readonly host: string; readonly port: number }[];
  },
  partition: Leadership | undefined,
  listenerName: string,
): LeaderView {
  const { leaderId, leaderEpoch } = partition ?? { leaderId: -1, leaderEpoch: -1 };
  const errorCode = response.errorCode === 0 ? (partition?.errorCode ?? 0) : response.errorCode;
  const leaderEndpoints: VoterEndpoint[] = response.nodeEndpoints
    .filter(({ nodeId }) => nodeId === leaderId)
    .map(({ host, port }) => ({ name: listenerName, host, port }));
  return { error: errorName(errorCode), leaderId, leaderEpoch, leaderEndpoints };
}

/**
 * Converts an optional field to undefined if it was absent. The decoder represents an absent field by setting all of
 * its values to −1.
 */
function meant(offset: OffsetAndEpoch | undefined): OffsetAndEpoch | undefined {
  if (offset === undefined || (offset.endOffset < 0 && offset.epoch < 0)) return undefined;
  return { endOffset: offset.endOffset, epoch: offset.epoch };
}
