/**
 * Tests Flink's exactly-once sink. A job writes numbers in transactions that commit with its checkpoints, while the job
 * and the broker are killed. It resumes from its last checkpoint, and each number must end up in the topic exactly
 * once. `npm run test:compat -- flink`; AGAINST=kafka validates the suite against Apache Kafka.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startMortalBroker } from '../../harness/broker.ts';
import { flinkClassPath, npmInstall } from '../../harness/install.ts';
import { startJavaProcess } from '../../harness/java/jvm.ts';
import { runTool } from '../../harness/java/run-tool.ts';
import { leave, step, until } from '../../harness/wait.ts';

const count = 6000;
const perSecond = 500;
/** The packages that Flink's start script opens with --add-opens. */
const opens = ['java.lang', 'java.util', 'java.time', 'java.util.concurrent'].map(
  (name) => `--add-opens=java.base/${name}=ALL-UNNAMED`,
);

const { observe } = await import('../../clients/kafkajs/observer.ts');
const classPath = flinkClassPath();
const home = mkdtempSync(join(tmpdir(), 'flink-'));
const broker = await startMortalBroker(process.env.AGAINST ?? 'samsa');
let job;
try {
  const observer = await observe(broker.address);
  await observer.admin.createTopics({ topics: [{ topic: 'numbers', numPartitions: 2 }], waitForLeaders: false });
  const start = () => {
    const args = ['write', broker.address, 'numbers', `${count}`, `${perSecond}`, join(home, 'checkpoints')];
    job = startJavaProcess(classPath, 'Numbers', args, ['-Xmx1g', ...opens]);
  };
  const written = async () => [...(await observer.ends('numbers')).values()].reduce((sum, end) => sum + end, 0);
  const untilWritten = (part) => until(`${part} of the numbers`, async () => (await written()) > part * count, 60_000);

  await step('Flink writes records using its exactly-once Kafka sink', async () => {
    start();
    await untilWritten(0.15);
  });
  await step('Flink is killed, and resumes from its last checkpoint', async () => {
    await job.kill();
    start();
    await untilWritten(0.45);
  });
  await step('the broker is killed, and Flink recovers', async () => {
    await broker.restart();
    await untilWritten(0.7);
  });
  await step('after being killed a second time, Flink resumes and writes the remaining records', async () => {
    await job.kill();
    start();
    const late = sleep(90_000, 'nothing', { ref: false });
    const how = await Promise.race([job.exited, late]);
    if (how !== 0) throw new Error(`the job ended with ${how}`);
  });
  await step(`each of the ${count} numbers is written to the topic exactly once`, () =>
    runTool('Numbers', ['read', broker.address, 'numbers', `${count}`], { classPath }),
  );
  await observer.close();
} catch {
  console.log(`${job?.log().slice(-6000)}\n---\n${broker.log().slice(-4000)}`);
  process.exitCode = 1;
} finally {
  await job?.kill();
  await broker.stop().catch(() => {});
  rmSync(home, { recursive: true, force: true });
}
leave();
