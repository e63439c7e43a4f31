/** Findings, clients and traces through the embedded API, the CLI and HTTP, with kafkajs as the application. */
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type ConsumerConfig, type EachMessageHandler } from 'kafkajs';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { decompress } from '../../protocol/records/compression.ts';
import { FETCH } from '../../protocol/schema/01-fetch.ts';
import { LIST_OFFSETS } from '../../protocol/schema/02-list-offsets.ts';
import { SASL_HANDSHAKE } from '../../protocol/schema/17-sasl-handshake.ts';
import { SASL_AUTHENTICATE } from '../../protocol/schema/36-sasl-authenticate.ts';
import {
  type EmbeddedBroker,
  type EmbeddedCluster,
  startBroker,
  startCluster,
  type TracedRequest,
} from '../../src/index.ts';
import { cli } from '../cli/commands/support.ts';
import { callOn } from '../services/http/support.ts';
import { eventually } from '../support/eventually.ts';
import { RawClient } from '../support/raw-client.ts';
import { POLL_TIMEOUT_MS } from '../support/timeouts.ts';

type Target = EmbeddedBroker | EmbeddedCluster;

const kafkaOf = (target: Target, clientId: string) =>
  new kafkajs.Kafka({ clientId, brokers: target.addresses, logLevel: kafkajs.logLevel.NOTHING });

async function consume(
  target: Target,
  {
    topic = 'orders',
    fromBeginning = true,
    ...config
  }: Partial<ConsumerConfig> & { topic?: string; fromBeginning?: boolean },
  eachMessage: EachMessageHandler = async () => {},
) {
  const consumer = kafkaOf(target, 'billing').consumer({ groupId: 'invoices', ...config });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning });
  await consumer.run({ eachMessage });
  await eventually(() => expect(target.trace({ api: 'Fetch', clientId: 'billing' })).not.toEqual([]));
  return { [Symbol.asyncDispose]: () => consumer.disconnect() };
}

async function connectProducer(target: Target, transactionalId?: string) {
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
  const producer = kafkaOf(target, 'shop').producer({ createPartitioner, ...(transactionalId && { transactionalId }) });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  return producer;
}

const values = (...texts: string[]) => texts.map((value) => ({ value }));
const failedWait = (target: Target): Promise<string> =>
  target.waitFor(() => false, 0).then(String, ({ message }) => message);
/** As by default, kafkajs retries five times and then restarts the consumer. */
const RETRY_QUICKLY = { retry: { initialRetryTime: 20, maxRetryTime: 20 }, maxWaitTimeInMs: 100 };
const crashOnBad: EachMessageHandler = async ({ message }) => {
  if (String(message.value) === 'bad') throw new Error('cannot parse');
};

const untilLeft = (target: Target) => expect.poll(() => target.trace({ api: 'LeaveGroup' })).not.toEqual([]);

/** Runs a finding's command as it is printed, and returns its output. */
async function follow(advice: string, command: string): Promise<string> {
  const [line = ''] = new RegExp(`(?<=samsa(-kafka)? )${command} .*`, 'm').exec(advice) ?? [];
  const { code, stdout, stderr } = await cli(0, line.split(' '));
  expect(code, `${advice}\n${stderr}`).toBe(0);
  return stdout;
}

