/**
 * Tests `samsa.coordinator.max.state.bytes`, the budget that limits how much coordinator state a client can make the
 * broker retain (ADR 0078).
 */

import { describe, expect, it } from 'vitest';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { listGroupsRequest, listGroupsResponse } from '../../../protocol/schema/16-list-groups.ts';
import {
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
} from '../../../protocol/schema/76-share-group-heartbeat.ts';
import {
  alterShareGroupOffsetsRequest,
  alterShareGroupOffsetsResponse,
} from '../../../protocol/schema/91-alter-share-group-offsets.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { ConsumerFixture } from './support/consumer-fixture.ts';
import { StreamsMembers } from './support/streams-fixture.ts';

const shareGroupHeartbeat = [shareGroupHeartbeatRequest, shareGroupHeartbeatResponse] as const;
const alterShareGroupOffsets = [alterShareGroupOffsetsRequest, alterShareGroupOffsetsResponse] as const;
const listGroups = [listGroupsRequest, listGroupsResponse] as const;

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const SETTINGS = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config': `${PLAIN} required user_mallory="secret" user_alice="secret";`,
  'share.coordinator.state.topic.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'samsa.coordinator.max.state.bytes': '500000',
};
/** An upper bound on how many items fit in the budget, given that each takes at least 1,000 bytes. */
const MOST_ITEMS = 500;
const PARTITIONS = 4;

async function start(directory?: string) {
  const lines: string[] = [];
  const samsa = await startTestBroker(SETTINGS, directory, lines);
  const as = async (user: string): Promise<RawClient> => {
    const client = await samsa.connect();
    await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
    await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.from(`\0${user}\0secret`) });
    return client;
  };
  const [mallory, alice] = [await as('mallory'), await as('alice')];
  const topics = [{ name: 'orders', numPartitions: PARTITIONS, replicationFactor: 1 }];
  await alice.request(api.createTopics, 7, { topics });
  for (const keyType of [0, 1]) await alice.request(api.findCoordinator, 4, { keyType, coordinatorKeys: ['g'] });
  return { samsa, lines, mallory, alice };
}

/**
 * Makes the coordinator store one more item, such as a group, under the given ID. Returns the error code of the
 * request.
 */
type Add = (client: RawClient, id: string) => Promise<number>;

/** Keeps adding coordinator state until the broker rejects a request. */
async function fill(client: RawClient, add: Add, prefix = 'fill'): Promise<{ count: number; errorCode: number }> {
  for (let count = 0; count < MOST_ITEMS; count++) {
    const errorCode = await add(client, `${prefix}-${count}`);
    if (errorCode !== ErrorCode.NONE) return { count, errorCode };
  }
  return { count: MOST_ITEMS, errorCode: ErrorCode.NONE };
}

async function commitAll(client: RawClient, groupId: string, indexes = [0], committedMetadata = ''): Promise<number[]> {
  const partitions = indexes.map((partitionIndex) => ({ partitionIndex, committedOffset: 1, committedMetadata }));
  const request = { groupId, generationIdOrMemberEpoch: -1, topics: [{ name: 'orders', partitions }] };
  const { topics } = await client.request(api.offsetCommit, 9, request);
  return topics[0]!.partitions.map(({ errorCode }) => errorCode);
}

const commit: Add = async (client, groupId) => (await commitAll(client, groupId))[0]!;

function join(client: RawClient, version: number, groupId: string, memberId = '', metadata = Buffer.alloc(1)) {
  const timeouts = { sessionTimeoutMs: 600_000, rebalanceTimeoutMs: 600_000 };
  const protocols = [{ name: 'range', metadata }];
  return client.request(api.joinGroup, version, { groupId, memberId, protocolType: 'test', protocols, ...timeouts });
}

function joinConsumer(client: RawClient, groupId: string, subscribedTopicNames = ['orders']) {
  const request = { groupId, memberId: 'a', rebalanceTimeoutMs: 600_000, subscribedTopicNames, topicPartitions: [] };
  return client.request(api.consumerGroupHeartbeat, 1, request);
}

