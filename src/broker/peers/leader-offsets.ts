import {
  EARLIEST_LOCAL_TIMESTAMP,
  EARLIEST_PENDING_UPLOAD_TIMESTAMP,
  EARLIEST_TIMESTAMP,
  LATEST_TIMESTAMP,
} from '../../../protocol/constants.ts';
import { errorName, KafkaError } from '../../../protocol/errors.ts';
import { LIST_OFFSETS } from '../../../protocol/schema/02-list-offsets.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../../../protocol/schema/23-offset-for-leader-epoch.ts';
import type { FetcherPorts } from '../replication/fetching/fetcher.ts';
import type { Partition } from '../replication/partition.ts';
import type { BrokerClient } from './broker-client.ts';

/**
 * Asks a leader where its log starts and ends, for a follower whose fetch offset is outside that range.
 * @param skipsTiered the current value of `follower.fetch.last.tiered.offset.enable`
 */
export function leaderOffsets(
  brokerClient: BrokerClient,
  { nodeId, leaderId }: { readonly nodeId: number; readonly leaderId: number },
  skipsTiered: () => boolean,
): Pick<FetcherPorts, 'leaderLog' | 'tieredLeader'> {
  const offsetOf = async (partition: Partition, leaderEpoch: number, timestamp: number) => {
    const { topic: name, partition: partitionIndex } = partition.topicPartition;
    const wanted = { partitionIndex, currentLeaderEpoch: leaderEpoch, timestamp: BigInt(timestamp) };
    const request = { replicaId: nodeId, topics: [{ name, partitions: [wanted] }] };
    const { topics } = await brokerClient.send(leaderId, LIST_OFFSETS, request);
    const { errorCode, offset } = topics[0]!.partitions[0]!;
    if (errorCode === 0) return offset;
    throw new KafkaError(errorName(errorCode), `ListOffsets for ${partition.name} failed on the leader`);
  };

  const endOfEpoch = async (of: Partition, currentLeaderEpoch: number, leaderEpoch: number) => {
    const { topic, partition } = of.topicPartition;
    const request = {
      replicaId: nodeId,
      topics: [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch }] }],
    };
    const response = (await brokerClient.send(leaderId, OFFSET_FOR_LEADER_EPOCH, request)).topics[0]!.partitions[0]!;
    if (response.errorCode === 0) return response;
    throw new KafkaError(errorName(response.errorCode), `OffsetForLeaderEpoch for ${of.name} failed on the leader`);
  };

  return {
    leaderLog: async (partition, leaderEpoch) => {
      const [logStartOffset, logEndOffset] = await Promise.all(
        [EARLIEST_TIMESTAMP, LATEST_TIMESTAMP].map((timestamp) => offsetOf(partition, leaderEpoch, timestamp)),
      );
      return { logStartOffset: logStartOffset!, logEndOffset: logEndOffset! };
    },
    tieredLeader: async (partition, leaderEpoch) => {
      const offsetAt = (timestamp: number): Promise<number> => offsetOf(partition, leaderEpoch, timestamp);
      // A replica with an empty log skips the records that are already in remote storage, and fetches only the rest
      // (KIP-1023).
      const { logStartOffset, logEndOffset } = partition.log;
      const skipsAll = skipsTiered() && logStartOffset === logEndOffset;
      return {
        logStartOffset: await offsetAt(EARLIEST_TIMESTAMP),
        firstOffset: Math.max(
          await offsetAt(EARLIEST_LOCAL_TIMESTAMP),
          skipsAll ? await offsetAt(EARLIEST_PENDING_UPLOAD_TIMESTAMP) : -1,
        ),
        endOfEpoch: (epoch) => endOfEpoch(partition, leaderEpoch, epoch),
      };
    },
  };
}
