/**
 * Tests Flink's exactly-once sink. A job writes numbers in transactions that commit with its checkpoints, while the job
 * and the broker are killed. It resumes from its last checkpoint, and each number must end up in the topic exactly
 * once. `--against kafka` validates the suite against Apache Kafka.
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { type Observer, observe } from '../../clients/kafkajs/observer.ts';
import { kindOf } from '../../harness/broker-process.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { compileJava, type JavaProcess, startJavaProcess } from '../../harness/java/jvm.ts';
import { runTool } from '../../harness/java/run-tool.ts';
import { step, suiteOptions, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';

const count = 6000;
const perSecond = 500;
/** The packages that Flink's start script opens with --add-opens. */
const opens = ['java.lang', 'java.util', 'java.time', 'java.util.concurrent'].map(
  (name) => `--add-opens=java.base/${name}=ALL-UNNAMED`,
);

const { against } = suiteOptions({ against: { type: 'string', default: 'samsa' } });
const broker = await useBroker({ kind: kindOf(against) });
const home = temporaryDirectory('flink');
let classPath: string;
let observer: Observer;
let job: JavaProcess;

beforeEach(({ onTestFailed }) => onTestFailed(() => console.log(job.log().slice(-6000))));
afterAll(() => Promise.all([job?.kill(), observer?.close()]));

beforeAll(async () => {
  classPath = compileJava('features/transactions', ['Numbers'], 'features/transactions/flink.pom.xml');
  observer = await observe(broker.address);
  await observer.admin.createTopics({ topics: [{ topic: 'numbers', numPartitions: 2 }], waitForLeaders: false });
});

const start = () => {
  const args = ['write', broker.address, 'numbers', `${count}`, `${perSecond}`, join(home, 'checkpoints')];
  job = startJavaProcess(classPath, 'Numbers', args, ['-Xmx1g', ...opens]);
};
const written = async () => [...(await observer.ends('numbers')).values()].reduce((sum, end) => sum + end, 0);
const untilWritten = (part: number) =>
  until(`${part} of the numbers`, async () => (await written()) > part * count, 60_000);

step('Flink writes records using its exactly-once Kafka sink', async () => {
  start();
  await untilWritten(0.15);
});

step('Flink is killed, and resumes from its last checkpoint', async () => {
  await job.kill();
  start();
  await untilWritten(0.45);
});

step('the broker is killed, and Flink recovers', async () => {
  await broker.restart();
  await untilWritten(0.7);
});

step('after being killed a second time, Flink resumes and writes the remaining records', async () => {
  await job.kill();
  start();
  const late = sleep(90_000, 'nothing', { ref: false });
  const how = await Promise.race([job.exited, late]);
  if (how !== 0) throw new Error(`the job ended with ${how}`);
});

step(`each of the ${count} numbers is written to the topic exactly once`, () =>
  runTool('Numbers', ['read', broker.address, 'numbers', `${count}`], { classPath }),
);
