/** Tests the dead-letter topics of share groups. The headers and rules match Apache Kafka 4.4 (KIP-1191). */
import { randomBytes } from 'node:crypto';
import { expect, it, onTestFinished, vi } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import { BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { OF_NEW_QUEUES } from '../../../protocol/samsa/queues.ts';
import * as groupConfig from '../../../src/broker/config/group-config.ts';
import { Log } from '../../../src/broker/log/log.ts';
import { BrokerClient } from '../../../src/broker/peers/broker-client.ts';
import type { ConsumedMessage } from '../../../src/client/messages.ts';
import { readReports } from '../../../src/client/samsa/reports.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import { ACCEPT, GAP, REJECT, RELEASE } from '../../support/share-member.ts';
import { LOCK_MS, Scene } from './scene.ts';

const DLQ = 'dlq.jobs';
const ENABLED = { 'errors.deadletterqueue.group.enable': 'true' };
const GROUP = { 'errors.deadletterqueue.topic.name': DLQ, 'share.delivery.count.limit': '2' };
const COPYING = { ...GROUP, 'errors.deadletterqueue.copy.record.enable': 'true' };

function headersOf({ headers }: ConsumedMessage): Record<string, string> {
  return Object.fromEntries(headers.map(({ key, value }) => [key.replace('__dlq.errors.', ''), `${value}`]));
}

it('records that are rejected or exceed the delivery limit are dead-lettered, with headers that identify their original position', () =>
  Scene.of({ group: GROUP }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    await scene.produce(5);
    const a = await scene.member();
    await a.take();
    await a.say([0, 4, ACCEPT, REJECT, GAP, RELEASE, RELEASE]);
    await a.take();
    await a.say([3, 3, RELEASE]);
    await scene.world.sleep(LOCK_MS + 100);
    const letters = await scene.read(DLQ);
    const source = { topic: 'jobs', partition: '0', group: 'workers' };
    const exceeded = { ...source, 'delivery.count': '2', message: 'Offset delivery count exceeded the threshold.' };
    expect(letters.map(headersOf)).toEqual([
      { ...source, offset: '1', 'delivery.count': '1', message: 'Offset rejected by client.' },
      { ...exceeded, offset: '3' },
      { ...exceeded, offset: '4' },
    ]);
    expect(letters[0]).toMatchObject({ key: null, value: null });
    expect(await scene.completed()).toBe(5);
  }));

it('a dead letter includes the original key and value if they fit within max.message.bytes, even after the member has left the group', () =>
  Scene.of({ group: COPYING, topic: { 'compression.type': 'gzip' } }, async (scene) => {
    await scene.createTopic(DLQ, { ...ENABLED, 'max.message.bytes': '1000' });
    const values = Array.from({ length: 20 }, (_, i) => (i === 7 ? 'x'.repeat(2000) : `value ${i}`));
    await scene.send(values.map((value, i) => ({ key: `key ${i}`, value, headers: { own: 'header' } })));
    const a = await scene.member();
    await a.take();
    await a.acknowledge(
      {
        0: [
          [0, 1, ACCEPT],
          [2, 19, REJECT],
        ],
      },
      { shareSessionEpoch: -1 },
    );
    await (await scene.member()).take({ maxWaitMs: 1000 });
    const letters = await scene.read(DLQ);
    const expected = values.map((value, i) => (i === 7 ? 'null null' : `key ${i} ${value}`)).slice(2);
    expect(letters.map(({ key, value }) => `${key} ${value}`)).toEqual(expected);
    expect(headersOf(letters[0]!)).toHaveProperty('own', 'header');
  }));

it('a dead letter includes the original headers and timestamp even if no worker reported an error', () =>
  Scene.of({ group: COPYING }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    await scene.send([{ value: 'job', headers: { own: 'header', '__dlq.errors.group': 'stale' }, timestamp: 1234 }]);
    const a = await scene.member();
    await a.take();
    await a.say([0, 0, REJECT]);
    await scene.world.sleep(1000);
    const [letter] = await scene.read(DLQ);
    const headers = headersOf(letter!);
    expect(letter!.headers.filter(({ key }) => key === '__dlq.errors.group')).toHaveLength(1);
    expect(headers).toMatchObject({ own: 'header', 'samsa-dlq-timestamp': '1234', offset: '0' });
    expect(headers).not.toHaveProperty('samsa-dlq-error');
  }));