describe('a failed wait', () => {
  test('says that no client has connected', async () => {
    await using broker = await startBroker();
    await eventually(() =>
      expect(broker.waitForRecords('orders', 1, 50)).rejects.toThrow(/0 of 1 messages\nNo client has connected/),
    );
  });

  test('names the topic that was written instead', async () => {
    await using broker = await startBroker();
    await (await connectProducer(broker)).send({ topic: 'order', messages: values('tea') });
    await eventually(() =>
      expect(broker.waitForRecords('orders', 1, 50)).rejects.toThrow(
        'No client has produced to orders, only to order.',
      ),
    );
  });

  test("explains a group that starts at the latest offset, in the library's own terms", async () => {
    await using broker = await startBroker();
    await broker.produce('orders', values('a', 'b', 'c'));
    await using _consumer = await consume(broker, { fromBeginning: false });
    expect(await failedWait(broker)).toMatch(
      /warning \(starts-at-latest\): billing \(kafkajs\) has skipped the 3 records already in orders.*fromBeginning: true/,
    );
    await expect(broker.assertNoFindings()).rejects.toThrow('starts-at-latest');
    await broker.produce('orders', values('d'));
    await eventually(async () => expect(await broker.findings()).toEqual([]));
    await broker.assertNoFindings();
    await expect(broker.assertNoFindings({ strict: true })).rejects.toThrow('note (starts-at-latest)');
  });

  test('names the record on which a consumer has crashed', async () => {
    await using broker = await startBroker();
    await broker.produce('orders', values('1', '2', 'not JSON', '4'));
    await using _consumer = await consume(broker, { maxWaitTimeInMs: 100 }, async ({ message }) =>
      JSON.parse(String(message.value)),
    );
    await eventually(async () =>
      expect(await failedWait(broker)).toMatch(
        /stalled-consumer\): billing \(kafkajs\) has left group invoices at offset 2 of orders-0/,
      ),
    );
  });

  test.each([1, 3])('reports a slow consumer of %i partitions once, and blames no record', async (partitions) => {
    await using broker = await startBroker({ topics: { orders: partitions } });
    await broker.produce(
      'orders',
      Array.from({ length: 3000 }, (_, at) => ({ partition: at % partitions, value: '{}' })),
    );
    await using _consumer = await consume(broker, {}, () => sleep(100));
    await eventually(async () => {
      const [, ...findings] = (await failedWait(broker)).split('\n');
      expect(findings).toEqual([
        expect.stringMatching(/^note \(slow-batch\).*lag of \d000.*heartbeats.*autoCommitInterval/),
      ]);
      expect(findings[0]).not.toMatch(/hanging|skip/);
    });
  });

  test('explains a second run that receives nothing, as doctor does, without logging it', async () => {
    const lines: string[] = [];
    const log = (message: unknown) => void lines.push(String(message));
    await using broker = await startBroker({ logger: { debug: log, log, warn: log, error: log } });
    await broker.produce('orders', values('a', 'b'));
    await using first = await consume(broker, RETRY_QUICKLY);
    await broker.waitForConsumerGroup('invoices', POLL_TIMEOUT_MS);
    expect(await failedWait(broker)).not.toContain('already-consumed');
    await first[Symbol.asyncDispose]();

    await using second = await consume(broker, RETRY_QUICKLY);
    await expect.poll(() => failedWait(broker)).toMatch(/note \(already-consumed\).*fromBeginning/);
    await expect.poll(async () => (await cli(broker.port, ['doctor'])).stdout).toContain('[already-consumed]');
    expect(lines.join()).not.toContain('fromBeginning');
    await broker.assertNoFindings({ strict: true });
    await second[Symbol.asyncDispose]();

    await follow(await failedWait(broker), 'group reset');
    const received: string[] = [];
    await using _third = await consume(
      broker,
      RETRY_QUICKLY,
      async ({ message }) => void received.push(String(message.value)),
    );
    await expect.poll(() => received).toEqual(['a', 'b']);
    expect(await broker.findings()).toEqual([]);
  });

  test('offers to skip a well-formed record only after a second run has stopped at it', async () => {
    await using broker = await startBroker();
    await broker.produce('orders', values('a', 'bad', 'c'));
    const crash: EachMessageHandler = async ({ message }) => {
      if (String(message.value) === 'bad') throw new TypeError('kafkajs does not retry this');
    };
    await using _first = await consume(broker, RETRY_QUICKLY, crash);
    await untilLeft(broker);
    expect(await failedWait(broker)).not.toContain('group reset');
    await using _second = await consume(broker, RETRY_QUICKLY, crash);
    await expect.poll(() => failedWait(broker)).toContain('group reset invoices --topic orders:0 --to 2');
  });

  test('explains a misspelled subscription', async () => {
    await using broker = await startBroker();
    await broker.produce('orders', values('a'));
    await using _consumer = await consume(broker, { topic: 'odrers' });
    expect(await failedWait(broker)).toContain('subscribes to odrers, which has never had a record, while orders has');
  });

  test('explains an open transaction, until it is committed', async () => {
    await using broker = await startBroker({ topics: { orders: 1 } });
    await broker.produce('orders', values('a'));
    const transaction = await (await connectProducer(broker, 'checkout')).transaction();
    await transaction.send({ topic: 'orders', messages: values('b', 'c') });
    expect(await failedWait(broker)).toContain(
      'cannot read the 2 records from offset 1 of orders-0, because a transaction of shop (kafkajs) with transactionalId checkout',
    );
    await transaction.commit();
    await eventually(async () => expect(await failedWait(broker)).not.toContain('open-transaction'));
  });
});

