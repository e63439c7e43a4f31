/** Which group members survive `clock.advance`. Real time stands still in these tests, unless they move it. */
import kafkajs from 'kafkajs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { FIND_COORDINATOR } from '../../protocol/schema/10-find-coordinator.ts';
import { JOIN_GROUP } from '../../protocol/schema/11-join-group.ts';
import { HEARTBEAT } from '../../protocol/schema/12-heartbeat.ts';
import { SYNC_GROUP } from '../../protocol/schema/14-sync-group.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../protocol/schema/68-consumer-group-heartbeat.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../protocol/schema/76-share-group-heartbeat.ts';
import { findGroup } from '../../src/client/groups/groups.ts';
import { launchCluster } from '../../src/embedded/cluster/launch-cluster.ts';
import { launchBroker } from '../../src/embedded/launch-broker.ts';
import type { EmbeddedLink } from '../../src/embedded/link.ts';
import type { EmbeddedBroker, EmbeddedCluster } from '../../src/index.ts';
import { StoppedClock } from '../support/clocks.ts';
import { eventually } from '../support/eventually.ts';
import { RawClient } from '../support/raw-client.ts';
import { POLL_TIMEOUT_MS } from '../support/timeouts.ts';

type Target = EmbeddedBroker | EmbeddedCluster;

/** Longer than the session, rebalance and idle timeouts. */
const SKIP_MS = 900_000;
const groupId = 'billing';
const CLASSIC = {
  groupId,
  sessionTimeoutMs: 30_000,
  rebalanceTimeoutMs: 60_000,
  protocolType: 'workers',
  protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
};

async function coordinatorOf(target: Target): Promise<RawClient> {
  const { port } = await target.waitFor(async () => {
    const found = await target.client.request(FIND_COORDINATOR, 3, { key: groupId });
    expect(found.errorCode).toBe(ErrorCode.NONE);
    return found;
  }, POLL_TIMEOUT_MS);
  const client = await RawClient.connect(port);
  onTestFinished(() => client.close());
  return client;
}

async function membersOf(target: Target): Promise<string[]> {
  const { members } = await findGroup((target.client as EmbeddedLink).cluster, groupId).catch((failure: unknown) => {
    // The coordinator deletes a group that has neither members nor offsets.
    expect(failure).toMatchObject({ error: 'GROUP_ID_NOT_FOUND' });
    return { members: [] };
  });
  return members.map(({ memberId }) => memberId);
}

/** Repeats a request while the coordinator is loading. */
const served = <T extends { errorCode: number }>(target: Target, send: () => Promise<T>): Promise<T> =>
  target.waitFor(async () => {
    const response = await send();
    expect(response.errorCode).toBe(ErrorCode.NONE);
    return response;
  }, POLL_TIMEOUT_MS);

async function joinClassic(target: Target, client: RawClient) {
  const { memberId, generationId } = await served(target, () => client.request(JOIN_GROUP, 3, CLASSIC));
  await client.request(SYNC_GROUP, 3, { groupId, memberId, generationId });
  return { memberId, heartbeat: () => client.request(HEARTBEAT, 3, { groupId, memberId, generationId }) };
}

const JOINS = {
  classic: joinClassic,
  async consumer(target: Target, client: RawClient) {
    const join = { groupId, memberId: 'a', rebalanceTimeoutMs: 60_000, subscribedTopicNames: [], topicPartitions: [] };
    const { memberEpoch } = await served(target, () => client.request(CONSUMER_GROUP_HEARTBEAT, 1, join));
    const heartbeat = () => client.request(CONSUMER_GROUP_HEARTBEAT, 1, { groupId, memberId: 'a', memberEpoch });
    return { memberId: 'a', heartbeat };
  },
  async share(target: Target, client: RawClient) {
    const join = { groupId, memberId: 'a', subscribedTopicNames: ['missing'] };
    const { memberEpoch } = await served(target, () => client.request(SHARE_GROUP_HEARTBEAT, 1, join));
    const heartbeat = () => client.request(SHARE_GROUP_HEARTBEAT, 1, { groupId, memberId: 'a', memberEpoch });
    return { memberId: 'a', heartbeat };
  },
};