it('a compressed record above 16 MiB is not loaded for its dead letter, whatever the dead-letter topic accepts', () =>
  Scene.of(
    { group: COPYING, topic: { 'compression.type': 'zstd', 'max.message.bytes': '100000000' } },
    async (scene) => {
      await scene.createTopic(DLQ, { ...ENABLED, 'max.message.bytes': '100000000' });
      await scene.send([{ value: Buffer.alloc(17 * 1024 ** 2) }]);
      const a = await scene.member();
      await a.take();
      await a.say([0, 0, REJECT]);
      await scene.world.sleep(1000);
      expect((await scene.read(DLQ)).map(({ value }) => value?.length)).toEqual([undefined]);
    },
  ));

it('small dead letters are written before they hold many large batches in memory', () =>
  Scene.of({ group: COPYING, topic: { 'compression.type': 'gzip' } }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    const jobs = scene.world.broker.replicas.get({ topic: 'jobs', partition: 0 });
    for (let at = 0; at < 4; at++) {
      const values = [Buffer.from(`small ${at}`), Buffer.alloc(600_000)];
      await jobs.append(
        buildBatch(values.map((value) => ({ timestamp: scene.world.time.now(), key: null, value }))),
        'client',
      );
    }
    const a = await scene.member();
    expect(await a.take()).toBe('0-7#1');
    const send = vi.spyOn(BrokerClient.prototype, 'send');
    onTestFinished(() => send.mockRestore());
    await a.say([0, 7, REJECT, ACCEPT, REJECT, ACCEPT, REJECT, ACCEPT, REJECT, ACCEPT]);
    await scene.world.sleep(1000);
    expect((await scene.read(DLQ)).map(({ value }) => `${value}`)).toEqual([0, 1, 2, 3].map((at) => `small ${at}`));
    expect(send.mock.calls.filter(([, [{ name }]]) => name === 'ProduceRequest')).toHaveLength(2);
  }));

/** Lets a new group reject the records up to `lastOffset` in partition 0. */
async function rejectIn(scene: Scene, group: string, host: string, lastOffset = 0, configs = COPYING): Promise<void> {
  const member = await scene.otherGroup(group, configs, host);
  await member.take();
  expect(await member.say([0, lastOffset, REJECT])).toBe('NONE');
}

it('dead letters in progress have 32 MiB per broker and 8 MiB per user, however many groups there are', () =>
  Scene.of({}, async (scene) => {
    // Each write then reserves 4 MiB.
    await scene.createTopic(DLQ, { ...ENABLED, 'max.message.bytes': String(3 * 1024 ** 2) });
    await scene.produce(1);
    const stalled: (() => void)[] = [];
    const original = BrokerClient.prototype.send;
    const send = vi.spyOn(BrokerClient.prototype, 'send');
    onTestFinished(() => send.mockRestore());
    send.mockImplementation(async function (this: BrokerClient, ...args) {
      if (args[1][0].name === 'ProduceRequest') await new Promise<void>((resume) => stalled.push(resume));
      return original.apply(this, args);
    });
    const counts: number[] = [];
    for (const host of 'abcde') {
      for (const group of '123') await rejectIn(scene, host + group, host);
      await scene.world.sleep(100);
      counts.push(stalled.length);
    }
    expect(counts).toEqual([2, 4, 6, 8, 8]);
    send.mockRestore();
    for (const resume of stalled) resume();
    await scene.world.sleep(1000);
    expect((await scene.read(DLQ)).map(({ value }) => `${value}`)).toEqual(Array(15).fill('job'));
  }));