test('an abandoned transaction is a warning once a consumer without a group waits for it', async () => {
  await using broker = await startBroker({ topics: { orders: 1 } });
  const producer = await connectProducer(broker, 'checkout');
  await (await producer.transaction()).send({ topic: 'orders', messages: values('a', 'b') });
  await producer.disconnect();
  const reader = await RawClient.connect(broker.port);
  onTestFinished(() => reader.close());
  await reader.request(FETCH, 12, { isolationLevel: 1, topics: [{ topic: 'orders', partitions: [{}] }] });
  await eventually(async () =>
    expect(await failedWait(broker)).toContain(
      'warning (open-transaction): raw cannot read the 2 records from offset 0',
    ),
  );
});

test('assertNoFindings rejects for a rejected record until the next reset', async () => {
  await using broker = await startBroker({ configs: { 'message.max.bytes': 1000 }, topics: { orders: 1 } });
  const producer = await connectProducer(broker);
  await expect(producer.send({ topic: 'orders', messages: values('x'.repeat(2000)) })).rejects.toThrow();
  await expect(broker.assertNoFindings()).rejects.toThrow(
    /It has 20\d\d bytes, and max.message.bytes of the topic is 1000/,
  );
  await broker.assertNoFindings({ ignore: ['record-rejected'] });
  // @ts-expect-error: a misspelled code
  await expect(broker.assertNoFindings({ ignore: ['record-rejectd'] })).rejects.toThrow(
    'Did you mean record-rejected?',
  );
  await broker.reset();
  await broker.assertNoFindings();
  expect(broker.trace({ api: 'Produce' })).toEqual([]);
});

