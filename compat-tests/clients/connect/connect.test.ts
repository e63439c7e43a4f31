/**
 * Tests Kafka Connect in distributed mode, with two workers and Kafka's file connectors. Lines are written continuously
 * while workers and the broker are killed. `--against kafka` validates the suite against Apache Kafka.
 *
 * Each line must appear in its topic, in the order of its file, and in the sink's file. The suite also reads, alters
 * and resets offsets over REST. After a connector is deleted, a worker may still write UNASSIGNED over a task's
 * tombstone.
 *
 * Not covered: `exactly.once.source.support`.
 */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { kindOf } from '../../harness/broker-process.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { step, suiteOptions, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { type Observer, observe } from '../kafkajs/observer.ts';
import { createConnectCluster } from './cluster.ts';
import { createLines } from './lines.ts';

const { against } = suiteOptions({ against: { type: 'string', default: 'samsa' } });
const groupId = 'cluster';
/** Only a single-partition topic preserves the line order of its file. */
const sources: Record<string, number> = { 'lines-a': 1, 'lines-b': 3, 'lines-c': 1 };
const sinkTasks = 3;
const allTasks = Object.keys(sources).length + sinkTasks;
const brokerSettings = ['group.min.session.timeout.ms=1000'];
const string = 'org.apache.kafka.connect.storage.StringConverter';

const broker = await useBroker({ kind: kindOf(against), settings: brokerSettings });
let observer: Observer;
const lines = createLines(temporaryDirectory('connect'), sources, () => observer);
const cluster = createConnectCluster(broker.address, groupId, () => observer, [
  `key.converter=${string}`,
  `value.converter=${string}`,
  'offset.storage.partitions=5',
  'status.storage.partitions=2',
  'offset.flush.interval.ms=500',
  'session.timeout.ms=3000',
  'heartbeat.interval.ms=500',
  'scheduled.rebalance.max.delay.ms=1000',
  'connector.client.config.override.policy=All',
  'consumer.session.timeout.ms=3000',
  'consumer.heartbeat.interval.ms=500',
]);

beforeAll(async () => {
  observer = await observe(broker.address);
});
beforeEach(({ onTestFailed }) => onTestFailed(() => console.log(cluster.logs())));
afterAll(() => observer.close());

step('two workers form one group with protocol type "connect"', async () => {
  await Promise.all([cluster.start(1), cluster.start(2)]);
  await cluster.groupHas(2);
  const { groups } = await observer.admin.listGroups();
  const listed = groups.find((group) => group.groupId === groupId);
  assert.deepEqual(listed, { groupId, protocolType: 'connect' });
  assert.equal((await observer.group(groupId)).protocol, 'sessioned');
});

step('the internal topics are compacted and have the requested number of partitions', async () => {
  for (const [what, partitions] of Object.entries({ config: 1, offset: 5, status: 2 })) {
    const topic = `${groupId}-${what}`;
    assert.equal((await observer.ends(topic)).size, partitions, topic);
    assert.equal((await observer.topicConfigs(topic))['cleanup.policy'], 'compact', topic);
  }
});

step('connectors can be created through either worker, and their tasks are spread across both workers', async () => {
  for (const [index, name] of Object.keys(sources).entries()) {
    lines.write(name, 200);
    await cluster.rest(1 + (index % 2), 'PUT', `/connectors/${name}/config`, sourceConfig(name));
  }
  await cluster.rest(2, 'PUT', '/connectors/sink/config', sinkConfig());
  await cluster.tasksRun(allTasks, [1, 2]);
});

step('every line is written to its topic exactly once and in order, and reaches the sink file', async () => {
  await lines.areWhole({ once: true });
  for (const [name, partitions] of Object.entries(sources)) {
    assert.equal((await observer.ends(name)).size, partitions, `partitions of ${name}`);
    assert.deepEqual(await observer.topicConfigs(name), { 'segment.bytes': '1048576' });
  }
});

step('when a worker is killed mid-run, its tasks move to the other worker and no lines are lost', async () => {
  await lines.whileWritten(async () => {
    await cluster.kill(2);
    await cluster.groupHas(1);
    await cluster.tasksRun(allTasks, [1]);
  });
  await lines.areWhole();
});

step('tasks are rebalanced when a worker rejoins the group', async () => {
  await lines.whileWritten(async () => {
    await cluster.start(2);
    await cluster.groupHas(2);
    await cluster.tasksRun(allTasks, [1, 2]);
  });
  await lines.areWhole();
});

step('no lines are lost when the broker is killed mid-run and restarted', async () => {
  await lines.whileWritten(async () => {
    await broker.restart();
    await cluster.groupHas(2);
    await cluster.tasksRun(allTasks, [1, 2]);
  });
  await lines.areWhole();
});

step('a paused source connector writes nothing until it is resumed', async () => {
  await cluster.bring('lines-a', 'pause', 'PAUSED');
  const before = await observer.ends('lines-a');
  const others = (await observer.ends('lines-c')).get(0)!;
  lines.write('lines-a', 50);
  lines.write('lines-c', 50);
  await lines.topicHas('lines-c', others + 50);
  assert.deepEqual(await observer.ends('lines-a'), before);
  await cluster.bring('lines-a', 'resume', 'RUNNING');
  await lines.areWhole();
});

step('source offsets can be read, altered and reset', sourceOffsets);

step(
  "a sink connector's offsets are those of its consumer group, and altering or resetting them also changes the group's offsets",
  sinkOffsets,
);

