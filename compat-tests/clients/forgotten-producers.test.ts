/**
 * A broker forgets idle producers when it has too many. Each client's producers must then continue without an error or
 * a duplicate. Here, a short `producer.id.expiration.ms` makes the broker forget them.
 *
 *   --clients java,…  selects clients
 */
import assert from 'node:assert/strict';
import { beforeAll, onTestFinished, test } from 'vitest';
import { programs } from '../features/transactions/programs.ts';
import { fresh } from '../harness/random.ts';
import { requesterOf } from '../harness/raw/connection.ts';
import { startService } from '../harness/service.ts';
import { suiteOptions, useBroker } from '../harness/suite.ts';
import { STALL_MS, until } from '../harness/wait.ts';
import { CLIENTS, startClient } from './clients.ts';
import { observe } from './kafkajs/observer.ts';

const { clients } = suiteOptions({ clients: { type: 'string' } });
const isChosen = (name: string): boolean => clients?.split(',').includes(name) ?? true;

const broker = await useBroker({
  settings: ['producer.id.expiration.check.interval.ms=1', 'quota.window.num=2'],
});
const request = requesterOf(broker.address);

// Throttling makes a busy producer pause for long enough to be forgotten. librdkafka's scenario has a deadline.
beforeAll(async () => {
  const quota = (entityName: string | null, value: number) => ({
    entity: [{ entityType: 'client-id', entityName }],
    ops: [{ key: 'producer_byte_rate', value }],
  });
  await request('AlterClientQuotas', 1, { entries: [quota(null, 4000), quota('rdkafka', 10_000)] });
});

async function forgetAfter(ms: number): Promise<void> {
  const configs = [{ name: 'producer.id.expiration.ms', configOperation: 0, value: String(ms) }];
  await request('IncrementalAlterConfigs', 1, { resources: [{ resourceType: 4, resourceName: '', configs }] });
}

async function topicNames(): Promise<string[]> {
  return (await request('Metadata', 9, { topics: null })).topics.map(({ name }) => name!);
}

async function endOffset(name: string): Promise<number> {
  const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
  return (await request('ListOffsets', 7, { replicaId: -1, topics })).topics[0]!.partitions[0]!.offset;
}

/** Waits until partition 0 has records, and knows no producer. Returns its end offset. */
async function forgotten(name: string): Promise<number> {
  await until(`a record in ${name}`, async () => (await endOffset(name)) > 0);
  await until(`${name} to forget its producer`, async () => {
    const { topics } = await request('DescribeProducers', 0, { topics: [{ name, partitionIndexes: [0] }] });
    return topics[0]!.partitions[0]!.activeProducers.length === 0;
  });
  return endOffset(name);
}

async function createTopic(): Promise<string> {
  const name = fresh('forgotten');
  await request('CreateTopics', 7, { topics: [{ name, numPartitions: 2, replicationFactor: 1 }] });
  return name;
}

// Each program's scenario checks the offsets and records.
test.for(CLIENTS.filter((name) => name !== 'kafkajs' && isChosen(name)))('idempotent producer: %s', async (name) => {
  await forgetAfter(1);
  const client = startClient(name, broker.address);
  onTestFinished(() => client.kill());
  const scenario = (await client.ask('list')).split('\t').find((each) => each.startsWith('idempotent producer'));
  const earlier = await topicNames();

  const watch = async () => {
    const topic = await until('the topic', async () => (await topicNames()).find((each) => !earlier.includes(each)));
    return { topic, forgottenAt: await forgotten(topic) };
  };
  const [{ topic, forgottenAt }] = await Promise.all([watch(), client.ask(`run ${scenario}`)]);

  assert.ok(forgottenAt < (await endOffset(topic)), 'the producer was forgotten only after its last batch');
});

test.runIf(isChosen('kafkajs'))('idempotent producer: kafkajs', async () => {
  await forgetAfter(1);
  const topic = await createTopic();
  const { kafka, close } = await observe(broker.address);
  const producer = kafka.producer({ idempotent: true });
  onTestFinished(() => producer.disconnect().then(close));
  await producer.connect();

  for (const count of [1, 2, 3]) {
    await producer.send({ topic, messages: [{ partition: 0, value: 'a' }] });
    assert.equal(await forgotten(topic), count);
  }
});

test.for(Object.entries(programs).filter(([name]) => isChosen(name)))(
  'transactional producer: %s',
  async ([name, install]) => {
    // The verification of a transaction expires in the same time, and must last until its first batch is appended.
    await forgetAfter(STALL_MS);
    const topic = await createTopic();
    const client = startService(name, [...install(), broker.address]);
    onTestFinished(() => client.kill());
    await client.ask(`init p ${topic}`);

    for (const prefix of ['a', 'b', 'end']) {
      for (const command of ['begin p', `send p ${topic} ${prefix} 2`, 'commit p']) await client.ask(command);
      await forgotten(topic);
    }

    const read = (await client.ask(`read ${topic} committed`)).split(' ');
    assert.deepEqual(read.filter((each) => !each.includes('end')).sort(), ['0:a0', '0:b0', '1:a1', '1:b1']);
  },
);