it.each([
  ['refuses its letters', 'a', () => Promise.reject(new ConnectionError('planted'))],
  ['does not respond', 'b', () => new Promise<never>(() => {})],
])('a dead-letter topic that %s does not hold up those of other topics', (_, host, fail) =>
  Scene.of({}, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    await scene.createTopic('dlq.broken', { ...ENABLED, 'max.message.bytes': '100000000' });
    await scene.produce(1);
    const original = BrokerClient.prototype.send;
    const send = vi.spyOn(BrokerClient.prototype, 'send');
    onTestFinished(() => send.mockRestore());
    send.mockImplementation(function (this: BrokerClient, ...args) {
      const isBroken = Object(args[2]).topicData?.[0].name === 'dlq.broken';
      return isBroken ? fail() : original.apply(this, args);
    });
    await rejectIn(scene, 'broken', 'a', 0, { ...COPYING, 'errors.deadletterqueue.topic.name': 'dlq.broken' });
    await rejectIn(scene, 'intact', host);
    await scene.world.sleep(500);
    expect([(await scene.read(DLQ)).length, (await scene.read('dlq.broken')).length]).toEqual([1, 0]);
  }),
);

/** Rejects the records up to `lastOffset` with an error message, as Samsa's workers do. */
async function rejectWith(scene: Scene, lastOffset: number, errorMessage: string): Promise<void> {
  const member = await scene.member();
  await member.take({ maxRecords: lastOffset + 1 });
  const acknowledgementBatches = [{ firstOffset: 0, lastOffset, acknowledgeTypes: [REJECT], errorMessage }];
  const topics = [{ topicId: scene.topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
  await member.acknowledge({}, { topics });
}

it('a letter that is too large in UTF-8 does not take other letters with it', () =>
  Scene.of({ group: COPYING }, async (scene) => {
    await scene.createTopic(DLQ, { ...ENABLED, 'max.message.bytes': '100000' });
    const headers = Object.fromEntries(Array.from({ length: 10 }, (_, at) => [at + '€'.repeat(5000), '']));
    await scene.send([{ key: 'key', value: 'poison', headers }, ...Array(2).fill({ key: 'key', value: 'job' })]);
    await rejectWith(scene, 2, 'failed');
    await scene.world.sleep(1000);
    expect((await scene.read(DLQ)).map(({ value }) => `${value}`)).toEqual(['poison', 'job', 'job']);
  }));

it('a letter that its topic rejects waits for another topic, and the letters before it are written once', () =>
  Scene.of({ group: COPYING }, async (scene) => {
    await scene.createTopic(DLQ, { ...ENABLED, 'cleanup.policy': 'compact' });
    await scene.createTopic('dlq.other', ENABLED);
    await scene.send([{ key: 'a', value: 'first' }, { value: 'keyless' }, { key: 'b', value: 'last' }]);
    await rejectWith(scene, 2, 'failed');
    await scene.world.sleep(60_000);
    expect(await scene.completed()).toBe(0);

    await scene.configure({ 'errors.deadletterqueue.topic.name': 'dlq.other' });
    await scene.world.sleep(20_000);
    expect((await scene.read(DLQ)).map(({ value }) => `${value}`)).toEqual(['first']);
    expect((await scene.read('dlq.other')).map(({ value }) => `${value}`)).toEqual(['keyless', 'last']);
    expect(await scene.completed()).toBe(3);
  }));

it('a header key that is not UTF-8 does not make its letter unreadable', () =>
  Scene.of({ group: COPYING }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    const key = 'x'.repeat(6000);
    const batch = buildBatch([
      { timestamp: scene.world.time.now(), key: null, value: null, headers: [{ key, value: null }] },
    ]);
    batch.fill(0xff, batch.indexOf(key), batch.indexOf(key) + key.length);
    // Setting a timestamp recomputes the checksum.
    new BatchView(batch).setMaxTimestamp('CreateTime', scene.world.time.now() + 1);
    await scene.world.broker.replicas.get({ topic: 'jobs', partition: 0 }).append(batch, 'client');
    await rejectWith(scene, 0, 'failed');
    await scene.world.sleep(1000);
    const [letter] = await scene.read(DLQ);
    expect(letter!.headers.filter(({ key }) => key.length > 100)).toEqual([]);
  }));

it('letters that repeat a long error are written without delay', () =>
  Scene.of({ group: GROUP }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    await scene.produce(2000);
    await rejectWith(scene, 1999, '€'.repeat(1000));
    const { log } = scene.world.broker.replicas.get({ topic: DLQ, partition: 0 });
    await scene.world.sleep(1000);
    expect(log.logEndOffset).toBe(2000);
  }));

