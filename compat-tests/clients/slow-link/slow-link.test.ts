/**
 * Clients with default settings over a link with a 500 ms round trip. Covers the timing-related differences from Apache
 * Kafka (docs/reference/differences.md). Each case starts a new broker, so its clients are also the first users of the
 * coordinators.
 *
 * The cases guard against heartbeat intervals so short that heartbeats time out and a partition gets two owners, and
 * against NOT_COORDINATOR for a first OffsetFetch, which librdkafka does not retry after `assign()`.
 *
 *   --short          runs only librdkafka
 *   --groups N       the number of librdkafka groups (20)
 *   --against kafka  uses Apache Kafka, to validate the suite
 */
import assert from 'node:assert/strict';
import { buildBatch } from 'samsa-kafka/protocol';
import { test } from 'vitest';
import {
  findDoubles,
  installMembers,
  type Member,
  type MemberClient,
  startMember,
  Watch,
} from '../../features/groups/members.ts';
import { clientNames as shareClients, startClient } from '../../features/share-groups/workers.ts';
import { programs as transactional } from '../../features/transactions/programs.ts';
import { scenarios as transactions } from '../../features/transactions/scenarios.ts';
import { startBroker } from '../../harness/broker.ts';
import { kindOf } from '../../harness/broker-process.ts';
import type { Command } from '../../harness/commands.ts';
import { freePort } from '../../harness/ports.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { startService } from '../../harness/service.ts';
import { isShort, suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { runClient } from '../clients.ts';
import { type Heartbeat, type ProxyOptions, startProxy } from './proxy.ts';

const ROUND_TRIP_MS = 500;
const PARTITIONS = 12;
const GROUPS_AT_ONCE = 5;
const GROUP_RESOURCE = 32;
/** librdkafka's log line for a heartbeat timeout. */
const HEARTBEAT_TIMEOUT = /Timed out \w*HeartbeatRequest.*/;

const options = suiteOptions({
  groups: { type: 'string', default: '20' },
  against: { type: 'string', default: 'samsa' },
});
const isTested = (client: string): boolean => !isShort || client === 'librdkafka';

interface Link {
  address: string;
  raw: Raw;
}

interface Group {
  command: Command;
  protocol: string;
  size: number;
}

/** Runs `work` with a new broker. Clients reach it only through the proxy at `address`; `raw` is a direct connection. */
async function behindProxy(work: (link: Link) => Promise<void>, link: Partial<ProxyOptions> = {}) {
  const port = await freePort();
  const proxy = await startProxy({ port, roundTripMs: ROUND_TRIP_MS, ...link });
  const settings = [`advertised.listeners=PLAINTEXT://${proxy.address}`];
  const broker = await startBroker({ kind: kindOf(options.against), port, settings });
  const raw = await Raw.connect(broker.address, { responseTimeoutMs: 60_000 });
  try {
    await work({ address: proxy.address, raw });
  } finally {
    raw.close();
    await broker.close().finally(proxy.close);
  }
}

async function createTopic(raw: Raw, name: string, numPartitions = PARTITIONS) {
  const topics = [{ name, numPartitions, replicationFactor: 1 }];
  await raw.request('CreateTopics', 7, { topics, timeoutMs: 30_000 });
  return name;
}

/** Writes one record to each partition. */
async function produce(raw: Raw, name: string) {
  for (let index = 0; index < PARTITIONS; index++) {
    const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from('x') }]);
    const request = { acks: -1, timeoutMs: 30_000, topicData: [{ name, partitionData: [{ index, records }] }] };
    await until(`a leader of ${name}-${index}`, async () => {
      return (await raw.request('Produce', 9, request)).responses[0]!.partitionResponses[0]!.errorCode === 0;
    });
  }
}

/**
 * Starts members concurrently, then adds one more. Once the group is stable, it must read a record from each partition.
 */
async function runGroup({ address, raw }: Link, name: string, { command, protocol, size }: Group) {
  await createTopic(raw, name);
  const watch = new Watch();
  const members: Member[] = [];
  try {
    for (const count of [size - 1, size]) {
      const args = [address, name, name, `group.protocol=${protocol}`];
      while (members.length < count) {
        members.push(startMember(`${name}-${members.length}`, watch, [...command, ...args]));
      }
      await watch.when(`${name}: settling with ${count} members`, () => watch.isEven(PARTITIONS), 60_000);
    }
    await produce(raw, name);
    await watch.when(`${name}: reading every partition`, () => watch.reads.size === PARTITIONS, 60_000);
    assert.equal(watch.owned.size, size, 'a member has exited');
    assert.deepEqual(findDoubles(watch.events), []);
    return {
      lost: watch.events.filter(({ kind, words }) => kind === 'lost' && words.length > 0),
      timeouts: members.flatMap((member) => HEARTBEAT_TIMEOUT.exec(member.errors()) ?? []),
    };
  } catch (failure) {
    for (const member of members) console.log(`${member.name}: ${member.errors().slice(-1000)}`);
    throw failure;
  } finally {
    await Promise.all(members.map((member) => member.kill()));
  }
}

