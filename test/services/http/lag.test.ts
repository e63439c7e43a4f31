/** Checks that every interface reports the same lag, and never a wrong one. */
import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig, parseAddress } from '../../../src/client/connection/client-config.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { type EmbeddedBroker, startBroker, startCluster } from '../../../src/index.ts';
// Preload the HTTP server, so that loading it does not count against a test's timeout.
import '../../../src/services/http/server/http-server.ts';
import { cli } from '../../cli/commands/support.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const configs = { 'http.listeners': 'http://127.0.0.1:0' };

/** Helpers that query the lag of group `g` through each of a broker's interfaces. */
function interfacesOf(address: string, url: string) {
  const get = async (path: string) => JSON.parse(await (await fetch(url + path)).text());
  return {
    get,
    v3: async (path: string) =>
      get(`/v3/clusters/${(await get('/v3/clusters')).data[0].cluster_id}/consumer-groups/g/${path}`),
    headline: async () => (await cli(parseAddress(address).port, ['group', 'describe', 'g'])).stdout.split('\n')[0],
    async commit(partitions: readonly number[], offset: number) {
      const config = { ...clientConfig(new Map(), () => ''), bootstrapServers: [parseAddress(address)] };
      const cluster = new Cluster(config, { clock: new SystemClock(), random: systemRandom });
      await commitOffsets(
        cluster,
        'g',
        partitions.map((partition) => ({ topic: 't', partition, offset })),
      );
      cluster.close();
    },
  };
}

/** Produces ten messages to each of three partitions. */
function fill(broker: Pick<EmbeddedBroker, 'produce'>) {
  return broker.produce(
    't',
    Array.from({ length: 30 }, (_, at) => ({ value: 'x', partition: at % 3 })),
  );
}

test('a group that never joins reads only the partitions in which it has committed', async () => {
  const broker = await startBroker({ configs, topics: { t: 3 } });
  onTestFinished(() => broker.close());
  const { get, v3, headline, commit } = interfacesOf(broker.bootstrapServers, broker.httpUrl);
  await fill(broker);
  await commit([0], 9);
  expect((await get('/groups/g')).offsets).toMatchObject([{ partition: 0, offset: 9, lag: 1 }]);
  for (const path of ['/groups', '/groups?topic=t']) expect((await get(path)).groups).toMatchObject([{ lag: 1 }]);
  expect(await v3('lag-summary')).toMatchObject({ total_lag: 1, max_lag: 1, max_lag_partition_id: 0 });
  expect(await headline()).toMatch(/lag 1$/);
  expect(await scrape([broker], 'kafka_consumergroup_lag')).toEqual([1]);
  expect(await scrape([broker], 'samsa_consumergroup_in_use')).toEqual([1]);
});

/** Runs a kafkajs member of group `g` until the test ends. */
async function consume(broker: EmbeddedBroker, topic: string, fromBeginning: boolean): Promise<kafkajs.Consumer> {
  const kafka = new kafkajs.Kafka({ brokers: [broker.bootstrapServers], logLevel: kafkajs.logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 100 });
  onTestFinished(() => consumer.disconnect());
  await consumer.subscribe({ topic, fromBeginning });
  await consumer.run({ eachMessage: async () => {} });
  return consumer;
}

test('a consumer that starts at the latest offset has no lag in the records before it', async () => {
  const broker = await startBroker({ configs, topics: { t: 3 } });
  onTestFinished(() => broker.close());
  const { get, headline } = interfacesOf(broker.bootstrapServers, broker.httpUrl);
  await fill(broker);
  await consume(broker, 't', false);
  await expect.poll(() => get('/groups/g')).toMatchObject({ lag: 0, outlook: 'caught up' });
  expect(await headline()).toMatch(/lag 0$/);
});

test('offsets in a topic that a group has left do not count, and are shown as left over', async () => {
  const broker = await startBroker({ configs, topics: { t: 3, u: 1 } });
  onTestFinished(() => broker.close());
  const { get, commit } = interfacesOf(broker.bootstrapServers, broker.httpUrl);
  await fill(broker);
  await commit([0], 4);
  await broker.produce('u', { value: 'x' });
  const consumer = await consume(broker, 'u', true);
  await broker.waitForConsumerGroup('g');

  const commands = [{ command: expect.stringContaining('group delete-offsets g --topic t') }];
  const leftOver = [{ topic: 't', offsets: [{ partition: 0, offset: 4 }], commands }];
  expect(await get('/groups/g')).toMatchObject({ lag: 0, offsets: [{ topic: 'u' }], leftOver });
  expect((await cli(parseAddress(broker.bootstrapServers).port, ['group', 'describe', 'g'])).stdout).toMatch(
    /left over in t.*\n.*group delete-offsets g --topic t/,
  );
  expect(await scrape([broker], 'kafka_consumergroup_lag')).toEqual([0]);

  await consumer.disconnect();
  expect(await get('/groups/g')).toMatchObject({ lag: 0, leftOver });
});