it('a new partition leader finishes writing the dead letters that the previous leader left unfinished', () =>
  Scene.of({ group: COPYING }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    await scene.produce(1);
    const a = await scene.member();
    await a.take();
    const original = BrokerClient.prototype.send;
    const send = vi.spyOn(BrokerClient.prototype, 'send');
    onTestFinished(() => send.mockRestore());
    send.mockImplementation(function (this: BrokerClient, brokerId, api, body) {
      return api[0].name === 'ProduceRequest'
        ? Promise.reject(new ConnectionError('planted'))
        : original.call(this, brokerId, api, body);
    });
    await a.say([0, 0, REJECT]);
    await scene.world.sleep(5000);
    expect(send.mock.calls.filter(([, [{ name }]]) => name === 'ProduceRequest')).toHaveLength(3);
    send.mockRestore();
    await scene.crash();
    expect(await scene.read(DLQ)).toEqual([]);
    expect(await (await scene.member()).take({ maxWaitMs: 1000 })).toBe('');
    expect((await scene.read(DLQ)).map(({ value }) => `${value}`)).toEqual(['job']);
  }));

/** Makes dead-letter writes fail until the returned function is called. */
function failWrites(failure: Error): () => void {
  const original = BrokerClient.prototype.send;
  const send = vi.spyOn(BrokerClient.prototype, 'send');
  send.mockImplementation(function (this: BrokerClient, brokerId, api, body) {
    return api[0].name === 'ProduceRequest' ? Promise.reject(failure) : original.call(this, brokerId, api, body);
  });
  onTestFinished(() => send.mockRestore());
  return () => send.mockRestore();
}

it.each([new ConnectionError('planted'), new KafkaError('UNKNOWN_SERVER_ERROR', 'planted')])(
  'a dead letter is written after a long outage, even if its worker has left (%s)',
  (failure) =>
    Scene.of({ group: COPYING }, async (scene) => {
      await scene.createTopic(DLQ, ENABLED);
      await scene.produce(1);
      const a = await scene.member();
      await a.take();
      const recover = failWrites(failure);
      await a.acknowledge({ 0: [[0, 0, REJECT]] }, { shareSessionEpoch: -1 });
      await scene.world.sleep(400_000);
      expect(await scene.completed()).toBe(0);
      recover();
      await scene.world.sleep(20_000);
      expect((await scene.read(DLQ)).map(({ value }) => `${value}`)).toEqual(['job']);
      expect(await scene.completed()).toBe(1);
    }),
);

it('records that wait for their dead letters stop delivery at the window limit, until the topic is removed from the group', () =>
  Scene.of({ group: { ...GROUP, 'share.partition.max.record.locks': '100' } }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    await scene.produce(100, 1);
    const a = await scene.member();
    await a.take();
    failWrites(new ConnectionError('planted'));
    await a.say([0, 99, REJECT]);
    await scene.world.sleep(100_000);
    expect(await a.take()).toBe('');
    await scene.configure({ 'errors.deadletterqueue.topic.name': '' });
    await scene.world.sleep(20_000);
    expect(await a.take()).toContain('100');
  }));

function failReads() {
  const original = Log.prototype.readNow;
  const read = vi.spyOn(Log.prototype, 'readNow').mockImplementation(function (this: Log, from, limits) {
    if (this.topicPartition.topic === 'jobs') throw new KafkaError('KAFKA_STORAGE_ERROR', 'planted');
    return original.call(this, from, limits);
  });
  onTestFinished(() => read.mockRestore());
  return read;
}