const UNDISTURBED = { lost: [], timeouts: [] };
const commandOf = (client: MemberClient) => installMembers(client)[client];

test(`${options.groups} librdkafka groups read every partition with no heartbeat timeout`, async () => {
  const group = { command: commandOf('librdkafka'), protocol: 'consumer', size: 4 };
  const names = Array.from({ length: Number(options.groups) }, (_, index) => `group-${index}`);
  const failures: string[] = [];
  await behindProxy(async (link) => {
    const runInTurn = async () => {
      for (let name = names.shift(); name !== undefined; name = names.shift()) {
        await runGroup(link, name, group)
          .then((result) => assert.deepEqual(result, UNDISTURBED))
          .catch((failure) => failures.push(failure.message));
      }
    };
    await Promise.all(Array.from({ length: GROUPS_AT_ONCE }, runInTurn));
  });
  assert.deepEqual(failures, []);
});

test('librdkafka reads every partition even if assignment responses are lost', async () => {
  const lostBy = new Set();
  const epochs = new Map();
  // Drop only responses that leave the member epoch unchanged. A member that misses a new epoch is fenced and
  // rejoins.
  const loses = ({ memberId, memberEpoch, assignment }: Heartbeat) => {
    const isSameEpoch = epochs.get(memberId) === memberEpoch;
    epochs.set(memberId, memberEpoch);
    if (!isSameEpoch || !assignment?.topicPartitions.length || lostBy.has(memberId)) return false;
    lostBy.add(memberId);
    return true;
  };
  const group = { command: commandOf('librdkafka'), protocol: 'consumer', size: 2 };
  const run = async (link: Link) => assert.notDeepEqual((await runGroup(link, 'lossy', group)).timeouts, []);
  await behindProxy(run, { loses });
  assert.equal(lostBy.size, 2);
});

// This case adds no network delay, so that the clients' requests arrive while the broker is still creating
// __consumer_offsets.
test('the first librdkafka consumers of a broker read with assign() and a group ID', async () => {
  const command = commandOf('librdkafka');
  const run = async ({ address, raw }: Link) => {
    await produce(raw, await createTopic(raw, 'orders'));
    const consumers = Array.from({ length: 6 }, (_, index) => {
      const watch = new Watch();
      const args = [address, `group-${index}`, 'orders', `assign=${PARTITIONS}`];
      return { watch, member: startMember(`consumer-${index}`, watch, [...command, ...args]) };
    });
    try {
      const allRead = ({ watch }: { watch: Watch }) =>
        watch.when('reading', () => watch.reads.size === PARTITIONS, 30_000);
      await Promise.all(consumers.map(allRead));
    } finally {
      await Promise.all(consumers.map(({ member }) => member.kill()));
    }
  };
  for (let start = 0; start < 6; start++) await behindProxy(run, { roundTripMs: 0 });
});

for (const [client, ...protocols] of [
  ['java', 'consumer', 'classic'],
  ['librdkafka', 'classic'],
  ['franz-go', 'consumer', 'classic'],
  ['kafkajs', 'classic'],
] as const) {
  if (!isTested(client)) continue;
  for (const protocol of protocols) {
    test(`${client}: a ${protocol} group settles and reads every partition`, () => {
      const group = { command: commandOf(client), protocol, size: 3 };
      return behindProxy(async (link) => assert.deepEqual(await runGroup(link, 'orders', group), UNDISTURBED));
    });
  }

  test(`${client}: produces to a topic that Metadata creates, and to one that it has just created`, () =>
    behindProxy(({ address }) =>
      runClient(client, address, 'run topic: created by the first produce', 'produce orders.none'),
    ));

  test(`${client}: commits transactions back to back`, () => {
    const command = transactional[client]();
    return behindProxy(async ({ address, raw }) => {
      const start = () => startService(client, [...command, address]);
      const one = start();
      const other = start();
      const scenario = transactions['commit: a reader that was there before sees all, in order'];
      await scenario({ one, other, topic: () => createTopic(raw, 'orders', 2) }).finally(() => {
        for (const service of [one, other]) service.kill();
      });
    });
  });
}

// These cases matter on a slow link because, until a share consumer's partitions are initialized, the broker gives it a
// heartbeat interval that is shorter than the round-trip time.
for (const client of shareClients.filter(isTested)) {
  test(`${client}: a share consumer reads every partition`, () =>
    behindProxy(async ({ address, raw }) => {
      await produce(raw, await createTopic(raw, 'jobs'));
      const configs = [{ name: 'share.auto.offset.reset', value: 'earliest', configOperation: 0 }];
      const resources = [{ resourceType: GROUP_RESOURCE, resourceName: 'workers', configs }];
      await raw.request('IncrementalAlterConfigs', 1, { resources });
      const program = startClient(client, address);
      try {
        const worker = await program.open('workers', ['jobs']);
        assert.deepEqual(await worker.take(PARTITIONS), Array(PARTITIONS).fill('x#1'));
      } finally {
        program.end();
      }
    }));
}