describe('assertNoFindings', () => {
  test.each([
    ['empty-topic', { topic: 'odrers' }],
    ['starts-at-latest', { fromBeginning: false }],
  ] as const)('rejects for %s after the consumer has stopped, until it is corrected', async (code, mistake) => {
    await using broker = await startBroker();
    await broker.produce('orders', values('a'));
    await (await consume(broker, { ...mistake, ...RETRY_QUICKLY }))[Symbol.asyncDispose]();
    await expect(broker.assertNoFindings()).rejects.toThrow(`warning (${code})`);
    await broker.assertNoFindings({ ignore: [code], strict: true });
    await using _corrected = await consume(broker, RETRY_QUICKLY);
    await broker.waitForConsumerGroup('invoices', POLL_TIMEOUT_MS);
    await broker.assertNoFindings();
  });

  test('rejects for a consumer that has given up after its retries', async () => {
    await using broker = await startBroker();
    await broker.produce('orders', values('a', 'bad', 'c'));
    const retry = { ...RETRY_QUICKLY.retry, retries: 2, restartOnFailure: async () => false };
    await using _consumer = await consume(broker, { ...RETRY_QUICKLY, retry }, crashOnBad);
    await untilLeft(broker);
    await expect(broker.assertNoFindings()).rejects.toThrow('offset 1 of orders-0');
  });

  test('accepts kafkajs that is shut down before it has reached a malformed record', async () => {
    await using broker = await startBroker();
    await using consumer = await consume(broker, RETRY_QUICKLY, async () => void consumer[Symbol.asyncDispose]());
    await broker.produce('orders', values('{"id":1}', '{"id":2}', 'oops'));
    await untilLeft(broker);
    await broker.assertNoFindings();
  });

  test.each([
    ['a broker', () => startBroker({ topics: { 'order.picked': 1 } })],
    ['a cluster', () => startCluster({ brokers: 3, topics: { 'order.picked': 1 } })],
  ])('accepts similar topics that were both created explicitly on %s', async (_, start) => {
    await using target = await start();
    const admin = kafkaOf(target, 'setup').admin();
    await admin
      .createTopics({ topics: [{ topic: 'order.packed' }], waitForLeaders: false })
      .finally(() => admin.disconnect());
    await target.produce('order.picked', values('a'));
    await using _consumer = await consume(target, { ...RETRY_QUICKLY, topic: 'order.packed' });
    await target.assertNoFindings({ strict: true });
  });

  test.each(['orders', 'odrers'])('rejects similar topics of which only %s was created explicitly', async (topic) => {
    await using broker = await startBroker({ topics: { [topic]: 1 } });
    await broker.produce('odrers', values('a'));
    await using _consumer = await consume(broker, RETRY_QUICKLY);
    await expect(broker.assertNoFindings()).rejects.toThrow('warning (empty-topic)');
  });

  test('accepts similar topics that each have a consumer', async () => {
    await using broker = await startBroker();
    await broker.produce('orders', values('a'));
    await using _first = await consume(broker, { ...RETRY_QUICKLY, topic: 'order', groupId: 'commands' });
    await using _second = await consume(broker, RETRY_QUICKLY);
    await broker.assertNoFindings();
  });

  test('accepts a consumer that is shut down with a backlog, unless it is strict', async () => {
    await using broker = await startBroker();
    await using consumer = await consume(broker, RETRY_QUICKLY, async () => void consumer[Symbol.asyncDispose]());
    await broker.produce('orders', values('{"id":1}', '{"id":2}', '{"id":3}'));
    await untilLeft(broker);
    await broker.assertNoFindings();
    await expect(broker.assertNoFindings({ strict: true })).rejects.toThrow('note (stalled-consumer)');
  });
});

test('the commands in a finding show a poison pill and skip only that record', async () => {
  await using broker = await startBroker({ topics: { orders: 2 } });
  const produce = (partition: number, ...texts: string[]) =>
    broker.produce(
      'orders',
      texts.map((value) => ({ partition, value })),
    );
  const ids: number[] = [];
  const handle: EachMessageHandler = async ({ message }) => void ids.push(JSON.parse(String(message.value)).id);
  await produce(1, '{"id":1}', 'oops', '{"id":2}');
  await using _crashed = await consume(broker, RETRY_QUICKLY, handle);
  await untilLeft(broker);
  await produce(0, '{"id":3}', '{"id":4}');
  const message = await broker.assertNoFindings().then(String, String);
  expect(message).toContain('offset 1 is not valid JSON');
  expect(await follow(message, 'consume')).toBe('oops\n');
  await follow(message, 'group reset');
  await using _restarted = await consume(broker, RETRY_QUICKLY, handle);
  await broker.waitForConsumerGroup('invoices', POLL_TIMEOUT_MS);
  expect(ids.sort()).toEqual([1, 2, 3, 4]);
  await broker.assertNoFindings();
});

