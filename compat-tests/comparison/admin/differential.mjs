/**
 * Sends the same generated Java Admin client calls to Samsa and to Apache Kafka, each with its authorizer, and compares
 * results and errors: `npm run test:compat -- admin --full`. SEED selects the calls and CALLS sets their number. SEED
 * may be a comma-separated list; each seed gets new brokers. Intentional differences are in known-differences.mjs.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { adminClassPath } from '../../harness/install.ts';
import { loggingJvm, quickJvm } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import { knownDifferences } from './known-differences.mjs';

const { SEED = '1', CALLS = '400' } = process.env;
/** Both brokers use the same settings, so that the configs they report can be compared. */
const settings = [
  'node.id=1',
  'process.roles=broker,controller',
  'controller.listener.names=CONTROLLER',
  'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'offsets.topic.replication.factor=1',
  'transaction.state.log.replication.factor=1',
  'transaction.state.log.min.isr=1',
  'share.coordinator.state.topic.replication.factor=1',
  'share.coordinator.state.topic.min.isr=1',
  'group.initial.rebalance.delay.ms=0',
];

const classPath = adminClassPath();
for (const seed of SEED.split(',')) await compareCalls(seed);

async function compareCalls(seed) {
  const directories = mkdtempSync(join(tmpdir(), 'admin-calls-'));
  const dirs = (broker) => ['first', 'second'].map((name) => join(directories, broker, name));
  const [port, controllerPort] = [await freePort(), await freePort()];
  const kafka = await startKafka({ java: loggingJvm, settings, logDirs: dirs('kafka') });
  const listeners = `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`;
  const samsa = await startSamsa({
    home: { data: join(directories, 'samsa'), port },
    settings: [...settings, `listeners=${listeners}`, `advertised.listeners=${listeners}`, `log.dirs=${dirs('samsa')}`],
  });
  const counts = { same: 0, known: 0, unknown: 0 };
  let isWhole = false;
  try {
    const both = [`${samsa.address},127.0.0.1:${controllerPort}`, `${kafka.address},${kafka.controllerAddress}`];
    const args = ['-cp', classPath, 'AdminCalls', ...both, seed, CALLS];
    const child = spawn('java', [...quickJvm, ...args], { stdio: ['ignore', 'ignore', 'pipe'] });
    const ended = new Promise((resolve) => child.once('close', resolve));
    for await (const line of createInterface({ input: child.stderr })) compare(line, counts);
    isWhole = (await ended) === 0;
    console.log(`${isWhole ? 'ok' : 'not ok'} seed ${seed}: all calls completed`);
  } finally {
    await kafka.stop();
    await samsa.stop();
    rmSync(directories, { recursive: true, force: true });
  }
  const { same, known, unknown } = counts;
  console.log(
    `${unknown === 0 && same > 0 ? 'ok' : 'not ok'} seed ${seed}: ${same} identical results, ${known} known differences, ${unknown} unexpected differences`,
  );
  if (unknown > 0 || same === 0 || !isWhole) process.exitCode = 1;
}

function compare(line, counts) {
  if (line.startsWith('same ')) {
    counts.same += 1;
    return;
  }
  if (!line.startsWith('differs ')) {
    console.log(`# ${line}`);
    return;
  }
  const [what, ours, theirs] = line.replace(/^differs /, '').split('\t');
  const difference = knownDifferences.find((each) => each.isIt(what, ours, theirs));
  if (difference === undefined) {
    counts.unknown += 1;
    console.log(`# ${what}\n#   samsa ${ours}\n#   kafka ${theirs}`);
  } else counts.known += 1;
}
