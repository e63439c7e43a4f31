/**
 * Runs twelve brokers and 1,000 partitions with three replicas on one machine: `npm run test:compat -- many-brokers`.
 * Brokers are killed one at a time while a producer writes to every partition. After restarting, each broker must
 * automatically regain leadership of its partitions. Use `--brokers N` and `--partitions N` to change the counts.
 */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Cluster } from '../harness/cluster.ts';
import { clusterClassPath } from '../harness/install.ts';
import { startJavaService } from '../harness/java/jvm.ts';
import { step } from '../harness/wait.ts';

const { values: options } = parseArgs({
  options: { brokers: { type: 'string', default: '12' }, partitions: { type: 'string', default: '1000' } },
});
const brokers = Number(options.brokers);
const replicas = 3;
const controllers = 3;
const everyMs = 500;

const cluster = new Cluster({ settings: ['leader.imbalance.check.interval.seconds=2'] });
let writer;
try {
  const descriptions = Array.from({ length: brokers }, (_, at) => (at < controllers ? 'samsa' : 'samsa:broker'));
  await step(`${brokers} brokers form a cluster`, () => cluster.start(...descriptions));
  writer = startJavaService(clusterClassPath(), 'Writer', [], [cluster.address]);
  await step(`a producer writes to ${options.partitions} partitions with ${replicas} replicas each`, async () => {
    await writer.ask(`create many ${options.partitions} ${replicas} min.insync.replicas=2`);
    await writer.ask(`write many ${everyMs}`);
    await writer.ask(`settle ${brokers}`);
    await writer.ask('pauses');
  });
  console.log(`# ${residentMb()} MB of memory in all`);
  for (const node of cluster.nodes) {
    await step(`node ${node.id} (${node.roles}) rejoins the cluster after being killed`, async () => {
      await node.kill();
      await writer.ask(`resume ${brokers - 1}`);
      console.log(`# longest pause of a partition: ${await longestPause()} ms`);
      await node.start();
      await writer.ask(`balance ${brokers}`);
      console.log(`# while it came back: ${await longestPause()} ms`);
    });
  }
  await step('every record is stored exactly once, in order, at its acknowledged offset', () => writer.ask('check'));
  console.log(`# ${residentMb()} MB of memory in all`);
} catch {
  // The failed step has already printed the reason.
  process.exitCode = 1;
} finally {
  writer?.kill();
  await cluster.end();
}

async function longestPause() {
  return Math.max(...(await writer.ask('pauses')).split(' ').map((pause) => Number.parseInt(pause, 10)));
}

/** Returns the total resident memory of all nodes, in MB. */
function residentMb() {
  const sizes = cluster.nodes.map(({ pid }) => /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1]);
  return Math.round(sizes.reduce((sum, kb) => sum + Number(kb), 0) / 1024);
}