function joinStreams(client: RawClient, groupId: string) {
  const topology = { subtopologies: [{ subtopologyId: '0', sourceTopics: ['orders'] }] };
  const first = { rebalanceTimeoutMs: 600_000, topology, activeTasks: [], standbyTasks: [], warmupTasks: [] };
  return client.request(api.streamsGroupHeartbeat, 1, { groupId, memberId: 'a', ...first });
}

function initProducer(client: RawClient, transactionalId: string) {
  const request = { transactionalId, transactionTimeoutMs: 600_000, producerId: -1, producerEpoch: -1 };
  return client.request(api.initProducerId, 4, request);
}

const KINDS: readonly [kind: string, error: keyof typeof ErrorCode, add: Add][] = [
  ['offsets', 'INVALID_COMMIT_OFFSET_SIZE', commit],
  ['classic groups', 'GROUP_MAX_SIZE_REACHED', async (client, id) => (await join(client, 3, id)).errorCode],
  [
    'pending members',
    'GROUP_MAX_SIZE_REACHED',
    async (client) => {
      const { errorCode } = await join(client, 4, 'g');
      return errorCode === ErrorCode.MEMBER_ID_REQUIRED ? ErrorCode.NONE : errorCode;
    },
  ],
  ['consumer groups', 'GROUP_MAX_SIZE_REACHED', async (client, id) => (await joinConsumer(client, id)).errorCode],
  ['streams groups', 'GROUP_MAX_SIZE_REACHED', async (client, id) => (await joinStreams(client, id)).errorCode],
  [
    'share groups',
    'GROUP_MAX_SIZE_REACHED',
    async (client, groupId) => {
      const request = { groupId, memberId: 'a', subscribedTopicNames: ['missing'] };
      return (await client.request(shareGroupHeartbeat, 1, request)).errorCode;
    },
  ],
  [
    'share state',
    'POLICY_VIOLATION',
    async (client, groupId) => {
      const topics = [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 0 }] }];
      return (await client.request(alterShareGroupOffsets, 0, { groupId, topics })).errorCode;
    },
  ],
  ['transactional IDs', 'POLICY_VIOLATION', async (client, id) => (await initProducer(client, id)).errorCode],
];

it.each(KINDS)(
  'a client that keeps adding %s to exhaust the state budget is rejected with %s',
  async (_kind, error, add) => {
    const { mallory, alice, lines } = await start();
    const { count, errorCode } = await fill(mallory, add);
    expect(errorCode).toBe(ErrorCode[error]);
    expect(count).toBeGreaterThan(10);
    expect(await add(alice, 'of-alice')).toBe(ErrorCode.NONE);
    expect(lines.filter((line) => /User:mallory.*samsa\.coordinator\.max\.state\.bytes/.test(line))).toHaveLength(1);
  },
);

