import { expect, test, vi } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { clientConfig } from '../../src/client/connection/client-config.ts';
import { committedOffsets } from '../../src/client/groups/committed-offsets.ts';
import { GroupConsumer } from '../../src/client/groups/group-consumer.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import { systemRandom } from '../../src/common/platform/random.ts';
import { eventually } from '../support/eventually.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { FastClock, member, newcomer, nextIteration, ONLY, PROTOCOLS, read } from './group-consumers.ts';

test.each(PROTOCOLS)('%s: a consumer closed during a rebalance leaves the group immediately', async (protocol) => {
  const { port } = await startTestBroker(ONLY[protocol]);
  const config = clientConfig(new Map([['bootstrap.servers', `127.0.0.1:${port}`]]), () => '');
  const cluster = new Cluster(config, { clock: new FastClock(), random: systemRandom });
  await new Producer(cluster).send('t', [{ value: 'a' }]);
  const consumer = new GroupConsumer(cluster, { groupId: 'g', topics: ['t'], offsetReset: 'earliest' });
  await read(consumer);
  const second = new GroupConsumer(cluster, { groupId: 'g', topics: ['t'], offsetReset: 'earliest' });
  await second.poll();
  await second.close();
  await eventually(async () => {
    await consumer.poll();
    expect(consumer.assignment()).toHaveLength(1);
  });
  await consumer.close();
  cluster.close();
});

test.each(PROTOCOLS)(
  '%s: the consumer reports an unavailable coordinator only once, and keeps consuming',
  async (protocol) => {
    let isAway = false;
    const { consumer, cluster, clock, client, onTrouble } = await member(protocol, (request) =>
      isAway && request === 'FindCoordinatorRequest'
        ? Promise.resolve({ errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, errorMessage: null })
        : undefined,
    );
    isAway = true;
    const after = vi.spyOn(clock, 'after');
    for (const troubles of [0, 1, 1]) {
      clock.skippedMs += 6000;
      await client.produce('t', [{ value: 'b' }]);
      expect(await read(consumer)).toHaveLength(1);
      expect(onTrouble).toHaveBeenCalledTimes(troubles);
    }
    // Check that no retry was scheduled. A retry would set a 50 ms backoff timer, whereas heartbeat timers are longer.
    expect(after.mock.calls.filter(([delayMs]) => delayMs < 100)).toEqual([]);
    isAway = false;
    await consumer.close();
    cluster.close();
  },
);

test.each(PROTOCOLS)(
  '%s: the consumer reports a commit that fails permanently, and keeps consuming',
  async (protocol) => {
    let refusals = 0;
    const { consumer, cluster, clock, client } = await member(protocol, (request) => {
      if (request !== 'OffsetCommitRequest' || refusals-- <= 0) return undefined;
      const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }];
      return Promise.resolve({ topics: [{ name: 't', partitions }] });
    });
    refusals = 2;
    clock.skippedMs = 6000;
    await client.produce('t', [{ value: 'b' }]);
    await expect(consumer.poll()).rejects.toThrow(expect.objectContaining({ error: 'GROUP_AUTHORIZATION_FAILED' }));
    expect(await read(consumer)).toHaveLength(1);
    refusals = 0;
    await consumer.close();
    cluster.close();
  },
);

test('classic: a member that starts at the latest offset gets records written between its join and its next poll', async () => {
  let response: ((nothing: undefined) => void) | undefined;
  const { consumer, cluster, client } = await newcomer(
    'classic',
    (request) => {
      if (request !== 'SyncGroupRequest') return undefined;
      return new Promise((resolve) => {
        response = resolve;
      });
    },
    ['t'],
    'latest',
  );
  expect(await consumer.poll()).toEqual([]);
  await eventually(() => expect(response).toBeDefined());
  response!(undefined);
  await eventually(() => expect(consumer.assignment()).toMatchObject([{ offset: 1 }]));
  await client.produce('t', [{ value: 'b' }]);
  expect((await read(consumer)).map(({ value }) => String(value))).toEqual(['b']);
  await consumer.close();
  cluster.close();
});

