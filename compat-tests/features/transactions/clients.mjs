/**
 * Runs the scenarios of scenarios.mjs with the unmodified transactional producers of other clients: `npm run
 * test:compat -- transactions`.
 *
 *   --against HOST:PORT  uses a running broker (Apache Kafka, to validate the scenarios)
 *   --only CLIENT,…      selects clients
 */
import { parseArgs } from 'node:util';
import { startSamsa } from '../../harness/broker.ts';
import { npmInstall } from '../../harness/install.ts';
import { startService } from '../../harness/service.ts';
import { fresh } from '../../harness/wait.ts';
import { programs } from './programs.mjs';
import { readByAll, scenarios } from './scenarios.mjs';

const scenarioLimitMs = 60_000;

const { values: options } = parseArgs({ options: { against: { type: 'string' }, only: { type: 'string' } } });
const names = options.only?.split(',') ?? Object.keys(programs);

const commands = new Map(names.map((name) => [name, programs[name]()]));
const broker = options.against === undefined ? await startSamsa() : { address: options.against, stop: async () => {} };
const { observe } = await import('../../clients/kafkajs/observer.ts');
const observer = await observe(broker.address);
const clients = new Map();
let failed = 0;
try {
  const start = (name) => startService(name, [...commands.get(name), broker.address]);
  for (const name of names) clients.set(name, { one: start(name), other: start(name) });
  // Limit how many clients run at once. They spend most of their time waiting, but two CPU cores still cannot run them
  // all.
  const queue = [...clients];
  const worker = async () => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) await runClient(...next);
  };
  await Promise.all([worker(), worker(), worker()]);
  await run('every client reads what every client has written', () => readByAll(clients, topic));
} finally {
  for (const { one, other } of clients.values()) for (const service of [one, other]) service.kill();
  await observer.close();
  await broker.stop().catch((error) => {
    failed += 1;
    console.log(`not ok the broker stops cleanly: ${error.message.slice(-8000).replaceAll('\n', ' | ')}`);
  });
}
process.exit(failed === 0 ? 0 : 1);

async function runClient(name, services) {
  for (const [what, scenario] of Object.entries(scenarios)) {
    await run(`${name}: ${what}`, () => scenario({ ...services, topic }));
  }
}

async function run(what, work) {
  const startedAt = Date.now();
  const late = new Promise((_, reject) => {
    setTimeout(reject, scenarioLimitMs, new Error(`timed out after ${scenarioLimitMs} ms`)).unref();
  });
  try {
    await Promise.race([work(), late]);
    console.log(`ok ${what}`);
  } catch (error) {
    failed += 1;
    console.log(`not ok ${what}: ${String(error?.stack ?? error).replaceAll('\n', ' | ')}`);
  }
  console.log(`# ${((Date.now() - startedAt) / 1000).toFixed(1)} s`);
}

async function topic() {
  const name = fresh('transactions');
  await observer.admin.createTopics({ topics: [{ topic: name, numPartitions: 2 }], waitForLeaders: false });
  // Wait until the partitions have leaders, because Apache Kafka responds to CreateTopics before its broker has become
  // their leader.
  await observer.ends(name);
  return name;
}