test('kafkajs without a codec is not blamed on its handler', async () => {
  await using broker = await startBroker({ topics: { orders: { configs: { 'compression.type': 'snappy' } } } });
  await broker.produce('orders', values('1', 'not JSON'));
  await using _crashed = await consume(broker, RETRY_QUICKLY);
  await untilLeft(broker);
  expect(await failedWait(broker)).toMatch(/missing-codec.*snappy.*CompressionCodecs/);
  expect(await failedWait(broker)).not.toContain('handler');

  const codec = { decompress: async (bytes: Buffer) => decompress('snappy', bytes) };
  using _registered = vi.spyOn(kafkajs.CompressionCodecs, kafkajs.CompressionTypes.Snappy).mockReturnValue(codec);
  await using _parsing = await consume(broker, RETRY_QUICKLY, async ({ message }) => JSON.parse(String(message.value)));
  await eventually(async () => expect(await failedWait(broker)).toMatch(/stalled-consumer.*at offset 1 /));
});

test('timestamps in seconds are a warning, with a command for those who ran npx that saves the records', async () => {
  vi.stubEnv('npm_command', 'exec');
  onTestFinished(() => void vi.unstubAllEnvs());
  const lines: string[] = [];
  const log = (message: unknown) => void lines.push(String(message));
  await using broker = await startBroker({
    configs: { 'log.retention.ms': 86_400_000, 'http.listeners': 'http://127.0.0.1:0' },
    topics: {
      orders: 1,
      logs: 1,
      appended: { configs: { 'message.timestamp.type': 'LogAppendTime' } },
      compacted: { configs: { 'cleanup.policy': 'compact' } },
    },
    logger: { debug: log, log, warn: log, error: log },
  });
  const producer = await connectProducer(broker);
  const messages = [{ key: 'k', value: 'a', timestamp: String(Math.floor(Date.now() / 1000)) }];
  for (const topic of ['orders', 'appended', 'compacted']) await producer.send({ topic, messages });
  await producer.send({ topic: 'logs', messages: values('a') });
  const findings = await broker.findings();
  expect(findings).toMatchObject([{ code: 'expired-timestamp', status: 'warning', topic: 'orders' }]);

  const command = `config set topic orders retention.ms=-1 -b ${broker.bootstrapServers}`;
  const doctor = async (env: NodeJS.ProcessEnv) => (await cli(1, ['doctor', broker.bootstrapServers], { env })).stdout;
  const commands = [{ description: 'Keep the records', command: `npx samsa-kafka ${command}` }];
  const overHttp = (await callOn(broker.httpUrl, 'GET', '/findings')).body.findings;
  const asJson = await cli(1, ['doctor', broker.bootstrapServers, '--json'], { env: { npm_command: 'exec' } });
  for (const listed of [findings, overHttp, JSON.parse(asJson.stdout)]) {
    expect(listed.at(-1)).toMatchObject({ commands, action: null });
  }
  for (const shown of [lines.join(), await doctor({ npm_command: 'exec' })]) {
    expect(shown).toContain(`Keep the records: npx samsa-kafka ${command}`);
  }
  expect(await doctor({})).toContain(`: samsa ${command}`);

  await follow(findings[0]!.commands[0]!.command, 'config');
  await broker.clock.advance(2 * 86_400_000);
  await expect.poll(() => broker.records('logs')).toEqual([]);
  expect(await broker.records('orders')).toHaveLength(1);
});

test('a consumer without a group that starts at the end is a note, until it reads from the start', async () => {
  await using broker = await startBroker();
  await broker.produce('orders', values('a', 'b'));
  const reader = await RawClient.connect(broker.port);
  onTestFinished(() => reader.close());
  const fetchFrom = (fetchOffset: number) =>
    reader.request(FETCH, 12, {
      topics: [{ topic: 'orders', partitions: [{ fetchOffset, partitionMaxBytes: 1000 }] }],
    });
  await reader.request(LIST_OFFSETS, 7, {
    replicaId: -1,
    topics: [{ name: 'orders', partitions: [{ timestamp: -1n }] }],
  });
  await fetchFrom(2);
  expect(await failedWait(broker)).toMatch(/note \(starts-at-latest\): raw has skipped the 2 records.*earliest/);
  await fetchFrom(0);
  await broker.assertNoFindings({ strict: true });
});