test('the time lag is the age of the oldest unconsumed message that still exists', async () => {
  const broker = await startBroker({ configs, topics: { t: 4 } });
  onTestFinished(() => broker.close());
  const { get, commit } = interfacesOf(broker.bootstrapServers, broker.httpUrl);
  const HOUR_MS = 3_600_000;
  for (const hours of [9, 6, 3]) {
    const timestamp = Date.now() - hours * HOUR_MS;
    await broker.produce(
      't',
      [0, 1, 2, 3].map((partition) => ({ value: 'x', partition, timestamp })),
    );
  }
  await commit([0, 1], 1);
  await commit([2], 3);
  await commit([3], 0);
  await fetch(`${broker.httpUrl}/topics/t/messages?partition=1&before=2`, { method: 'DELETE' });
  const { offsets } = await get('/groups/g?timeLag=true');
  expect(offsets.map(({ timeLagMs }: { timeLagMs: number }) => Math.round(timeLagMs / HOUR_MS))).toEqual([6, 3, 0, 9]);
  expect(offsets[2].timeLagMs).toBe(0);
  expect((await get('/groups/g')).offsets[0]).not.toHaveProperty('timeLagMs');
});

test('the total lag is unknown while a partition has no leader', async () => {
  const cluster = await startCluster({
    brokers: 3,
    configs,
    topics: { t: { numPartitions: 3, replicationFactor: 1 } },
  });
  onTestFinished(() => cluster.close());
  const { get, v3, headline, commit } = interfacesOf(cluster.brokers[0]!.address, cluster.brokers[0]!.httpUrl);
  await fill(cluster);
  await commit([0, 1, 2], 9);
  await cluster.stop(3);
  await cluster.waitFor(async () => (await get('/topics/t')).offline === 1, POLL_TIMEOUT_MS);
  expect((await get('/groups')).groups).toMatchObject([{ lag: null }]);
  expect(await v3('lag-summary')).toMatchObject({ message: expect.stringMatching(/lag of t-\d is unknown/) });
  expect(await headline()).toMatch(/lag at least 2 \(unknown in 1 partition\)$/);

  // The other partitions can still be read.
  const led = (await get('/topics/t')).partitions.flatMap((each: { leader: number; partition: number }) =>
    each.leader < 0 ? [] : [each.partition],
  );
  for (const order of ['oldest', 'newest']) {
    expect((await get(`/consume?topic=t&partitions=${led}&order=${order}`)).messages).toHaveLength(20);
  }
});

/** The values of a metric on all brokers. */
async function scrape(brokers: readonly { readonly httpUrl: string }[], name: string): Promise<number[]> {
  const pages = await Promise.all(brokers.map(async ({ httpUrl }) => (await fetch(`${httpUrl}/metrics`)).text()));
  const lines = pages.join('').split('\n');
  return lines.filter((line) => line.split(/[{ ]/)[0] === name).map((line) => Number(line.split(' ').at(-1)));
}

function post(url: string, body: object): Promise<Response> {
  return fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
}

test('metrics cover the partitions that the coordinator has no replica of, and export each series once', async () => {
  const cluster = await startCluster({
    brokers: 3,
    configs,
    topics: { t: { numPartitions: 3, replicationFactor: 1 } },
  });
  onTestFinished(() => cluster.close());
  const { brokers } = cluster;
  const { commit } = interfacesOf(brokers[0]!.address, brokers[0]!.httpUrl);
  await fill(cluster);
  await commit([0, 1, 2], 4);
  await expect.poll(() => scrape(brokers, 'kafka_consumergroup_lag')).toEqual([6, 6, 6]);
  expect(await scrape(brokers, 'kafka_consumergroup_members')).toEqual([0]);
  expect(await scrape(brokers, 'kafka_brokers')).toEqual([3]);
  expect((await scrape(brokers, 'kafka_topic_partitions')).filter((count) => count === 3)).toHaveLength(1);
  expect((await scrape(brokers, 'kafka_topic_partition_current_offset')).filter((end) => end === 10)).toHaveLength(3);
  await expect.poll(() => scrape(brokers, 'kafka_consumergroup_lag_seconds')).toHaveLength(1);
});

test('a reader of transactions has no lag once only markers and aborted records are left', async () => {
  const broker = await startBroker({ configs, topics: { t: 1 } });
  onTestFinished(() => broker.close());
  const { get, commit } = interfacesOf(broker.bootstrapServers, broker.httpUrl);
  const kafka = new kafkajs.Kafka({ brokers: [broker.bootstrapServers], logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer({ transactionalId: 'p', maxInFlightRequests: 1, idempotent: true });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  for (const end of ['commit', 'abort'] as const) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: 't', messages: [{ value: 'x' }] });
    await transaction[end]();
  }

  await commit([0], 0);
  await expect.poll(() => get('/groups/g')).toMatchObject({ lag: 4 });
  await commit([0], 1);
  await expect
    .poll(() => get('/groups/g'))
    .toMatchObject({ lag: 0, timeLagMs: 0, offsets: [{ offset: 1, latest: 4 }] });
  expect(await scrape([broker], 'kafka_consumergroup_lag')).toEqual([0]);
});

