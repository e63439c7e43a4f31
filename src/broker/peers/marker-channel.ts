import { errorName } from '../../../protocol/errors.ts';
import { WRITE_TXN_MARKERS } from '../../../protocol/schema/27-write-txn-markers.ts';
import { byTopic, partitionName } from '../../../protocol/topic-partition.ts';
import type { MarkerChannel } from '../coordinator/transaction/endings.ts';
import type { MarkerErrors, TransactionMarker } from '../coordinator/transaction/requests.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from './broker-client.ts';

/** Sends transaction markers to partition leaders. */
export function markerChannel(brokerClient: BrokerClient, image: () => MetadataImage): MarkerChannel {
  return {
    leaderOf: ({ topic, partition }) => image().topicsByName.get(topic)?.partitions.get(partition)?.leader,
    async write(brokerId, { committed, partitions, ...marker }: TransactionMarker): Promise<MarkerErrors> {
      const topics = byTopic(partitions).map(([name, partitionIndexes]) => ({ name, partitionIndexes }));
      const request = { markers: [{ ...marker, transactionResult: committed, topics }] };
      const response = await brokerClient.send(brokerId, WRITE_TXN_MARKERS, request);
      const codes = new Map<string, number>();
      for (const { name: topic, partitions: written } of response.markers[0]?.topics ?? []) {
        for (const { partitionIndex: partition, errorCode } of written) {
          codes.set(partitionName({ topic, partition }), errorCode);
        }
      }
      return partitions.map((each) => errorName(codes.get(partitionName(each)) ?? -1));
    },
  };
}
