/** The longest time that any partition takes no writes when a node of three fails or is stopped. */

import { startWriter } from '../../compat-tests/cluster/writer.ts';
import { startCluster } from '../support/brokers.ts';
import type { ColdScenario } from '../support/scenarios.ts';
import { sleep } from '../support/sleep.ts';

const SIZE = 3;

export default {
  title: 'three nodes, 12 partitions, Java producer, acks=all: the longest pause when a node is killed or stopped',
  maxRounds: 3,
  isCold: true,
  async run(name, { seconds }, where) {
    const cluster = await startCluster(name, where, SIZE);
    const writer = startWriter(cluster.address);
    const pauseAfter = async (action: 'kill' | 'stop', isController: boolean) => {
      await Promise.all(cluster.nodes.filter(({ isRunning }) => !isRunning).map((node) => node.start()));
      await writer.ask(`settle ${SIZE}`);
      await writer.ask(`resume ${SIZE}`);
      await sleep(seconds);
      const controller = Number(await writer.ask('controller'));
      // Reading the pauses resets them.
      await writer.ask('pauses');
      await cluster.nodes.find(({ id }) => (id === controller) === isController)![action]();
      await writer.ask(`resume ${SIZE - 1}`);
      return Math.max(...(await writer.ask('pauses')).split(' ').map(Number.parseFloat));
    };
    try {
      await writer.ask(`create orders 12 ${SIZE} min.insync.replicas=2`);
      await writer.ask('write orders 10');
      return {
        brokerKilledMs: await pauseAfter('kill', false),
        controllerKilledMs: await pauseAfter('kill', true),
        nodeStoppedMs: await pauseAfter('stop', false),
      };
    } finally {
      writer.kill();
      await cluster.end();
    }
  },
} satisfies ColdScenario;
