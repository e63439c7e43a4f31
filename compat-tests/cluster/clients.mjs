/**
 * Clients of four languages go on by themselves while nodes fail, with the settings that they have by default: `npm run test:compat -- cluster-clients --full`.
 * Each has a producer that writes numbered records, one after the other, and a group that reads them, and supports two commands:
 *
 * begin TOPIC   starts both
 * end           ends the producer, waits until the group has read all that was acknowledged, and returns the number of records; a
 *               request that failed for good is an error
 *
 *   --kind KIND       `samsa`, `kafka`, or one for each node: `samsa,kafka,samsa`
 *   --failures N      nodes that are killed, and then stopped, one at a time (6)
 *   --only NAME,…     selects clients
 */
import { parseArgs } from 'node:util';
import { ensureBuilt, ensureInstalled } from '../../scripts/bootstrap.mjs';
import { startJavaService } from '../support/java-service.mjs';
import { Cluster } from '../support/nodes.mjs';
import { step } from '../support/scenarios.mjs';
import { startService } from '../support/service.mjs';
import { clusterClassPath, folder, goBuild, npmInstall, pythonWith } from '../support/tools.mjs';

const programs = {
  librdkafka: () => [pythonWith('librdkafka'), folder('librdkafka', 'failover.py')],
  'franz-go': () => [goBuild('franz-go'), 'failover'],
  kafkajs: () => {
    npmInstall('kafkajs');
    return [process.execPath, folder('kafkajs', 'failover.mjs')];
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

ensureInstalled();
await ensureBuilt();
const commands = names.map((name) => programs[name]());
const cluster = new Cluster({ settings: ['offsets.topic.num.partitions=3'] });
const services = new Map();
let java;
try {
  await cluster.start(...Array.from({ length: size }, (_, at) => kinds[at % kinds.length]));
  // The Java client also administers the cluster.
  java = startJavaService(clusterClassPath(), 'Writer', [], [cluster.address]);
  await step('clients write and read', async () => {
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
