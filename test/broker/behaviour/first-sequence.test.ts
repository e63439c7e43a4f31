/** An unknown producer's first batch on a partition that has never had a record (KAFKA-15591). */
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { expect, it, onTestFinished } from 'vitest';
import { freePort } from '../../../compat-tests/harness/ports.ts';
import { errorName } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { produced } from '../log/fixture.ts';

const OUT_OF_ORDER = 'OUT_OF_ORDER_SEQUENCE_NUMBER';

async function withTopic(clientSoftwareName: string, settings: Record<string, string> = {}) {
  const samsa = await startTestBroker(settings);
  const admin = await samsa.connect();
  const create = () =>
    admin.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
  await create();

  /** Each batch has its own connection, so the broker cannot know that an earlier one was rejected. */
  const send = async (sequence: number, producerId = 7) => {
    const client = await samsa.connect();
    await client.request(api.apiVersions, 3, { clientSoftwareName, clientSoftwareVersion: '1' });
    const partitionData = [{ index: 0, records: produced(producerId, sequence, ['tea']) }];
    const topicData = [{ name: 'orders', partitionData }];
    const { responses } = await client.request(api.produce, 11, { acks: -1, timeoutMs: NEVER_MS, topicData });
    return errorName(responses[0]!.partitionResponses[0]!.errorCode);
  };
  return { samsa, admin, create, send };
}

it.each([
  ['apache-kafka-java', OUT_OF_ORDER],
  ['unknown', OUT_OF_ORDER],
  ['librdkafka', 'NOT_ENOUGH_REPLICAS'],
])('a second batch of %s cannot overtake the first', async (software, error) => {
  const { send } = await withTopic(software);
  expect([await send(1), await send(0), await send(1)]).toEqual([error, 'NONE', 'NONE']);
});

it('a partition that has had records may have forgotten the producer', async () => {
  const { admin, send } = await withTopic('apache-kafka-java');
  await send(0, 8);
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 1 }] }];
  await admin.request(api.deleteRecords, 2, { topics, timeoutMs: NEVER_MS });

  expect(await send(17)).toBe('NONE');
});

it.each([
  ['apache-kafka-java', [OUT_OF_ORDER, OUT_OF_ORDER]],
  ['librdkafka', ['NOT_ENOUGH_REPLICAS', 'NONE']],
  ['unknown', ['NONE', 'NONE']],
])('after the topic is re-created, %s gets no error that it cannot recover from', async (software, errors) => {
  const { admin, create, send } = await withTopic(software);
  await send(0);
  await admin.request(api.deleteTopics, 5, { topicNames: ['orders'], timeoutMs: NEVER_MS });
  await create();

  expect([await send(1), await send(1)]).toEqual(errors);
});

it('a producer outlives a reset of the broker', async () => {
  const { samsa, create, send } = await withTopic('unknown');
  await send(0);
  await samsa.broker.reset();
  await create();

  expect(await send(1)).toBe('NONE');
});

it("Samsa's own producer may start anywhere", async () => {
  const { send } = await withTopic('samsa');
  expect(await send(17)).toBe('NONE');
});

it('an idempotent kafkajs producer outlives its cluster', async () => {
  const settings = { listeners: `PLAINTEXT://127.0.0.1:${await freePort()}` };
  const { samsa } = await withTopic('unknown', settings);
  const kafka = new Kafka({
    brokers: [`127.0.0.1:${samsa.port}`],
    logLevel: logLevel.NOTHING,
    connectionTimeout: NEVER_MS,
    requestTimeout: NEVER_MS,
  });
  const producer = kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
  onTestFinished(() => producer.disconnect());
  await producer.connect();
  const send = () => producer.send({ topic: 'orders', messages: [{ value: 'tea' }], timeout: NEVER_MS });
  await send();

  await samsa.broker.stop();
  await withTopic('unknown', settings);

  expect(await send()).toMatchObject([{ errorCode: 0, baseOffset: '0' }]);
});

it.each(['apache-kafka-java', 'librdkafka'])('without the safeguard, %s may start anywhere', async (software) => {
  const { send } = await withTopic(software, { 'samsa.disabled.safeguards': 'first-sequence' });
  expect(await send(17)).toBe('NONE');
});