test.each(PROTOCOLS)(
  '%s: a deleted topic does not prevent the consumer from reading other topics and committing their offsets',
  async (protocol) => {
    const requests: string[] = [];
    const { consumer, cluster, clock, client } = await newcomer(protocol, (request) => void requests.push(request), [
      'gone',
      't',
    ]);
    await client.produce('gone', [{ value: 'a' }]);
    const seen = new Set<string>();
    while (seen.size < 2) for (const { topic } of await read(consumer)) seen.add(topic);
    await client.deleteTopics(['gone']);
    for (const value of ['b', 'c']) {
      clock.skippedMs += 6000;
      await client.produce('t', [{ value }]);
      expect((await read(consumer)).map((message) => String(message.value))).toEqual([value]);
    }
    requests.length = 0;
    await consumer.close();
    // The commit is not retried for the deleted topic.
    expect(requests.filter((request) => request === 'OffsetCommitRequest')).toHaveLength(1);
    const committed = await committedOffsets(cluster, 'g', null);
    expect(committed.get('t-0')?.offset).toBe(3);
    cluster.close();
  },
);

test.each(PROTOCOLS)(
  '%s: a leaderless partition does not delay other partitions, and is read from the correct offset once it has a leader',
  async (protocol) => {
    let isLed = false;
    const { consumer, cluster, client } = await newcomer(
      protocol,
      (request, body) => {
        const { topics } = body as { topics: { name: string }[] };
        if (request !== 'ListOffsetsRequest' || isLed || !topics.some(({ name }) => name === 'u')) return undefined;
        const noLeader = { errorCode: ErrorCode.LEADER_NOT_AVAILABLE, timestamp: -1n, offset: -1, leaderEpoch: -1 };
        const found = { ...noLeader, errorCode: ErrorCode.NONE, offset: 0 };
        const responseTo = (name: string) => [{ partitionIndex: 0, ...(name === 'u' ? noLeader : found) }];
        return Promise.resolve({ topics: topics.map(({ name }) => ({ name, partitions: responseTo(name) })) });
      },
      ['t', 'u'],
    );
    await client.produce('u', [{ value: 'b' }]);
    expect((await read(consumer)).map(({ topic }) => topic)).toEqual(['t']);
    isLed = true;
    expect((await read(consumer)).map(({ topic }) => topic)).toEqual(['u']);
    await consumer.close();
    cluster.close();
  },
);

const refused = { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, topics: [] };

test.each(PROTOCOLS)(
  '%s: a join that fails to fetch committed offsets is retried on the next poll',
  async (protocol) => {
    let refusals = 1;
    const { consumer, cluster } = await newcomer(protocol, (request) =>
      request === 'OffsetFetchRequest' && refusals-- > 0 ? Promise.resolve(refused) : undefined,
    );
    await expect(read(consumer)).rejects.toThrow(expect.objectContaining({ error: 'GROUP_AUTHORIZATION_FAILED' }));
    expect(await read(consumer)).toHaveLength(1);
    await consumer.close();
    cluster.close();
  },
);

test('classic: after a rebalance, the consumer neither fetches from nor commits offsets for partitions from its previous assignment', async () => {
  const requests: string[] = [];
  let isRebalancing = false;
  const { consumer, cluster } = await member('classic', (request) => {
    requests.push(request);
    if (!isRebalancing) return undefined;
    if (request === 'HeartbeatRequest') return Promise.resolve({ errorCode: ErrorCode.REBALANCE_IN_PROGRESS });
    return request === 'OffsetFetchRequest' ? Promise.resolve(refused) : undefined;
  });
  isRebalancing = true;
  await eventually(() => expect(consumer.poll()).rejects.toMatchObject({ error: 'GROUP_AUTHORIZATION_FAILED' }));
  expect(consumer.assignment()).toEqual([]);
  requests.length = 0;
  await consumer.close();
  expect(requests).not.toContain('OffsetCommitRequest');
  cluster.close();
});

test('classic: a member stays in the group during a temporary coordinator outage', async () => {
  let refusals = 0;
  let beats = 0;
  const { consumer, cluster } = await member('classic', (request) => {
    if (request === 'HeartbeatRequest') beats++;
    if (request !== 'FindCoordinatorRequest' || refusals === 0) return undefined;
    refusals--;
    return Promise.resolve({ errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, errorMessage: null });
  });
  refusals = 1;
  beats = 0;
  await eventually(() => expect([refusals, beats > 0]).toEqual([0, true]));
  await expect(consumer.poll()).resolves.toBeDefined();
  await consumer.close();
  cluster.close();
});

