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
 *   --clients A,B   the clients besides Java
 */
import { test } from 'vitest';
import { type Command, typescript } from '../harness/commands.ts';
import { folder, goBuild, pythonWith } from '../harness/install.ts';
import { type Service, startService } from '../harness/service.ts';
import { step, suiteOptions, useCluster } from '../harness/suite.ts';
import { diagnoseOnFailure } from './diagnosis.ts';
import { kindsOf } from './support.ts';
import { startWriter } from './writer.ts';

const programs: Record<string, () => Command> = {
  librdkafka: () => [pythonWith('clients/librdkafka'), folder('clients/librdkafka', 'failover.py')],
  'franz-go': () => [goBuild('clients/franz-go'), 'failover'],
  kafkajs: () => typescript(folder('clients/kafkajs/failover.ts')),
};
const options = suiteOptions({
  kind: { type: 'string', default: 'samsa' },
  failures: { type: 'string', default: '6' },
  clients: { type: 'string', default: Object.keys(programs).join() },
});
const size = 3;
const kinds = kindsOf(options.kind, size);
const names = options.clients.split(',');

const cluster = useCluster(kinds, { settings: ['offsets.topic.num.partitions=3'] });
const services = new Map<string, Service>();
/** The Java client also administers the cluster. */
let java: Service;
let survived = 0;

step('clients produce and consume', async () => {
  diagnoseOnFailure(cluster);
  const commands = names.map((name) => programs[name]!());
  java = startWriter(cluster.address);
  for (const topic of ['java', ...names]) await java.ask(`create ${topic} 6 ${size} min.insync.replicas=2`);
  await java.ask('write java 5');
  await java.ask('follow');
  for (const [at, name] of names.entries()) {
    services.set(name, startService(name, [...commands[at]!, cluster.address]));
    await services.get(name)!.ask(`begin ${name}`);
  }
  await java.ask(`settle ${size}`);
});
for (let time = 0; time < Number(options.failures); time++) {
  const id = 1 + (time % size);
  const how = time % 2 === 0 ? 'kill' : 'stop';
  step(`${how} node ${id}`, async () => {
    diagnoseOnFailure(cluster);
    const node = cluster.node(id);
    await node[how]();
    await java.ask(`resume ${size - 1}`);
    await node.start();
    await java.ask(`settle ${size}`);
    survived += 1;
  });
}

// These checks are independent of each other, but meaningless after a failed step.
test.for(['java', ...names])('%s consumed everything it produced', async (name, { skip }) => {
  skip(survived < Number(options.failures), 'an earlier step failed');
  console.log(`${await (name === 'java' ? java.ask('check') : services.get(name)!.ask('end'))} records`);
});
