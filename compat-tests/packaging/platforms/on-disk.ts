/**
 * `node scripts/run.mjs compat-tests/packaging/platforms/on-disk.ts`: runs the built broker on this machine's own disk.
 * CI runs it on macOS and Windows, and `platforms.test.ts` on what Linux can imitate. It is a plain program, because
 * the suites need process groups, which Windows lacks.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { startBroker } from '../../harness/broker.ts';
import { until } from '../../harness/wait.ts';
import { SETTINGS, Workload } from './workload.ts';

const TIMEOUT_MS = 300_000;

const options = { settings: SETTINGS, startTimeoutMs: TIMEOUT_MS };
const broker = await startBroker(options);
process.once('uncaughtExceptionMonitor', () => console.error(broker.log.slice(-3000)));
const workload = await Workload.start(broker.port);

console.log('segments are compacted and expire, and a topic is deleted and created again');
const isDone = async () => {
  for (let round = 0; round < 30; round++) await Promise.all([workload.write(), setTimeout(100)]);
  await workload.recreate();
  const { compacted, expired } = await workload.check();
  return compacted > 0 && expired > 0;
};
await until('compaction and retention', isDone, TIMEOUT_MS);

console.log('a second broker on the same directory refuses to start');
await assert.rejects(startBroker({ ...options, logDirs: broker.logDirs }), /is in use by another broker/);

const ignoresCase = existsSync(join(broker.data, 'META.PROPERTIES'));
console.log(`a topic that differs only in case is ${ignoresCase ? 'refused' : 'created'}`);
const created = workload.admin.createTopics({ topics: [{ topic: 'Kept', numPartitions: 1 }] });
const isInvalidTopic = ({ errors }: { errors: { type: string }[] }) => errors[0]?.type === 'INVALID_TOPIC_EXCEPTION';
if (ignoresCase) await assert.rejects(created, isInvalidTopic);
else assert.ok(await created);

console.log('every acknowledged record is accounted for after a kill, with 300 more partitions');
assert.ok(await workload.admin.createTopics({ topics: [{ topic: 'wide', numPartitions: 300 }], timeout: TIMEOUT_MS }));
await broker.restart();
await workload.write();
console.log(await workload.check());

console.log('no error was logged, except by the second broker');
assert.doesNotMatch(broker.log, /"level":"(error|fatal)".*/);

await workload.close();
await broker.kill();
// A kafkajs consumer that was disconnected during a restart keeps reconnecting.
process.exit();