it.each([
  { failsMs: 5000, value: 'job' },
  { failsMs: 40_000, value: 'null' },
])('a record that is unreadable for $failsMs ms is dead-lettered with the value $value', ({ failsMs, value }) =>
  Scene.of({ group: COPYING }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    await scene.produce(1);
    const a = await scene.member();
    await a.take();
    const read = failReads();
    await a.say([0, 0, REJECT]);
    await scene.world.sleep(failsMs);
    read.mockRestore();
    await scene.world.sleep(5000);
    expect((await scene.read(DLQ)).map((letter) => `${letter.value}`)).toEqual([value]);
  }),
);

it("a queue's job that is unreadable waits for a whole letter, and health reports it", () =>
  Scene.of({ group: { ...Object.fromEntries(OF_NEW_QUEUES), ...COPYING } }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    await scene.produce(1);
    const a = await scene.member();
    await a.take();
    const read = failReads();
    await a.say([0, 0, REJECT]);
    await scene.world.sleep(300_000);
    const reports = await readReports(scene.client, 1, ['deadLetters']);
    expect(reports?.deadLetters).toMatchObject([
      { text: expect.stringContaining('offset 0 of jobs-0 cannot be read') },
    ]);

    read.mockRestore();
    await scene.world.sleep(20_000);
    expect((await scene.read(DLQ)).map((letter) => `${letter.value}`)).toEqual(['job']);
  }));

it('the broker creates the dead-letter topic if auto-creation is enabled', () =>
  Scene.of({ group: GROUP, broker: { 'errors.deadletterqueue.auto.create.topics.enable': 'true' } }, async (scene) => {
    await scene.produce(1);
    const a = await scene.member();
    await a.take();
    await a.say([0, 0, REJECT]);
    await scene.world.sleep(2000);
    expect(await scene.read(DLQ)).toHaveLength(1);
  }));

it.each([
  ['is not enabled for dead letters', DLQ, {}],
  ['lacks the required name prefix', 'letters', ENABLED],
])('records are kept if the dead-letter topic %s', (_, topic, configs) =>
  Scene.of({ group: { 'errors.deadletterqueue.topic.name': topic } }, async (scene) => {
    await scene.createTopic(topic, configs);
    await scene.produce(1);
    const a = await scene.member();
    await a.take();
    await a.say([0, 0, REJECT]);
    await scene.world.sleep(100);
    expect(await scene.read(topic)).toEqual([]);
    expect(await scene.completed()).toBe(0);
  }),
);

it('blocked dead letters show in the metrics, also after their worker has left', async () => {
  const scenes: Scene[] = [];
  await Scene.of({ group: GROUP }, async (scene) => {
    scenes.push(scene);
    await scene.createTopic(DLQ);
    await scene.produce(3);
    const a = await scene.member();
    await a.take();
    await a.acknowledge({ 0: [[0, 2, REJECT]] }, { shareSessionEpoch: -1 });
    await scene.world.sleep(1000);
  });
  const { world } = scenes[0]!;
  let blocked: unknown;
  void world.broker.metrics().then((families) => {
    blocked = [...families.find(({ name }) => name === 'samsa_share_blocked_dead_letter_partitions')!.samples][0]
      ?.value;
  });
  // Collecting metrics takes both real time, for a lazy import, and virtual time.
  await expect.poll(() => world.time.finish(world.sleep(1), 1000).then(() => blocked)).toBe(1);
});

it("the broker does not create another queue's topic of resolved letters for dead letters", () => {
  // Apache Kafka accepts this config, so a broker can find it in the metadata.
  const validate = vi.spyOn(groupConfig, 'validateGroupConfigs').mockImplementation(() => {});
  onTestFinished(() => validate.mockRestore());
  const group = { 'errors.deadletterqueue.topic.name': 'dlq.payments.resolved' };
  return Scene.of({ group, broker: { 'errors.deadletterqueue.auto.create.topics.enable': 'true' } }, async (scene) => {
    await scene.produce(1);
    const a = await scene.member();
    await a.take();
    await a.say([0, 0, REJECT]);
    await scene.world.sleep(2000);
    expect(await scene.read('dlq.payments.resolved')).toEqual([]);
    expect(await scene.completed()).toBe(0);
  });
});