describe('a client that has used up its share of the state budget', () => {
  it('can still overwrite its existing offsets, but cannot add new offsets or attach long metadata', async () => {
    const { mallory } = await start();
    await fill(mallory, commit);
    const refused = ErrorCode.INVALID_COMMIT_OFFSET_SIZE;
    expect(await commitAll(mallory, 'fill-0', [0, 1], 'short')).toEqual([ErrorCode.NONE, refused]);
    const grow: Add = async (client, groupId) => (await commitAll(client, groupId, [0], 'x'.repeat(4000)))[0]!;
    expect((await fill(mallory, grow)).count).toBeLessThan(10);
  });

  it('keeps its existing members and transactions, but cannot significantly increase their size', async () => {
    const { mallory } = await start();
    const classic = await join(mallory, 3, 'classic');
    const { memberEpoch } = await joinConsumer(mallory, 'consumer');
    const { producerId, producerEpoch } = await initProducer(mallory, 'payments');
    await fill(mallory, commit);

    const beat = async (subscribedTopicNames: string[] | null) => {
      const request = { groupId: 'consumer', memberId: 'a', memberEpoch, subscribedTopicNames };
      return (await mallory.request(api.consumerGroupHeartbeat, 1, request)).errorCode;
    };
    expect(await beat(null)).toBe(ErrorCode.NONE);
    expect(await beat(Array.from({ length: 1500 }, (_, i) => `t${i}`))).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED);

    const { memberId, generationId } = classic;
    const large = Buffer.alloc(100_000);
    const sync = async (assignment: Buffer) => {
      const request = { groupId: 'classic', memberId, generationId, assignments: [{ memberId, assignment }] };
      return (await mallory.request(api.syncGroup, 3, request)).errorCode;
    };
    expect([await sync(large), await sync(Buffer.alloc(10))]).toEqual([ErrorCode.GROUP_MAX_SIZE_REACHED, 0]);
    expect((await join(mallory, 3, 'classic', memberId, large)).errorCode).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED);
    expect((await join(mallory, 3, 'classic', memberId)).errorCode).toBe(ErrorCode.NONE);

    const producer = { transactionalId: 'payments', producerId, producerEpoch };
    const added = await mallory.request(api.addOffsetsToTxn, 3, { ...producer, groupId: 'fill-0' });
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 2 }] }];
    const committed = await mallory.request(api.txnOffsetCommit, 3, { ...producer, groupId: 'fill-0', topics });
    const ended = await mallory.request(api.endTxn, 3, { ...producer, committed: true });
    expect([added, committed.topics[0]!.partitions[0]!, ended].map(({ errorCode }) => errorCode)).toEqual([0, 0, 0]);
  });

  it("cannot bypass the limit by growing a classic member's metadata in many small steps", async () => {
    const { mallory } = await start();
    const { memberId } = await join(mallory, 3, 'classic');
    await fill(mallory, commit);
    let bytes = 0;
    const grow: Add = async (client) => {
      bytes += 500;
      return (await join(client, 3, 'classic', memberId, Buffer.alloc(bytes))).errorCode;
    };
    expect((await fill(mallory, grow)).errorCode).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED);
    expect(bytes).toBeLessThan(100_000);
  });

  it('can add state again after its groups are deleted', async () => {
    const { mallory } = await start();
    const { count } = await fill(mallory, commit);
    const groupsNames = Array.from({ length: count }, (_, i) => `fill-${i}`);
    await mallory.request(api.deleteGroups, 2, { groupsNames });
    expect(await fill(mallory, commit)).toEqual({ count, errorCode: ErrorCode.INVALID_COMMIT_OFFSET_SIZE });
  });
});

it("task offsets in a streams group heartbeat are ignored if they exceed the client's state budget, and the heartbeat still succeeds", async () => {
  const { mallory } = await start();
  const retained = async (groupId: string, count: number) => {
    const { memberEpoch } = await joinStreams(mallory, groupId);
    const taskOffsets = Array.from({ length: count }, (_, i) => ({ subtopologyId: `${i}`, partition: 0, offset: 1 }));
    const beat = await mallory.request(api.streamsGroupHeartbeat, 1, {
      groupId,
      memberId: 'a',
      memberEpoch,
      taskOffsets,
    });
    expect(beat.errorCode).toBe(ErrorCode.NONE);
    const { groups } = await mallory.request(api.streamsGroupDescribe, 1, { groupIds: [groupId] });
    return groups[0]!.members[0]!.taskOffsets.length;
  };
  // 800 entries take 14 KB on the wire, but more than 200 KB in memory.
  expect([await retained('first', 800), await retained('second', 800)]).toEqual([800, 0]);
  await mallory.request(api.streamsGroupHeartbeat, 1, { groupId: 'first', memberId: 'a', memberEpoch: -1 });
  expect(await retained('second', 800)).toBe(800);
});