test('an injected error is no mistake of the application', async () => {
  await using broker = await startBroker({ topics: { orders: 1 } });
  const producer = await connectProducer(broker);
  broker.faults.inject({ api: 'Produce', error: 'TOPIC_AUTHORIZATION_FAILED' });
  await expect(producer.send({ topic: 'orders', messages: values('a') })).rejects.toThrow();
  await broker.assertNoFindings();
});

test('a queue that one long job blocks names that job, until it is done', async () => {
  await using broker = await startBroker({
    configs: { 'group.share.partition.max.record.locks': 100 },
    topics: { jobs: 1 },
  });
  await broker.produce('jobs', values('long'));
  for (let i = 0; i < 15; i++) {
    await broker.produce(
      'jobs',
      Array.from({ length: 10 }, () => ({ value: 'short' })),
    );
  }
  let finish = (): void => {};
  const long = new Promise<void>((resolve) => {
    finish = resolve;
  });
  broker.queue('jobs').process((job) => (job.text() === 'long' ? long : undefined), { concurrency: 4 });
  await eventually(async () =>
    expect(await failedWait(broker)).toMatch(/Queue jobs has delivered nothing.*offset 0 of jobs-0/),
  );
  finish();
  await broker.waitForQueue('jobs', 200_000);
  expect(await failedWait(broker)).not.toContain('stalled-consumer');
});

test('advancing the clock past a session timeout is not a slow handler', async () => {
  await using broker = await startBroker({ topics: { orders: 1 } });
  await using _consumer = await consume(broker, { heartbeatInterval: 50 });
  await broker.clock.advance(600_000);
  await broker.produce('orders', values('a'));
  await broker.waitForConsumerGroup('invoices', 200_000);
  await broker.assertNoFindings();
});

test('a poison pill appears in the log once, and in doctor, group describe, HTTP and the metrics', async () => {
  const lines: string[] = [];
  const log = (message: unknown) => void lines.push(String(message));
  await using broker = await startBroker({
    configs: { 'http.listeners': 'http://127.0.0.1:0' },
    logger: { debug: log, log, warn: log, error: log },
  });
  await broker.produce('orders', values('a', 'b', 'bad', 'c'));
  await using _consumer = await consume(broker, RETRY_QUICKLY, crashOnBad);
  const text = expect.stringMatching(
    /^billing \(kafkajs\) in group invoices has received offset 2 of orders-0 \d+ times/,
  );
  const pill = { code: 'poison-pill', status: 'warning', groupId: 'invoices', topic: 'orders', offset: 2, text };
  await eventually(async () => expect(await broker.findings()).toMatchObject([pill]));
  await broker.findings();
  expect(lines.filter((line) => /This record.*samsa\S* consume orders -p 0 -o 2 -c 1/.test(line))).toHaveLength(1);

  expect(JSON.parse((await cli(broker.port, ['doctor', '--json'])).stdout)).toContainEqual(
    expect.objectContaining(pill),
  );
  expect((await cli(broker.port, ['group', 'describe', 'invoices'])).stdout).toMatch(
    /! billing .* \[poison-pill\]\n {2}→ /,
  );
  expect((await callOn(broker.httpUrl, 'GET', '/findings?topic=orders')).body.findings).toMatchObject([pill]);
  expect((await callOn(broker.httpUrl, 'GET', '/findings?group=other')).body.findings).toEqual([]);
  expect(await (await fetch(`${broker.httpUrl}/metrics`)).text()).toContain(
    'samsa_application_warnings{code="poison-pill"} 1',
  );

  const client = { clientId: 'billing', library: 'kafkajs', consumes: ['orders'], groups: ['invoices'] };
  expect(JSON.parse((await cli(broker.port, ['clients', '--json'])).stdout)).toContainEqual(
    expect.objectContaining(client),
  );
  expect((await callOn(broker.httpUrl, 'GET', '/clients')).body.clients).toContainEqual(
    expect.objectContaining(client),
  );
  const traced = await cli(broker.port, ['trace', '--client', 'billing', '--api', 'fetch', '--count', '1']);
  expect(traced.stdout).toMatch(/^[\d:.]+ {2}broker 1 {2}billing {2}Fetch v11 {2}orders-0@2 \(4 records\) {2}→ ok in/);
  const { cursor } = (await callOn(broker.httpUrl, 'GET', '/trace')).body;
  await eventually(async () => {
    const { requests } = (await callOn(broker.httpUrl, 'GET', `/trace?api=Fetch&topic=orders&cursor=${cursor}`)).body;
    expect(requests[0]).toMatchObject({ request: { topics: [{ topic: 'orders', partitions: [{ fetchOffset: 2 }] }] } });
  });
});