test.each(PROTOCOLS)('%s: heartbeats stop when the client is closed without closing the consumer', async (protocol) => {
  const { cluster, clock } = await member(protocol, () => undefined);
  cluster.close();
  await expect.poll(() => clock.waiting.size).toBe(0);
  await nextIteration();
  expect(clock.waiting.size).toBe(0);
});

test('classic: no further heartbeat is sent if close() is called while one is in flight', async () => {
  let beats = 0;
  let lookups = 0;
  let response: ((nothing: undefined) => void) | undefined;
  const { consumer, cluster } = await member('classic', (request) => {
    if (request === 'FindCoordinatorRequest') lookups++;
    if (request !== 'HeartbeatRequest') return undefined;
    beats++;
    return new Promise<undefined>((resolve) => {
      response = resolve;
    });
  });
  await eventually(() => expect(beats).toBe(1));
  await consumer.close();
  const after = vi.spyOn(cluster.ports.clock, 'after');
  cluster.close();
  lookups = 0;
  response!(undefined);
  await nextIteration();
  expect([beats, lookups, after.mock.calls.length]).toEqual([1, 0, 0]);
});

test('classic: a member sends heartbeats during a rebalance even if the application does not call poll()', async () => {
  let beats = 0;
  const { consumer, cluster } = await member('classic', (request) => {
    if (request !== 'HeartbeatRequest') return undefined;
    beats++;
    return Promise.resolve({ errorCode: ErrorCode.REBALANCE_IN_PROGRESS });
  });
  await eventually(() => expect(beats).toBeGreaterThan(2));
  await consumer.close();
  cluster.close();
});

test('classic: a member whose commit fails with UNKNOWN_MEMBER_ID rejoins before fetching', async () => {
  const requests: string[] = [];
  let refusals = 0;
  const { consumer, cluster, clock } = await member('classic', (request) => {
    requests.push(request);
    if (request !== 'OffsetCommitRequest' || refusals-- <= 0) return undefined;
    const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.UNKNOWN_MEMBER_ID }];
    return Promise.resolve({ topics: [{ name: 't', partitions }] });
  });
  refusals = 1;
  requests.length = 0;
  clock.skippedMs = 6000;
  await consumer.poll();
  const seen = requests.filter((request) => /Commit|Join|^Fetch/.test(request));
  expect(seen.slice(0, 2)).toEqual(['OffsetCommitRequest', 'JoinGroupRequest']);
  await consumer.close();
  cluster.close();
});

test.each(PROTOCOLS)('%s: a failed join is reported by the next poll', async (protocol) => {
  let response: ((refusal: object) => void) | undefined;
  const { consumer, cluster } = await newcomer(protocol, (request) => {
    if (request !== 'OffsetFetchRequest' || response !== undefined) return undefined;
    return new Promise((resolve) => {
      response = resolve;
    });
  });
  expect(await consumer.poll()).toEqual([]);
  await eventually(() => expect(response).toBeDefined());
  response!(refused);
  await nextIteration();
  await expect(read(consumer)).rejects.toThrow(expect.objectContaining({ error: 'GROUP_AUTHORIZATION_FAILED' }));
  expect(await read(consumer)).toHaveLength(1);
  await consumer.close();
  cluster.close();
});

test('classic: close() during a join leaves no heartbeat timer running', async () => {
  let response: ((nothing: undefined) => void) | undefined;
  const { consumer, cluster, clock } = await newcomer('classic', (request) => {
    if (request === 'LeaveGroupRequest') {
      response!(undefined);
      return nextIteration().then(() => undefined);
    }
    if (request !== 'OffsetFetchRequest') return undefined;
    return new Promise((resolve) => {
      response = resolve;
    });
  });
  expect(await consumer.poll()).toEqual([]);
  await eventually(() => expect(response).toBeDefined());
  await consumer.close();
  cluster.close();
  expect(clock.waiting.size).toBe(0);
});