it("task offsets that exceed the client's state budget are dropped before they are indexed", async () => {
  const { mallory } = await start();
  const { memberEpoch } = await joinStreams(mallory, 'g');
  // These offsets contain duplicates, which are detected during indexing, so the heartbeat fails only if they are
  // indexed.
  const errorOf = async (length: number) => {
    const taskOffsets = Array.from({ length }, () => ({ subtopologyId: '0', partition: 0, offset: 1 }));
    const beat = { groupId: 'g', memberId: 'a', memberEpoch, taskOffsets };
    return (await mallory.request(api.streamsGroupHeartbeat, 1, beat)).errorCode;
  };
  expect([await errorOf(2), await errorOf(10_000)]).toEqual([ErrorCode.INVALID_REQUEST, ErrorCode.NONE]);
});

it('stored state that exceeds the budget is still loaded, and half of the budget remains available to clients', async () => {
  let { samsa, mallory } = await start();
  const counts: number[] = [];
  for (let round = 0; round < 3; round++) {
    counts.push((await fill(mallory, commit, `round${round}`)).count);
    await samsa.stop();
    ({ samsa, mallory } = await start(samsa.directory));
  }
  expect(counts[1]! / counts[0]!).toBeCloseTo(0.5, 1);
  expect(counts[2]).toBe(counts[1]);
  const { groups } = await mallory.request(listGroups, 4, {});
  expect(groups).toHaveLength(counts[0]! + counts[1]! + counts[2]!);
});

describe("a client's usage of the state budget is released", () => {
  async function started() {
    const fixture = await ConsumerFixture.start();
    return { fixture, pool: fixture.budget.pool, before: fixture.budget.pool.used };
  }

  it('when its records are rolled back', async () => {
    const { fixture, pool, before } = await started();
    fixture.writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'too few');
    expect(await fixture.commit({ 'orders-0': 1 })).toEqual({ 'orders-0': 'COORDINATOR_NOT_AVAILABLE' });
    expect(pool.used).toBe(before);
  });

  it('when a transaction is aborted, but not when it is committed', async () => {
    const { fixture, pool, before } = await started();
    await fixture.commitInTransaction({ 'orders-0': 1 });
    const pending = pool.used;
    expect(pending).toBeGreaterThan(before);
    await fixture.endTransaction(false);
    expect(pool.used).toBe(before);
    await fixture.commitInTransaction({ 'orders-0': 1 });
    await fixture.endTransaction(true);
    // Only the indexes of open transactions are released.
    expect(pool.used).toBe(pending - 700);
  });

  /** Creates members of each protocol, a pending member, task offsets and a committed offset. */
  async function populate(fixture: ConsumerFixture): Promise<void> {
    await fixture.enter('a', { groupId: 'consumer' });
    const streams = new StreamsMembers(fixture);
    await streams.enter('a', { groupId: 'streams' });
    await streams.enter('a', { groupId: 'streams', taskOffsets: [{ subtopologyId: '0', partition: 0, offset: 1 }] });
    await fixture.commit({ 'orders-0': 1 }, { groupId: 'pending' });
    await fixture.join({ groupId: 'pending' });
    const joined = fixture.join({ instanceId: 'static' });
    await fixture.clock.advance(1);
    const { memberId, generationId } = await joined;
    await fixture.sync(memberId, generationId!, { [memberId]: 'all' }, { instanceId: 'static' });
    expect((await fixture.join({ instanceId: 'static' })).error).toBe('NONE');
  }

  it('when members, offsets and groups expire', async () => {
    const { fixture, pool, before } = await started();
    await populate(fixture);
    expect(pool.used).toBeGreaterThan(before);
    await fixture.clock.advance(8 * 24 * 3_600_000);
    expect(await fixture.list()).toEqual([]);
    expect(pool.used).toBe(before);
  });

  it('when the partition is unloaded', async () => {
    const { fixture, pool } = await started();
    await populate(fixture);
    fixture.coordinator.resign(0, null);
    expect(pool.used).toBe(0);
  });
});

it('a long group ID weighs more, because the record of each offset repeats it', async () => {
  const { mallory } = await start();
  const { count, errorCode } = await fill(mallory, commit, 'g'.repeat(4000));
  expect(errorCode).toBe(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
  expect(count).toBeGreaterThan(0);
  expect(count).toBeLessThan(5);
});