test('a reset to the end restarts the history instead of counting as progress', async () => {
  const broker = await startBroker({ configs, topics: { t: 3 } });
  onTestFinished(() => broker.close());
  const { get } = interfacesOf(broker.bootstrapServers, broker.httpUrl);
  const port = parseAddress(broker.bootstrapServers).port;
  const sampled = (samples: number) =>
    expect
      .poll(async () => {
        await broker.clock.advance(10_000);
        return (await get('/groups/g?history=true')).history.filter(({ lag }: { lag: unknown }) => lag !== null).length;
      })
      .toBeGreaterThanOrEqual(samples);
  await fill(broker);
  await cli(port, ['consume', 't', '--group', 'g', '-o', 'earliest', '--count', '30']);
  await fill(broker);
  await sampled(4);
  expect((await cli(port, ['group', 'describe', 'g'])).stdout).toMatch(
    /^\d+ seconds behind {2}in \S+\/s {2}out \S+\/s {2}\w/m,
  );

  await post(`${broker.httpUrl}/groups/g/offsets`, { to: 'latest' });
  expect(await get('/groups/g?history=true')).toMatchObject({ lag: 0, history: [] });
  await sampled(3);
  const { history } = await get('/groups/g?history=true');
  expect(history.filter(({ lag, outPerSecond }: Record<string, number>) => lag || outPerSecond)).toEqual([]);
});

test('group describe --watch shows new commits until it is stopped', async () => {
  const broker = await startBroker({ configs, topics: { t: 3 } });
  onTestFinished(() => broker.close());
  const { commit } = interfacesOf(broker.bootstrapServers, broker.httpUrl);
  await fill(broker);
  await commit([0, 1, 2], 1);
  const stop = new AbortController();
  let shown = '';
  const watching = cli(parseAddress(broker.bootstrapServers).port, ['group', 'describe', 'g', '--watch'], {
    signal: stop.signal,
    onOutput(text) {
      shown = text;
    },
  });
  await expect.poll(() => shown).toContain('lag 27');
  await commit([0, 1, 2], 9);
  await expect.poll(() => shown).toContain('lag 3');
  stop.abort();
  expect(await watching).toMatchObject({ code: 0 });
});

test('a reset of a test broker ends the finding that a group is falling behind', async () => {
  const broker = await startBroker({ configs, topics: { t: 3 } });
  onTestFinished(() => broker.close());
  const { commit } = interfacesOf(broker.bootstrapServers, broker.httpUrl);
  const codes = async () => (await broker.findings()).map(({ code }) => code);
  for (let offset = 1; offset <= 60 && !(await codes()).includes('falling-behind'); offset++) {
    await fill(broker);
    await commit([0, 1, 2], offset);
    await broker.clock.advance(10_000);
  }
  expect(await codes()).toContain('falling-behind');
  await broker.reset();
  expect(await codes()).toEqual([]);
});

test('the history of a topic omits the time for which a restarted broker has lost its share', async () => {
  const cluster = await startCluster({ brokers: 3, configs, topics: { t: 3 } });
  onTestFinished(() => cluster.close());
  const { get } = interfacesOf(cluster.brokers[0]!.address, cluster.brokers[0]!.httpUrl);
  const timesAfterSample = async (): Promise<number[]> => {
    await cluster.clock.advance(10_000);
    return (await get('/topics/t/history')).history.map(({ timeMs }: { timeMs: number }) => timeMs);
  };
  await fill(cluster);
  await expect.poll(async () => (await timesAfterSample()).length).toBeGreaterThan(2);
  const stoppedMs = cluster.clock.now();
  await cluster.stop(3);
  await cluster.start(3);
  await cluster.waitFor(async () => (await get('/topics/t')).underReplicated === 0, POLL_TIMEOUT_MS);
  await expect.poll(timesAfterSample).not.toEqual([]);
  expect((await timesAfterSample())[0]).toBeGreaterThan(stoppedMs);
});
