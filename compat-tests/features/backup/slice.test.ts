/**
 * Takes a slice of Apache Kafka, with Avro and Protobuf records, transactions, a compacted topic and a lagging group.
 * Consumers that stay connected to a test broker must then read the same decoded records in each of ten tests.
 */
import assert from 'node:assert/strict';
import { globSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { startBroker } from 'samsa-kafka';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { type Command, outputOf, samsaCommand, samsaScript } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { jarsOf, quickJvm } from '../../harness/java/jvm.ts';
import { scenarioBroker, step } from '../../harness/suite.ts';
import { eventually, HANG_MS } from '../../harness/wait.ts';

const TESTS = 10;
const ORDER = JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] });
const SCHEMAS = [
  { subject: 'orders-value', version: 1, id: 41, schema: ORDER },
  {
    subject: 'prices-value',
    version: 1,
    id: 7,
    schemaType: 'PROTOBUF',
    schema: 'syntax = "proto3"; message Price { int32 cents = 1; }',
  },
];
/** Each transaction takes three offsets, and the fourth is aborted. The group has read the first two. */
const EXPECTED = {
  orders: ['6:{"id":4}', '7:{"id":5}', '12:{"id":8}', '13:{"id":9}'],
  prices: ['0:{"cents":1}', '1:{"cents":2}', '2:{"cents":3}', '3:{"cents":4}', '4:{"cents":5}', '5:{"cents":6}'],
};

const directory = temporaryDirectory('slice');
const init = join(directory, 'init.yaml');
const order = (id: number) => ({ value: Buffer.from([0, 0, 0, 0, 41, 2 * id]) });
const price = (cents: number) => ({ key: `item-${cents}`, value: Buffer.from([0, 0, 0, 0, 7, 0, 8, cents]) });

step('a slice is taken of Apache Kafka', async () => {
  const { address } = await scenarioBroker({ kind: 'kafka' });
  const kafka = new Kafka({
    brokers: [address],
    logLevel: logLevel.NOTHING,
    retry: { retries: 30, maxRetryTime: 1000 },
  });
  const admin = kafka.admin();
  const configEntries = [{ name: 'cleanup.policy', value: 'compact' }];
  await admin.connect();
  await admin.createTopics({
    topics: [{ topic: 'orders' }, { topic: 'prices', configEntries }, { topic: '_schemas', configEntries }],
  });

  const createPartitioner = Partitioners.DefaultPartitioner;
  const producer = kafka.producer({ createPartitioner });
  const registered = SCHEMAS.map((schema) => ({
    key: JSON.stringify({ keytype: 'SCHEMA', subject: schema.subject, version: 1, magic: 1 }),
    value: JSON.stringify(schema),
  }));
  await producer.connect();
  await producer.send({ topic: '_schemas', messages: registered });
  await producer.send({ topic: 'prices', messages: [1, 2, 3, 4, 5, 6].map(price) });
  await producer.disconnect();

  const transactional = kafka.producer({ createPartitioner, transactionalId: 'shop' });
  await transactional.connect();
  for (const id of [0, 2, 4, 6, 8]) {
    const transaction = await eventually(() => transactional.transaction());
    await transaction.send({ topic: 'orders', messages: [order(id), order(id + 1)] });
    await (id === 6 ? transaction.abort() : transaction.commit());
  }
  await transactional.disconnect();

  await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 0, offset: '6' }] });
  await admin.disconnect();

  const slice = ['--topics', 'orders,prices', '--last', '5', '--to', join(directory, 'staging')];
  await outputOf(samsaCommand('backup', '-b', address, ...slice));
  writeFileSync(init, 'backup: staging\n');
});

step('a connected kafkajs consumer reads the same decoded records in each test', async () => {
  await using broker = await startBroker({ init });
  const consumer = new Kafka({ brokers: broker.addresses, logLevel: logLevel.NOTHING }).consumer({
    groupId: 'billing',
  });
  const received: { topic: string; offset: number; value: Buffer | null }[] = [];
  await consumer.subscribe({ topics: Object.keys(EXPECTED), fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ topic, message }) =>
      void received.push({ topic, offset: Number(message.offset), value: message.value }),
  });

  try {
    for (let round = 0; round < TESTS; round++) {
      if (round > 0) await broker.reset();
      await broker.waitFor(() => received.length >= Object.values(EXPECTED).flat().length, HANG_MS);

      const messages = received.splice(0);
      for (const [topic, expected] of Object.entries(EXPECTED)) {
        const stored = await broker.records(topic);
        const decoded = await broker.records(topic, { decode: true });
        const shown = messages
          .filter((each) => each.topic === topic)
          .map(({ offset, value }) => {
            const at = stored.findIndex((each) => Number(each.offset) === offset);
            assert.deepEqual(value, stored[at]?.value);
            return `${offset}:${JSON.stringify(decoded[at]!.value)}`;
          });
        assert.deepEqual(shown, expected);
      }
    }
  } finally {
    await consumer.disconnect();
  }
});

/** The environment of the tests in other languages. A script that runs the built CLI stands in for the executable. */
function environment(): NodeJS.ProcessEnv {
  const executable = join(directory, 'samsa');
  writeFileSync(executable, `#!/bin/sh\nexec '${process.execPath}' '${samsaScript()}' "$@"\n`, { mode: 0o755 });
  const expected = Object.entries(EXPECTED).flatMap(([topic, all]) =>
    all.map((each) => `${topic}:${each.replace(/\{"(\w+)":(\d+)\}/, '$1=$2')}`),
  );
  return { SAMSA_EXECUTABLE: executable, SLICE_EXPECTED: expected.join(' ') };
}

step('so does a connected librdkafka consumer in pytest', async () => {
  const plugins = ['-p', 'samsa_kafka.pytest_plugin', '-p', 'no:cacheprovider', '-o', `samsa_init=${init}`];
  const env = { ...environment(), PYTHONPATH: folder('../integrations/python/src') };
  const file = folder('features/backup/test_slice.py');
  const report = await outputOf([pythonWith('features/backup'), '-B', '-m', 'pytest', ...plugins, file], { env });
  assert.match(report, new RegExp(` ${TESTS} passed`));
});

step('so does a connected Java consumer in JUnit', async () => {
  const extension = folder('../integrations/jvm/src/main');
  const classPath = [directory, join(extension, 'resources'), jarsOf('../integrations/jvm/pom.xml')].join(delimiter);
  const sources = [
    ...globSync(join(extension, '**/*.java')),
    folder('features/backup/SliceTest.java'),
    folder('packaging/jvm/RunTests.java'),
  ];
  const options = ['-proc:none', '-cp', classPath, '-d', directory];
  await outputOf(['javac', '-J-XX:TieredStopAtLevel=1', ...options, ...sources]);

  const command: Command = ['java', ...quickJvm, '-cp', classPath, 'RunTests', 'slice'];
  const report = await outputOf(command, { cwd: directory, env: environment() });
  assert.equal(report.match(/^ok theConsumerReadsTheSlice/gm)?.length, TESTS, report);
});
