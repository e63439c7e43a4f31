/** Lets Spring and Kafka Connect fail on a message, and follows the dead letter that they write in Chromium. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { afterAll, onTestFinished, test } from 'vitest';
import { startConnectWorker } from '../../clients/connect/worker.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf } from '../../harness/commands.ts';
import { post } from '../../harness/http.ts';
import { aptInstall } from '../../harness/install.ts';
import { compileJava, startJavaProcess } from '../../harness/java/jvm.ts';
import { useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { closeBrowser, onPage } from './browser.ts';

const UNREADABLE = 'twelve EUR';

const broker = await useBroker({ http: true });

afterAll(closeBrowser);

/** Each framework starts reading `topic`, and resolves with its process. */
const frameworks = {
  Spring: {
    errorHeader: 'kafka_dlt-exception-stacktrace',
    error: /NumberFormatException/,
    start(topic: string) {
      const classPath = compileJava('features/console', ['SpringBilling'], 'features/console/spring.pom.xml');
      return Promise.resolve(startJavaProcess(classPath, 'SpringBilling', [broker.address, topic]));
    },
  },
  Connect: {
    errorHeader: '__connect.errors.exception.stacktrace',
    error: /Unrecognized token 'twelve'/,
    async start(topic: string) {
      const worker = await startConnectWorker(broker.address, 'workers', [
        'key.converter=org.apache.kafka.connect.storage.StringConverter',
        'value.converter=org.apache.kafka.connect.json.JsonConverter',
        'value.converter.schemas.enable=false',
      ]);
      const config = {
        'connector.class': 'org.apache.kafka.connect.file.FileStreamSinkConnector',
        topics: topic,
        file: join(temporaryDirectory('sink'), 'amounts'),
        'errors.tolerance': 'all',
        'errors.deadletterqueue.topic.name': `${topic}-dlt`,
        'errors.deadletterqueue.context.headers.enable': 'true',
      };
      await until('the connector', () => worker.rest('PUT', '/connectors/sink/config', config).catch(() => false));
      return worker;
    },
  },
};

async function placementIn(topic: string): Promise<string[]> {
  const output = await outputOf(['kcat', '-Ceq', '-b', broker.address, '-t', topic, '-f', '%p:%o %k %s\\n']);
  return output.split('\n').filter(Boolean);
}

test.each(Object.entries(frameworks))(
  'a dead letter of %s shows its error, links to the original, and returns to its partition',
  async (name, { start, errorHeader, error }) => {
    aptInstall('kcat');
    const topic = name.toLowerCase();
    for (const each of [topic, `${topic}-dlt`]) await post(`${broker.url}/topics`, { name: each, partitions: 3 });
    // The Java client's partitioner would choose partition 1 for this key.
    const records = ['12.50', UNREADABLE, '13.00'].map((value) => ({ partition: 2, key: 'a', value }));
    await post(`${broker.url}/produce`, { topic, records });

    const application = await start(topic);
    onTestFinished(async () => void (await application.kill()));
    await until('the dead letter', async () => (await placementIn(`${topic}-dlt`)).length > 0);
    await application.stop();

    await onPage(`${broker.url}/#/topics/${topic}-dlt`, async (page) => {
      await page.getByRole('button', { name: 'Send to a topic' }).click();
      await page.getByRole('button', { name: 'Send 1 record' }).click();
      await page.getByText(`Sent 1 record to ${topic}`).waitFor();
      assert.deepEqual((await placementIn(topic)).slice(3), [`2:3 a ${UNREADABLE}`]);

      await page.getByRole('row', { name: UNREADABLE }).getByRole('button').click();
      const header = page.locator(`dt:text-is("${errorHeader}") + dd`);
      await header.getByRole('button', { name: /Show all \d+ lines/ }).click();
      assert.match((await header.locator('pre').textContent())!, error);

      await page.getByRole('link', { name: `${topic} 2:1` }).click();
      await page.getByLabel('Record 2:1').getByText(UNREADABLE).waitFor();
    });
  },
);
