import { expect, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { fetchResponse } from '../../../protocol/schema/01-fetch.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { PartitionReader } from '../../../src/client/consume/partition-reader.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { watchedClient } from '../../support/watched-client.ts';

test("a partition's records are not lost if another partition in the response has an error", async () => {
  const { broker } = await startTestBroker({ 'num.partitions': '2' });
  const client = broker.localClient({ clientId: 't', clientHost: '127.0.0.1', clientPort: 1 });
  await client.produce('t', [
    { partition: 0, value: 'a' },
    { partition: 1, value: 'b' },
  ]);
  let refusals = 1;
  // Partition 1 has just moved to another leader.
  const request = client.request.bind(client);
  client.request = async (...args) => {
    const response = await request(...args);
    if ('responses' in response && refusals-- > 0) {
      const { responses } = response as unknown as Decoded<typeof fetchResponse>;
      for (const each of responses.flatMap(({ partitions }) => partitions)) {
        if (each.partitionIndex === 1) {
          Object.assign(each, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, records: null });
        }
      }
    }
    return response;
  };
  const reader = new PartitionReader(client.cluster.createChild());
  reader.assign([
    { topic: 't', partition: 0, offset: 0 },
    { topic: 't', partition: 1, offset: 0 },
  ]);
  const read: string[] = [];
  for (let polls = 0; polls < 4 && read.length < 2; polls++) {
    for (const { messages } of await reader.poll()) read.push(...messages.map(({ value }) => String(value)));
  }
  expect(read.sort()).toEqual(['a', 'b']);
  await client.close();
});

test('a poll respects maxBytes but always returns at least one batch', async () => {
  const { broker } = await startTestBroker();
  const client = broker.localClient({ clientId: 't', clientHost: '127.0.0.1', clientPort: 1 });
  for (const value of ['a', 'b', 'c']) await client.produce('t', [{ value: value.repeat(1000) }]);
  const ports = { clock: new SystemClock(), random: systemRandom };
  const reader = new PartitionReader(client.cluster.createChild(ports), { maxBytes: 1500 });
  reader.assign([{ topic: 't', partition: 0, offset: 0 }]);
  expect((await reader.poll()).flatMap(({ messages }) => messages).map(({ offset }) => offset)).toEqual([0]);
  expect((await reader.poll()).flatMap(({ messages }) => messages).map(({ offset }) => offset)).toEqual([1]);
  await client.close();
});

test.each([0, -1])('a seek is not undone by an in-flight fetch from offset %d', async (offset) => {
  const { broker } = await startTestBroker();
  const client = broker.localClient({ clientId: 't', clientHost: '127.0.0.1', clientPort: 1 });
  for (const value of ['a', 'b', 'c']) await client.produce('t', [{ value }]);
  let isSought = false;
  const watched = watchedClient(client, (request) => {
    if (!isSought && request === (offset < 0 ? 'ListOffsetsRequest' : 'FetchRequest')) {
      isSought = true;
      reader.seek({ topic: 't', partition: 0 }, 2);
    }
    return undefined;
  });
  const reader = new PartitionReader(watched.cluster.createChild(), { offsetReset: 'earliest' });
  reader.assign([{ topic: 't', partition: 0, offset }]);
  expect(await reader.poll()).toEqual([]);
  expect((await reader.poll()).flatMap(({ messages }) => messages).map((message) => message.offset)).toEqual([2]);
  await client.close();
});

/** A clock whose time is set manually and whose timers fire without delay. */
class StandingClock extends SystemClock {
  nowMs = 0;

  override monotonic() {
    return this.nowMs;
  }

  override after(_delayMs: number, callback: () => void) {
    return super.after(0, callback);
  }
}

test('fetch failures are reported after a delay, and are thrown once the retry timeout expires', async () => {
  const clock = new StandingClock();
  const away = new ConnectionError('no connection');
  const troubles: unknown[] = [];
  const ports = { clock, random: systemRandom, onTrouble: (failure: unknown) => troubles.push(failure) };
  const config = clientConfig(new Map(), () => '');
  const cluster = new Cluster(config, ports, () => Promise.reject(away));
  const reader = new PartitionReader(cluster, { retryTimeoutMs: 10_000 });
  reader.assign([{ topic: 't', partition: 0, offset: 0 }]);
  expect(await reader.poll()).toEqual([]);
  expect(troubles).toEqual([]);
  for (clock.nowMs = 3000; clock.nowMs < 10_000; clock.nowMs += 3000) expect(await reader.poll()).toEqual([]);
  expect(troubles).toEqual([away]);
  await expect(reader.poll()).rejects.toBe(away);
});

test('a partition that cannot be read is reported while the others continue to be read, and its error is eventually thrown', async () => {
  const { broker } = await startTestBroker();
  const client = broker.localClient({ clientId: 't', clientHost: '127.0.0.1', clientPort: 1 });
  const clock = new StandingClock();
  const troubles: unknown[] = [];
  const ports = { clock, random: systemRandom, onTrouble: (failure: unknown) => troubles.push(failure) };
  const reader = new PartitionReader(client.cluster.createChild(ports), { retryTimeoutMs: 10_000 });
  reader.assign(['t', 'gone'].map((topic) => ({ topic, partition: 0, offset: 0 })));
  const gone = expect.objectContaining({ error: 'UNKNOWN_TOPIC_OR_PARTITION' });
  for (const [nowMs, told] of [
    [0, []],
    [3000, [gone]],
    [9000, [gone]],
    [10_000, [gone]],
  ] as const) {
    clock.nowMs = nowMs;
    await client.produce('t', [{ value: 'a' }]);
    expect((await reader.poll()).flatMap(({ messages }) => messages)).toHaveLength(1);
    expect(troubles).toEqual(told);
  }
  await expect(reader.poll()).rejects.toEqual(gone);
  await client.close();
});
