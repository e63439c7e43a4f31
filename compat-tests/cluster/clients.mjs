/**
 * Clients in four languages must survive node failures with default settings: `npm run test:compat -- cluster-clients
 * --full`. Each runs a producer of sequentially numbered records and a consumer group, and supports two commands:
 *
 * - `begin TOPIC`: starts the producer and the group
 * - `end`: stops the producer, waits until the group has read all acknowledged records, and returns their count. A
 *   permanently failed request is an error
 *
 *   --kind KIND     `samsa`, `kafka`, or one per node: `samsa,kafka,samsa`
 *   --failures N    how many nodes to kill, and then to stop, one at a time (6)
 *   --only NAME,…   selects clients
 */
import { parseArgs } from 'node:util';
import { Cluster } from '../harness/cluster.ts';
import { clusterClassPath, folder, goBuild, npmInstall, pythonWith } from '../harness/install.ts';
import { startJavaService } from '../harness/java/jvm.ts';
import { startService } from '../harness/service.ts';
import { step } from '../harness/wait.ts';

const programs = {
  librdkafka: () => [pythonWith('clients/librdkafka'), folder('clients/librdkafka', 'failover.py')],
  'franz-go': () => [goBuild('clients/franz-go'), 'failover'],
  kafkajs: () => {
    return [process.execPath, folder('clients/kafkajs', 'failover.mjs')];
  },
};
const { values: options } = parseArgs({
  options: {
    kind: { type: 'string', default: 'samsa' },
    failures: { type: 'string', default: '6' },
    only: { type: 'string', default: Object.keys(programs).join() },
  },
});
const size = 3;
const kinds = options.kind.split(',');
const names = options.only.split(',');

const commands = names.map((name) => programs[name]());
const cluster = new Cluster({ settings: ['offsets.topic.num.partitions=3'] });
const services = new Map();
let java;
try {
  await cluster.start(...Array.from({ length: size }, (_, at) => kinds[at % kinds.length]));
  // The Java client is also used for administrative operations on the cluster.
  java = startJavaService(clusterClassPath(), 'Writer', [], [cluster.address]);
  await step('clients produce and consume', async () => {
    for (const topic of ['java', ...names]) await java.ask(`create ${topic} 6 ${size} min.insync.replicas=2`);
    await java.ask('write java 5');
    await java.ask('follow');
    for (const [at, name] of names.entries()) {
      services.set(name, startService(name, [...commands[at], cluster.address]));
      await services.get(name).ask(`begin ${name}`);
    }
    await java.ask(`settle ${size}`);
  });
  for (let time = 0; time < Number(options.failures); time++) {
    const node = cluster.nodes[time % size];
    const how = time % 2 === 0 ? 'kill' : 'stop';
    await step(`${how} node ${node.id}`, async () => {
      await node[how]();
      await java.ask(`resume ${size - 1}`);
      await node.start();
      await java.ask(`settle ${size}`);
    });
  }
  const ends = [
    ['java', () => java.ask('check')],
    ...Array.from(services, ([name, { ask }]) => [name, () => ask('end')]),
  ];
  for (const [name, end] of ends) {
    const isWhole = step(`${name} consumed everything it produced`, async () =>
      console.log(`# ${await end()} records`),
    );
    // Keep checking the other clients after a failure.
    await isWhole.catch(() => {
      process.exitCode = 1;
    });
  }
} catch {
  // The failed step has already printed the reason.
  process.exitCode = 1;
  const { diagnose } = await import('./diagnosis.mjs');
  console.log((await diagnose(cluster.nodes)).join('\n'));
} finally {
  for (const service of services.values()) service.kill();
  java?.kill();
  await cluster.end();
}
