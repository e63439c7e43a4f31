/**
 * Runs the same `samsa-kafka/queue` scenarios against Samsa and Apache Kafka.
 *
 *   --only samsa|kafka
 */
import { parseArgs } from 'node:util';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { importBundled } from '../../harness/bundle.mjs';

const { values: options } = parseArgs({ options: { only: { type: 'string' } } });
const LIMIT_MS = 120_000;

const { adminOf } = await importBundled('compat-tests/features/queue/admin.ts', 'queue-admin');
const { SHORT_LOCK_MS, workerScenarios } = await import('./worker-scenarios.mjs');
const settings = [
  `group.share.min.record.lock.duration.ms=${SHORT_LOCK_MS}`,
  'offsets.topic.num.partitions=2',
  'transaction.state.log.num.partitions=2',
  'share.coordinator.state.topic.num.partitions=2',
];

async function runAgainst(name, start) {
  const broker = await start({ settings });
  const admin = adminOf(broker.address);
  const queues = [];
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`not done within ${LIMIT_MS} ms`)), LIMIT_MS);
  });
  const run = async ([what, scenario]) => {
    try {
      await Promise.race([scenario(), late]);
      console.log(`ok ${name}: ${what}`);
    } catch (error) {
      console.log(`not ok ${name}: ${what}: ${String(error?.stack ?? error).replaceAll('\n', ' | ')}`);
      process.exitCode = 1;
    }
  };
  try {
    // The first scenario checks that a closing worker leaves its group, for which a worker allows only 2 s. So it runs
    // after the others, whose start keeps the machine busy.
    const [first, ...others] = Object.entries(workerScenarios(name, broker.address, admin, queues));
    await Promise.all(others.map(run));
    await run(first);
  } finally {
    clearTimeout(timer);
    await Promise.all(queues.map((each) => each.close({ force: true })));
    admin.close();
    await (name === 'kafka' ? broker.kill() : broker.stop());
  }
}

const brokers = Object.entries({ samsa: startSamsa, kafka: startKafka });
await Promise.all(brokers.filter(([name]) => (options.only ?? name) === name).map((each) => runAgainst(...each)));
