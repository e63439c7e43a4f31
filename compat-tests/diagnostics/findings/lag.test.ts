/** Consumer lag with real clients and Kafka's own tools, in real time. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished, test } from 'vitest';
import { startCluster } from '../../../src/index.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { type BodyOf, fetchJson, post } from '../../harness/http.ts';
import { runTool, tool } from '../../harness/java/run-tool.ts';
import { useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { LIBRARY_NAMES, startActors } from './actors.ts';

const FINDING_MS = 300_000;

const broker = await useBroker({ http: true });
const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

test('only the slow consumer of each library falls behind', async () => {
  const { address, url } = broker;
  await post(`${url}/topics`, { name: 'orders', partitions: 1 });
  const libraries = await Promise.all(LIBRARY_NAMES.map(startActors));
  onTestFinished(async () => void (await Promise.all(libraries.map((actors) => actors.kill()))));

  // The topic receives 20 records per second, and the slow consumers handle 10.
  for (const [at, library] of LIBRARY_NAMES.entries()) {
    for (const [speed, workMs] of Object.entries({ slow: 100, fast: 5 })) {
      const id = `${library}-${speed}`;
      libraries[at]!.start({ do: 'consume', id, address, group: id, topics: 'orders', protocol: 'classic', workMs });
    }
  }
  const behind = new Map<string | null, number>();
  const records = Array.from({ length: 10 }, () => ({ value: 'tea' }));
  const startMs = performance.now();
  for (let step = 1; performance.now() - startMs < FINDING_MS; step++) {
    await post(`${url}/produce`, { topic: 'orders', records });
    await sleep(startMs + step * 500 - performance.now());
    if (step % 10 !== 0) continue;
    for (const { code, groupId, text, advice } of (await fetchJson<BodyOf<'findingList'>>(`${url}/findings`))
      .findings) {
      if (code !== 'falling-behind' || behind.has(groupId)) continue;
      behind.set(groupId, step / 2);
      console.log(`after ${step / 2} s: ${text} ${advice}`);
    }
  }
  console.log(await outputOf(samsaCommand('group', 'describe', 'java-slow', 'java-fast', '-b', address)));

  assert.deepEqual([...behind.keys()].sort(), LIBRARY_NAMES.map((library) => `${library}-slow`).sort());
});

test("on four brokers, metrics, the CLI, HTTP and Kafka's tools agree for every type of group", async () => {
  const cluster = await startCluster({
    brokers: 4,
    topics: { orders: 12 },
    configs: { 'http.listeners': 'http://127.0.0.1:0' },
  });
  onTestFinished(() => cluster.close());
  const { address, httpUrl } = cluster.brokers[0]!;
  const fill = (count: number) =>
    cluster.produce(
      'orders',
      Array.from({ length: 12 * count }, (_, at) => ({ partition: at % 12, value: 'tea' })),
    );
  await fill(1);

  const actors = await startActors('librdkafka');
  onTestFinished(() => actors.kill());
  for (const protocol of ['classic', 'consumer'] as const) {
    const consumer = actors.start({
      do: 'consume',
      id: protocol,
      address,
      group: protocol,
      topics: 'orders',
      protocol,
    });
    await consumer.when('record', 12);
    await consumer.stop();
  }
  const shareTool = 'org.apache.kafka.tools.consumer.group.ShareGroupCommand';
  const reset = ['--reset-offsets', '--topic', 'orders', '--to-latest', '--execute'];
  await runTool(shareTool, ['--bootstrap-server', address, '--group', 'share', ...reset]);
  await fill(100);

  for (const group of ['classic', 'consumer', 'share']) {
    const series = new RegExp(`(?<=^kafka_\\w+group_lag\\{\\w+group="${group}".*\\} )\\d+`, 'gm');
    const scraped = async (): Promise<number> => {
      const pages = await Promise.all(
        cluster.brokers.map(async (each) => (await fetch(`${each.httpUrl}/metrics`)).text()),
      );
      return sum(pages.join('').match(series)?.map(Number) ?? []);
    };
    await until(`the metrics of ${group} add up`, async () => (await scraped()) === 1200);

    const [ofCli] = JSON.parse(await outputOf(samsaCommand('group', 'describe', group, '--json', '-b', address)));
    const ofHttp = await fetchJson<BodyOf<'groupDetails'>>(`${httpUrl}/groups/${group}`);
    const table = await runTool(group === 'share' ? shareTool : tool.groups, [
      '--bootstrap-server',
      address,
      '--describe',
      '--group',
      group,
    ]);
    const [header = [], ...rows] = table
      .split('\n')
      .filter((line) => /^GROUP| orders /.test(line))
      .map((line) => line.split(/ +/));
    const ofKafka = sum(rows.map((row) => Number(row[header.indexOf('LAG')])));
    assert.deepEqual([ofCli.type, ofCli.lag, ofHttp.lag, ofKafka], [group, 1200, 1200, 1200]);
  }
});