it('a stored dead-letter topic name that is illegal is reported, and does not stop the group', () => {
  const validate = vi.spyOn(groupConfig, 'validateGroupConfigs').mockImplementation(() => {});
  onTestFinished(() => validate.mockRestore());
  return Scene.of({ group: { 'errors.deadletterqueue.topic.name': 'dlq.my orders' } }, async (scene) => {
    await scene.produce(2);
    const a = await scene.member();
    await a.take();
    await a.say([0, 1, REJECT, ACCEPT]);
    expect(await scene.completed()).toBe(2);
    const reports = await readReports(scene.client, 1, ['deadLetters']);
    expect(reports?.deadLetters).toMatchObject([
      { status: 'problem', text: expect.stringContaining("'dlq.my orders' contains") },
    ]);
  });
});

it('a queue with an illegal stored dead-letter topic name keeps its failed jobs until the name is corrected', () => {
  const validate = vi.spyOn(groupConfig, 'validateGroupConfigs').mockImplementation(() => {});
  onTestFinished(() => validate.mockRestore());
  const group = { ...Object.fromEntries(OF_NEW_QUEUES), 'errors.deadletterqueue.topic.name': 'dlq.my orders' };
  return Scene.of({ group }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    await scene.produce(2);
    const a = await scene.member();
    await a.take();
    await a.say([0, 1, REJECT, ACCEPT]);
    await scene.world.sleep(60_000);
    const reports = await readReports(scene.client, 1, ['deadLetters']);
    expect(reports?.deadLetters).toMatchObject([{ status: 'problem', advice: expect.stringContaining('are kept') }]);

    await scene.configure({ 'errors.deadletterqueue.topic.name': DLQ });
    await scene.world.sleep(60_000);
    expect((await scene.read(DLQ)).map(headersOf)).toMatchObject([{ offset: '0' }]);
    expect(await scene.completed()).toBe(2);
  });
});

it('a dead-letter topic that already has a reserved name still gets letters', () => {
  const validate = vi.spyOn(groupConfig, 'validateGroupConfigs').mockImplementation(() => {});
  onTestFinished(() => validate.mockRestore());
  return Scene.of({ group: { 'errors.deadletterqueue.topic.name': 'dlq.tickets.resolved' } }, async (scene) => {
    await scene.createTopic('dlq.tickets.resolved', ENABLED);
    await scene.produce(1);
    const a = await scene.member();
    await a.take();
    await a.say([0, 0, REJECT]);
    await scene.world.sleep(2000);
    expect(await scene.read('dlq.tickets.resolved')).toHaveLength(1);
  });
});

it.each([
  ['loses its dead-letter topic', (scene: Scene) => scene.configure({ 'errors.deadletterqueue.topic.name': '' })],
  ['loses its state', (scene: Scene) => scene.initialize(2, -1)],
])('slow dead letters end when the group %s', (_, change) =>
  Scene.of({ group: COPYING }, async (scene) => {
    await scene.createTopic(DLQ, ENABLED);
    const original = BrokerClient.prototype.send;
    const send = vi.spyOn(BrokerClient.prototype, 'send');
    onTestFinished(() => send.mockRestore());
    send.mockImplementation(async function (this: BrokerClient, ...args) {
      if (args[1][0].name === 'ProduceRequest') await scene.world.sleep(1000);
      return original.apply(this, args);
    });
    const { replicas } = scene.world.broker;
    const record = { timestamp: scene.world.time.now(), key: null, value: randomBytes(600_000) };
    const records = buildBatch(Array(12).fill(record), { compression: 'zstd' });
    await replicas.get({ topic: 'jobs', partition: 0 }).append(records, 'client');
    const a = await scene.member();
    await a.take();
    await a.say([0, 11, REJECT]);
    await scene.world.sleep(100);
    const { log } = replicas.get({ topic: DLQ, partition: 0 });
    const written = log.highWatermark;
    await change(scene);
    await scene.world.sleep(100_000);
    expect(log.highWatermark).toBeLessThanOrEqual(written + 2);
    expect(log.highWatermark).toBeLessThan(12);
  }),
);
