/**
 * Apache Kafka's Java client, whose scenarios are in Scenarios.java, and the tools that are built on it.
 *
 * To time the broker with the performance tools, pass `--warmup-records`: their first seconds measure a cold JVM.
 */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import { performance, runTool, tool } from '../../harness/java/run-tool.ts';
import { fresh } from '../../harness/random.ts';
import { testScenarios, useBrokerUnderTest } from '../scenarios.ts';

const broker = await useBrokerUnderTest();
const server = ['--bootstrap-server', broker.address];

await testScenarios('java', broker);

test('topics tool: create, describe, delete', async () => {
  const topic = fresh('tool');
  await runTool(tool.topics, [
    ...server,
    '--create',
    '--topic',
    topic,
    '--partitions',
    '3',
    '--config',
    'retention.ms=9000000',
  ]);
  const described = await runTool(tool.topics, [...server, '--describe', '--topic', topic]);
  assert.match(described, /PartitionCount: 3\s+ReplicationFactor: 1\s+Configs: .*retention\.ms=9000000/);
  await runTool(tool.topics, [...server, '--delete', '--topic', topic]);
  assert.ok(!(await runTool(tool.topics, [...server, '--list'])).includes(topic));
});

test('console producer and consumer', async () => {
  const topic = fresh('console');
  const lines = Array.from({ length: 50 }, (_, i) => `k${i}:line ${i}`);
  const keys = ['--reader-property', 'parse.key=true', '--reader-property', 'key.separator=:'];
  await runTool(tool.consoleProducer, [...server, '--topic', topic, ...keys], { input: `${lines.join('\n')}\n` });
  const printed = ['--formatter-property', 'print.key=true', '--formatter-property', 'key.separator=:'];
  const end = ['--from-beginning', '--max-messages', '50', '--timeout-ms', '30000'];
  const read = await runTool(tool.consoleConsumer, [...server, '--topic', topic, ...printed, ...end]);
  assert.deepEqual(read.trim().split('\n'), lines);
});

test('verifiable producer and consumer', async () => {
  const topic = fresh('verifiable');
  await runTool(tool.topics, [...server, '--create', '--topic', topic, '--partitions', '1']);
  const written = await runTool(tool.verifiableProducer, [
    ...server,
    '--topic',
    topic,
    '--max-messages',
    '1000',
    '--acks',
    '-1',
  ]);
  const events = written
    .trim()
    .split('\n')
    .map((line): { name: string; offset?: number } => JSON.parse(line));
  const offsets = events.filter(({ name }) => name === 'producer_send_success').map(({ offset }) => offset);
  assert.deepEqual(
    offsets,
    Array.from({ length: 1000 }, (_, i) => i),
  );
  const args = [
    ...server,
    '--topic',
    topic,
    '--group-id',
    fresh('group'),
    '--max-messages',
    '1000',
    '--reset-policy',
    'earliest',
  ];
  const committed = /"name":"offsets_committed"[^\n]*"offset":1000|"offset":1000[^\n]*"name":"offsets_committed"/;
  const read = await runTool(tool.verifiableConsumer, args, { until: (out) => committed.test(out) });
  const counts = [
    ...read.matchAll(/"name":"records_consumed".*?"count":(\d+)|"count":(\d+).*?"name":"records_consumed"/g),
  ];
  assert.match(read, /"name":"shutdown_complete"|offsets_committed/);
  assert.equal(
    counts.reduce((sum, [, a, b]) => sum + Number(a ?? b), 0),
    1000,
  );
});

test('group and offset tools', async () => {
  const topic = fresh('lag');
  const group = fresh('lag-group');
  const input = `${Array.from({ length: 20 }, (_, i) => i).join('\n')}\n`;
  await runTool(tool.consoleProducer, [...server, '--topic', topic], { input });
  const consume = [
    '--topic',
    topic,
    '--group',
    group,
    '--from-beginning',
    '--max-messages',
    '20',
    '--timeout-ms',
    '30000',
  ];
  await runTool(tool.consoleConsumer, [...server, ...consume]);
  const described = await runTool(tool.groups, [...server, '--describe', '--group', group]);
  // Output columns: GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG …
  assert.match(described, new RegExp(`${group}\\s+${topic}\\s+0\\s.*\\b20\\s+20\\s+0\\s`));
  await runTool(tool.groups, [...server, '--delete', '--group', group]);
  assert.ok(!(await runTool(tool.groups, [...server, '--list'])).includes(group));
  const offsets = await runTool(tool.offsets, [...server, '--topic', topic]);
  assert.equal(offsets.trim(), `${topic}:0:20`);
});

test('performance tools', async () => {
  const { produced, consumed } = await performance(broker.address, fresh('perf'), 200_000);
  console.log(produced.trim().split('\n').at(-1));
  assert.match(produced, /200000 records sent/);
  const figures = consumed.trim().split('\n').at(-1)!.split(',');
  // Output columns: start, end, MB, MB/s, records, …
  assert.equal(Number(figures[4]), 200_000);
});