step(
  "deleting the connectors writes tombstones to the status topic and leaves the sink's consumer group empty",
  async () => {
    for (const name of [...Object.keys(sources), 'sink']) await cluster.rest(1, 'DELETE', `/connectors/${name}`);
    await until(
      'no connector to be left',
      async () => (await cluster.rest<string[]>(2, 'GET', '/connectors')).length === 0,
    );
    await until('tombstones', async () => {
      const statuses = new Map<string, Buffer | null>();
      for (const records of (await observer.read(`${groupId}-status`)).values()) {
        for (const { key, value } of records) statuses.set(String(key), value);
      }
      const connectors = [...statuses].filter(([key]) => key.startsWith('status-connector-'));
      assert.equal(connectors.length, Object.keys(sources).length + 1);
      // The worker that used to run a task may write the task's final status after the tombstone has been written.
      const tasks = [...statuses].filter(([key]) => key.startsWith('status-task-'));
      return (
        connectors.every(([, value]) => value === null) &&
        tasks.every(([, value]) => value === null || JSON.parse(String(value)).state === 'UNASSIGNED')
      );
    });
    await until('the sink group to be empty', async () => (await observer.group('connect-sink')).state === 'Empty');
    await observer.admin.deleteGroups(['connect-sink']);
  },
);

step('stopped workers leave the group immediately', async () => {
  await cluster.stop(1);
  await cluster.groupHas(1);
  await cluster.stop(2);
  assert.equal((await observer.group(groupId)).state, 'Empty');
});

async function sourceOffsets() {
  const name = 'lines-a';
  const path = `/connectors/${name}/offsets`;
  const partition = { filename: lines.fileOf(name) };
  await cluster.bring(name, 'stop', 'STOPPED');
  const size = statSync(partition.filename).size;
  assert.deepEqual(await cluster.rest(1, 'GET', path), { offsets: [{ partition, offset: { position: size } }] });

  const from = lines.written(name) - 30;
  let end = (await observer.ends(name)).get(0)!;
  const position = lines.positionOf(from);
  await cluster.rest(2, 'PATCH', path, { offsets: [{ partition, offset: { position } }] });
  await cluster.bring(name, 'resume', 'RUNNING');
  await lines.topicHas(name, end + 30);
  await lines.endsWith(name, from);

  await cluster.bring(name, 'stop', 'STOPPED');
  await cluster.rest(2, 'DELETE', path);
  assert.deepEqual(await cluster.rest(1, 'GET', path), { offsets: [] });
  end = (await observer.ends(name)).get(0)!;
  await cluster.bring(name, 'resume', 'RUNNING');
  await lines.topicHas(name, end + lines.written(name));
  await lines.endsWith(name, 0);
}

async function sinkOffsets() {
  const path = '/connectors/sink/offsets';
  const name = 'lines-c';
  const partition = { kafka_topic: name, kafka_partition: 0 };
  const end = (await observer.ends(name)).get(0)!;
  const ends = await endsOfSources();
  await until('the sink to have committed all that it read', async () =>
    isDeepStrictEqual(await committed(path), ends),
  );
  await sinkStops();
  assert.deepEqual(await committed(path), ends);

  lines.clearSink();
  await cluster.rest(1, 'PATCH', path, { offsets: [{ partition, offset: { kafka_offset: end - 40 } }] });
  await cluster.bring('sink', 'resume', 'RUNNING');
  await until('the sink to read again', () => lines.inSink().get(name)!.length >= 40);
  await sinkStops();
  assert.equal(lines.inSink().get(name)!.length, 40);

  lines.clearSink();
  await cluster.rest(2, 'DELETE', path);
  const { groups } = await observer.admin.listGroups();
  assert.ok(!groups.some((group) => group.groupId === 'connect-sink'), 'its group is gone');
  await cluster.bring('sink', 'resume', 'RUNNING');
  await lines.areWhole();
}

/** The end offsets of the source topics. Empty partitions are omitted, since a sink may never commit them. */
async function endsOfSources() {
  const ends: Record<string, number> = {};
  for (const topic of Object.keys(sources)) {
    for (const [partition, end] of await observer.ends(topic)) if (end > 0) ends[`${topic}-${partition}`] = end;
  }
  return ends;
}

interface SinkOffset {
  partition: { kafka_topic: string; kafka_partition: number };
  offset: { kafka_offset: number };
}

/** The offsets committed by a sink's group, in the format of `endsOfSources`. */
async function committed(path: string) {
  const { offsets } = await cluster.rest<{ offsets: SinkOffset[] }>(1, 'GET', path);
  const read = offsets.filter(({ offset }) => offset.kafka_offset > 0);
  return Object.fromEntries(
    read.map(({ partition, offset }) => [`${partition.kafka_topic}-${partition.kafka_partition}`, offset.kafka_offset]),
  );
}

/**
 * A stopped sink has no tasks, but their consumers may still be leaving the group. Its offsets cannot be altered until
 * they have left.
 */
async function sinkStops() {
  await cluster.bring('sink', 'stop', 'STOPPED');
  await until('the sink group to be empty', async () => (await observer.group('connect-sink')).state === 'Empty');
}

function sourceConfig(name: string) {
  return {
    'connector.class': 'org.apache.kafka.connect.file.FileStreamSourceConnector',
    'tasks.max': '1',
    file: lines.fileOf(name),
    topic: name,
    // Use a huge batch size, because the connector does not send the lines left over after a full batch until the file
    // grows again.
    'batch.size': '1000000',
    'topic.creation.default.replication.factor': '-1',
    'topic.creation.default.partitions': `${sources[name]}`,
    'topic.creation.default.segment.bytes': '1048576',
  };
}

function sinkConfig() {
  return {
    'connector.class': 'org.apache.kafka.connect.file.FileStreamSinkConnector',
    'tasks.max': `${sinkTasks}`,
    file: lines.sinkFile,
    'topics.regex': 'lines-.*',
    'consumer.override.auto.offset.reset': 'earliest',
    'consumer.override.metadata.max.age.ms': '500',
  };
}