describe.each([
  ['broker', launchBroker],
  ['cluster', launchCluster],
])('advancing the clock of a %s', (_, launch) => {
  test.each(Object.entries(JOINS))('keeps a %s member until its heartbeat is overdue', async (_, join) => {
    const consumerClock = new StoppedClock();
    await using samsa = await launch({ consumerClock });
    const { memberId, heartbeat } = await join(samsa, await coordinatorOf(samsa));
    await samsa.clock.advance(SKIP_MS);
    expect((await heartbeat()).errorCode).toBe(ErrorCode.NONE);

    // Its heartbeats are 10 s apart, so 15 s of silence mean nothing.
    await consumerClock.advance(10_000);
    await heartbeat();
    await consumerClock.advance(15_000);
    await samsa.clock.advance(SKIP_MS);
    expect(await membersOf(samsa)).toEqual([memberId]);

    await consumerClock.advance(6000);
    await eventually(async () => expect(await membersOf(samsa)).toEqual([]));
  });
});

test('a member expires at once if a fault blocks its heartbeats, but not for other faults', async () => {
  await using broker = await launchBroker({ consumerClock: new StoppedClock() });
  const { memberId } = await joinClassic(broker, await coordinatorOf(broker));
  const fault = { blackHole: true, optional: true } as const;
  for (const target of [{ clientId: 'other' }, { group: 'other' }, { api: 'Fetch' }, { count: 1 }] as const) {
    broker.faults.inject({ ...fault, ...target });
  }
  await broker.clock.advance(SKIP_MS);
  expect(await membersOf(broker)).toEqual([memberId]);

  broker.faults.inject({ ...fault, clientId: 'raw' });
  await broker.clock.advance(SKIP_MS);
  await eventually(async () => expect(await membersOf(broker)).toEqual([]));
});

test('a member that has disconnected expires, and the other one has time to rejoin', async () => {
  await using broker = await launchBroker({ consumerClock: new StoppedClock() });
  const running = await coordinatorOf(broker);
  const killed = await coordinatorOf(broker);
  const { memberId } = await joinClassic(broker, running);
  const joining = killed.request(JOIN_GROUP, 3, CLASSIC);
  await eventually(async () => expect(await membersOf(broker)).toHaveLength(2));
  const { generationId } = await running.request(JOIN_GROUP, 3, { ...CLASSIC, memberId });
  await running.request(SYNC_GROUP, 3, { groupId, memberId, generationId });
  await killed.request(SYNC_GROUP, 3, { groupId, memberId: (await joining).memberId, generationId });

  killed.close();
  await eventually(async () => {
    await broker.clock.advance(SKIP_MS);
    expect(await membersOf(broker)).toEqual([memberId]);
  });
  await broker.clock.advance(SKIP_MS);
  expect(await running.request(JOIN_GROUP, 3, { ...CLASSIC, memberId })).toMatchObject({ errorCode: 0, memberId });
});

test('a kafkajs consumer handles a delayed message once, as the same member', async () => {
  await using broker = await launchBroker({ consumerClock: new StoppedClock(), topics: { emails: 1 } });
  const kafka = new kafkajs.Kafka({ brokers: broker.addresses, logLevel: kafkajs.logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId });
  const handled: string[] = [];
  await consumer.subscribe({ topic: 'emails', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void handled.push(String(message.value)) });
  try {
    const members = await membersOf(broker);
    await broker.produce('emails', { value: 'reminder', delayMs: SKIP_MS });
    await broker.clock.advance(SKIP_MS);
    await broker.waitForRecords('emails', 1, POLL_TIMEOUT_MS);
    await broker.waitForConsumerGroup(groupId, POLL_TIMEOUT_MS);
    expect({ handled, members: await membersOf(broker) }).toEqual({ handled: ['reminder'], members });
  } finally {
    await consumer.disconnect();
  }
});
