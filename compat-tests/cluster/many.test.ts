/**
 * Runs twelve brokers and 1,000 partitions with three replicas on one machine: `npm run test:compat -- many-brokers`.
 * Brokers are killed one at a time while a producer writes to every partition. After restarting, each broker must
 * automatically regain leadership of its partitions. Use `--brokers N` and `--partitions N` to change the counts.
 */
import { afterAll } from 'vitest';
import { Cluster } from '../harness/cluster.ts';
import { memoryMib } from '../harness/proc.ts';
import type { Service } from '../harness/service.ts';
import { step, suiteOptions } from '../harness/suite.ts';
import { startWriter } from './writer.ts';

const options = suiteOptions({
  brokers: { type: 'string', default: '12' },
  partitions: { type: 'string', default: '1000' },
});
const brokers = Number(options.brokers);
const replicas = 3;
const controllers = 3;
const everyMs = 500;

const cluster = new Cluster({ settings: ['leader.imbalance.check.interval.seconds=2'] });
let writer: Service;
afterAll(() => cluster.end());

const descriptions = Array.from({ length: brokers }, (_, at) => (at < controllers ? 'samsa' : 'samsa:broker'));
step(`${brokers} brokers form a cluster`, () => cluster.start(...descriptions));

step(`a producer writes to ${options.partitions} partitions with ${replicas} replicas each`, async () => {
  writer = startWriter(cluster.address);
  await writer.ask(`create many ${options.partitions} ${replicas} min.insync.replicas=2`);
  await writer.ask(`write many ${everyMs}`);
  await writer.ask(`settle ${brokers}`);
  await writer.ask('pauses');
  console.log(`${residentMb()} MB of memory in all`);
});

for (let id = 1; id <= brokers; id++) {
  step(
    `node ${id} (${id <= controllers ? 'broker,controller' : 'broker'}) rejoins the cluster after being killed`,
    async () => {
      const node = cluster.node(id);
      await node.kill();
      await writer.ask(`resume ${brokers - 1}`);
      console.log(`longest pause of a partition: ${await longestPause()} ms`);
      await node.start();
      await writer.ask(`balance ${brokers}`);
      console.log(`while it came back: ${await longestPause()} ms`);
    },
  );
}
step('every record is stored exactly once, in order, at its acknowledged offset', async () => {
  await writer.ask('check');
  console.log(`${residentMb()} MB of memory in all`);
});

async function longestPause() {
  return Math.max(...(await writer.ask('pauses')).split(' ').map((pause) => Number.parseInt(pause, 10)));
}

/** Returns the total resident memory of all nodes, in MB. */
function residentMb() {
  return Math.round(cluster.nodes.reduce((sum, { pid }) => sum + memoryMib(pid), 0));
}