test('values without a known schema ID are found in a topic that has a subject', async () => {
  await using broker = await startBroker({ schemaRegistry: true });
  const { id } = (
    await callOn(broker.schemaRegistryUrl, 'POST', '/subjects/orders-value/versions', { schema: '"string"' })
  ).body;
  const producer = await connectProducer(broker);
  const send = (topic: string, value: Buffer | null) => producer.send({ topic, messages: [{ value }] });
  await send('orders', Buffer.from([0, 0, 0, 0, id, 0]));
  await send('orders', null);
  await send('logs', Buffer.from('plain'));
  expect(await broker.findings()).toEqual([]);
  await send('orders', Buffer.from('plain'));
  await send('orders', Buffer.from([0, 0, 0, 0, 77, 0]));
  await eventually(async () => {
    const found = (await broker.findings()).map(({ code, offset }) => `${code} ${offset}`);
    expect(found.sort()).toEqual(['missing-schema-id 2', 'unknown-schema-id 3']);
  });
});

test("in a cluster, the coordinator learns what a group reads from the partition's leader", async () => {
  await using cluster = await startCluster({ brokers: 3, topics: { orders: 3 } });
  const partitions = [0, 1, 2];
  await cluster.produce(
    'orders',
    partitions.map((partition) => ({ partition, value: 'old' })),
  );
  await using _consumer = await consume(cluster, { fromBeginning: false });
  await eventually(async () =>
    expect(await cluster.findings()).toMatchObject([
      { code: 'starts-at-latest', text: expect.stringContaining('the 3 records') },
    ]),
  );
  expect(cluster.clients()).toMatchObject([{ clientId: 'billing', library: 'kafkajs', consumes: ['orders'] }]);
  expect(new Set(cluster.trace({ api: 'Fetch' }).map(({ nodeId }) => nodeId))).toEqual(new Set([1, 2, 3]));
});

test.each([
  ['its own nonce twice, as old librdkafka does', 'abc', /librdkafka before 2\.6\.1.* Upgrade/],
  ['a wrong proof', '', /The password is incorrect\. Check the user name/],
])('a SCRAM client that sends %s gets the true cause', async (_, prefix, cause) => {
  await using broker = await startBroker({
    configs: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'inter.broker.listener.name': 'SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
      'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-256',
    },
    init: { users: [{ name: 'ada', password: 'secret' }] },
  });
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  const send = (text: string) => client.request(SASL_AUTHENTICATE, 1, { authBytes: Buffer.from(text) });
  await client.request(SASL_HANDSHAKE, 1, { mechanism: 'SCRAM-SHA-256' });
  const [, nonce] = /^r=([^,]+)/.exec(String((await send('n,,n=ada,r=abc')).authBytes))!;
  await send(`c=biws,r=${prefix}${nonce},p=AAAA`);
  await expect(broker.assertNoFindings()).rejects.toThrow(cause);
});

