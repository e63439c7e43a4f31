/** Collects each broker's view of its partitions after a test failure. */
import { buildBatch } from 'samsa-kafka/protocol';
import { onTestFailed } from 'vitest';
import type { Cluster, ClusterNode } from '../harness/cluster.ts';
import { Raw } from '../harness/raw/connection.ts';

const responseTimeoutMs = 2000;

/**
 * If the current scenario fails, prints each broker's view of each partition, the leader's end offset, and whether the
 * leader accepts a new record. This writes to every topic, so do not check their records afterwards.
 */
export function diagnoseOnFailure({ nodes }: Cluster): void {
  onTestFailed(async () => {
    for (const node of nodes.filter(({ isBroker, isRunning }) => isBroker && isRunning)) {
      const lines = await viewOf(node).catch((error) => [`node ${node.id}: ${error}`]);
      console.log(lines.join('\n'));
    }
  });
}

async function viewOf({ id, address }: ClusterNode) {
  const raw = await Raw.connect(address, { responseTimeoutMs });
  const metadata = await raw.request('Metadata', 12, { topics: null, allowAutoTopicCreation: false });
  const lines = [`node ${id} knows brokers ${metadata.brokers.map(({ nodeId }) => nodeId)}`];
  for (const { name, topicId, partitions } of metadata.topics) {
    for (const { partitionIndex, leaderId, leaderEpoch, isrNodes, replicaNodes } of partitions) {
      const view = `${name}-${partitionIndex}: leader ${leaderId}, epoch ${leaderEpoch}, ISR ${isrNodes} of ${replicaNodes}`;
      const state = leaderId === id ? `; ${await stateOf(address, name!, topicId, partitionIndex)}` : '';
      lines.push(`node ${id}: ${view}${state}`);
    }
  }
  raw.close();
  return lines;
}

/** Uses one connection per partition, since a pending request blocks later ones. */
async function stateOf(address: string, name: string, topicId: string, index: number) {
  const raw = await Raw.connect(address, { responseTimeoutMs });
  const ends = await raw
    .request('ListOffsets', 7, {
      replicaId: -1,
      topics: [{ name, partitions: [{ partitionIndex: index, timestamp: -1n }] }],
    })
    .catch(String);
  const end = typeof ends === 'string' ? ends : `${ends.topics[0]!.partitions[0]!.offset}`;
  const taken = await Promise.all(
    [1, -1].map(async (acks) => {
      const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from('diagnosis') }]);
      const produced = await raw
        .request('Produce', 13, {
          transactionalId: null,
          acks,
          timeoutMs: responseTimeoutMs / 2,
          topicData: [{ topicId, partitionData: [{ index, records }] }],
        })
        .catch(String);
      const code = typeof produced === 'string' ? produced : produced.responses[0]!.partitionResponses[0]!.errorCode;
      return `acks=${acks}: ${code}`;
    }),
  );
  raw.close();
  return `high watermark ${end}, ${taken.join(', ')}`;
}
