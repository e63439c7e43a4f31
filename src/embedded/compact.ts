/** Implements `compact()`, which compacts all replicas of a topic at once, whatever its configs and the clock say. */

import { KafkaError } from '../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import { openTransactions } from '../admin/hanging-transactions.ts';
import type { Broker } from '../broker/node/broker.ts';
import type { Cluster, TopicMetadata } from '../client/cluster.ts';
import { askCoordinators } from '../client/transactions/open-transactions.ts';
import { codedError } from '../common/text/coded-errors.ts';

interface CompactPorts {
  readonly cluster: Cluster;
  /** Throws if the broker cannot be reached. */
  readonly brokerOf: (nodeId: number, role: string) => Broker;
  readonly waitFor: (check: () => Promise<void>) => Promise<void>;
}

export async function compactTopic(topic: TopicMetadata, dropsTombstones: boolean, ports: CompactPorts): Promise<void> {
  const { cluster, brokerOf } = ports;
  const waitFor = (check: () => Promise<void>): Promise<void> =>
    ports.waitFor(check).catch((cause: Error) => {
      throw new KafkaError('REQUEST_TIMED_OUT', `cannot compact ${topic.name}: ${cause.message}`, { cause });
    });

  for (const { partitionIndex: partition, replicaNodes } of topic.partitions) {
    const place = { topic: topic.name!, partition };
    const name = partitionName(place);
    const brokers = replicaNodes.map((nodeId) => brokerOf(nodeId, `a replica of ${name}`));
    const logs = () => brokers.map((broker) => logOf(broker, place));

    await waitFor(async () => void logs());
    if (!logs().every(({ config }) => config.cleanupPolicy.has('compact'))) {
      throw new KafkaError('INVALID_REQUEST', `${topic.name} is not compacted; create it with cleanup.policy=compact`);
    }

    const endOffset = Math.max(...logs().map(({ logEndOffset }) => logEndOffset));
    await waitFor(async () => {
      if (logs().every(({ logEndOffset }) => logEndOffset >= endOffset)) return;
      throw codedError('NOT_COMPACTED', `${name} is not fully replicated`);
    });
    for (const log of logs()) await log.compactable.roll();

    await waitFor(async () => {
      if (logs().every(({ lastStableOffset, compactable }) => lastStableOffset >= compactable.activeOffset)) return;
      throw codedError('NOT_COMPACTED', await whyUnstable(cluster, place));
    });
    for (const broker of brokers) await broker.logs.compactNow(place, dropsTombstones);
  }
}

function logOf(broker: Broker, place: TopicPartition) {
  const log = broker.logs.get(place);
  if (log === undefined) throw codedError('NOT_COMPACTED', `a replica of ${partitionName(place)} has no log`);
  return log;
}

async function whyUnstable(cluster: Cluster, place: TopicPartition): Promise<string> {
  const name = partitionName(place);
  const [open] = await askCoordinators(cluster, await openTransactions(cluster, [place]));
  if (open === undefined) return `${name} is not fully replicated`;

  const owner = open.transactionalId ?? `producer ID ${open.producerId}`;
  return `the transaction of ${owner} is open in ${name} since offset ${open.startOffset}; commit or abort it first`;
}
