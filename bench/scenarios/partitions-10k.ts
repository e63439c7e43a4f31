import { startCluster } from '../support/brokers.ts';
import { residentMb } from '../support/proc.ts';
import type { ColdScenario } from '../support/scenarios.ts';
import { sleep } from '../support/sleep.ts';
import { Topics } from '../support/topics.ts';

export default {
  title: 'one node creates 10,000 partitions, and restarts after a clean shutdown; then resident memory when idle',
  maxRounds: 3,
  isCold: true,
  async run(name, { seconds }, where) {
    const cluster = await startCluster(name, where, 1);
    const node = cluster.node(1);
    const create = async (count: number, partitions: number) => {
      const topics = await Topics.connect(node.address);
      for (let made = 0; made < count; made++) await topics.create(partitions);
      topics.close();
    };
    try {
      const createdAt = performance.now();
      await create(20, 500);
      const createSeconds = (performance.now() - createdAt) / 1000;
      await node.stop();
      const startedAt = performance.now();
      await node.start();
      // A new partition is served only after the metadata of the existing ones has been applied.
      await create(1, 1);
      const restartSeconds = (performance.now() - startedAt) / 1000;
      await sleep(seconds);
      return { createSeconds, restartSeconds, idleMb: residentMb(node.pid) };
    } finally {
      await cluster.end();
    }
  },
} satisfies ColdScenario;
