/** Three combined broker and controller nodes, each with a replica of every partition. */

import type { ClusterNode } from '../../compat-tests/harness/cluster.ts';
import { startCluster } from '../support/brokers.ts';
import { holdMemory } from '../support/held-memory.ts';
import { figuresOf, type LoadSpec, runLoads } from '../support/load.ts';
import { verifyAll } from '../support/produce.ts';
import type { Scenario, Stoppable, Timing } from '../support/scenarios.ts';
import { Topics } from '../support/topics.ts';

interface Started extends Stoppable {
  readonly nodes: ClusterNode[];
  readonly topics: Topics[];
}

const SIZE = 3;
/** The number of partitions that each node leads. */
const PARTITIONS = 4;
const LOAD = { connections: 2, inFlight: 8, recordBytes: 1024, batchBytes: 65536 };

export default {
  title: `three nodes, 3 replicas, ${SIZE * PARTITIONS} partitions, raw loaders, 64 KB batches of 1 KB records, acks=all`,
  async start(name, where) {
    const cluster = await startCluster(name, where, SIZE);
    const topics = await Promise.all(cluster.nodes.map(({ address }) => Topics.connect(address)));
    return {
      nodes: cluster.nodes,
      topics,
      async stop() {
        for (const each of topics) each.close();
        await cluster.end();
      },
    };
  },
  run: produce,
} satisfies Scenario<Started>;

/** Runs a separate load generator for each node. It writes to a topic whose partitions are all led by that node. */
async function produce({ nodes, topics }: Started, timing: Timing) {
  holdMemory();
  const made = await Promise.all(
    nodes.map(({ id }, at) => {
      const others = nodes.filter((node) => node.id !== id).map((node) => node.id);
      return topics[at]!.create(PARTITIONS, {}, [id, ...others]);
    }),
  );
  const partitions = Array.from({ length: PARTITIONS }, (_, index) => index);
  const loads = nodes.map(
    ({ address }, at): LoadSpec => ['produce', { ...LOAD, address, topicId: made[at]!.topicId, partitions }],
  );
  const run = await runLoads({ pid: nodes.map(({ pid }) => pid) }, loads, timing);
  for (const [at, topic] of made.entries()) {
    await verifyAll(topic, [run.stopped[at]!]);
    await topic.delete();
  }
  return figuresOf(run);
}