describe('a consumer that keeps failing on a record with a schema ID', () => {
  /** The two partitions have different leaders, so one of them is led by another broker than the group's coordinator. */
  async function verdictOn(lookedUpId: number, partition: number): Promise<string> {
    const configs = { 'http.listeners': 'http://127.0.0.1:0' };
    await using cluster = await startCluster({ brokers: 2, configs, topics: { orders: 2 } });
    await cluster.produce('orders', { partition, value: Buffer.from([0, 0, 0, 0, 42, 2]) });
    const retry = { ...RETRY_QUICKLY.retry, restartOnFailure: async () => false };
    await using _member = await consume(cluster, { ...RETRY_QUICKLY, retry }, async () => {
      const { status } = await callOn(cluster.brokers[1]!.httpUrl, 'GET', `/schemas/ids/${lookedUpId}`);
      throw new Error(`the registry returned ${status}`);
    });
    await untilLeft(cluster);
    return await cluster.assertNoFindings().then(String, ({ message }) => message);
  }

  test.each([0, 1])(
    'is told that the schema is missing, and is offered no skip, in partition %i',
    async (partition) => {
      const verdict = await verdictOn(42, partition);
      expect(verdict).toContain(`offset 0 of orders-${partition}. That record has schema ID 42`);
      expect(verdict).toContain('unknown-schema-id');
      expect(verdict).not.toContain('group reset');
    },
  );

  test('is offered a skip if the 404 was for another ID', async () => {
    expect(await verdictOn(43, 0)).toContain('group reset');
  });
});

test('a trace by group has the fetch of a member that came and went between two reads', async () => {
  const configs = { 'http.listeners': 'http://127.0.0.1:0' };
  await using cluster = await startCluster({ brokers: 2, configs, topics: { orders: 2 } });
  await cluster.produce(
    'orders',
    [0, 1].map((partition) => ({ partition, value: 'x' })),
  );
  const read = async (cursor = '') =>
    (await callOn(cluster.brokers[0]!.httpUrl, 'GET', `/trace?group=invoices&api=Fetch&cursor=${cursor}`)).body;
  const { cursor } = await read();

  const received = new Set<number>();
  {
    await using _member = await consume(
      cluster,
      { maxWaitTimeInMs: 100 },
      async (each) => void received.add(each.partition),
    );
    await expect.poll(() => received.size).toBe(2);
  }

  const leadersIn = (requests: readonly TracedRequest[]) => new Set(requests.map(({ nodeId }) => nodeId)).size;
  expect(leadersIn((await read(cursor)).requests)).toBe(2);
  expect(leadersIn(cluster.trace({ groupId: 'invoices', api: 'Fetch' }))).toBe(2);
});

test("a trace by group has its members' fetches from every broker, and no others", async () => {
  const configs = { 'http.listeners': 'http://127.0.0.1:0' };
  await using cluster = await startCluster({ brokers: 2, configs, topics: { orders: 2, audit: 2 } });
  await using _member = await consume(cluster, { maxWaitTimeInMs: 100 });
  await using _other = await consume(cluster, { topic: 'audit', groupId: 'auditors', maxWaitTimeInMs: 100 });
  const read = async (cursor = '') =>
    (await callOn(cluster.brokers[0]!.httpUrl, 'GET', `/trace?group=invoices&all=true&cursor=${cursor}`)).body;
  const { cursor } = await read();
  for (const topic of ['audit', 'orders']) {
    await cluster.produce(
      topic,
      [0, 1].map((partition) => ({ partition, value: 'x' })),
    );
  }

  await eventually(async () => {
    const requests: TracedRequest[] = (await read(cursor)).requests;
    const fetches = requests.filter(
      ({ api, partitions }) => api === 'Fetch' && partitions.some(({ bytes }) => bytes > 0),
    );
    expect(new Set(fetches.map(({ nodeId }) => nodeId)).size).toBe(2);
    expect(new Set(requests.flatMap(({ topics }) => topics))).toEqual(new Set(['orders']));
    expect(new Set(requests.map(({ client }) => client.clientId))).toEqual(new Set(['billing']));
  });
});
