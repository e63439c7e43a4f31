/**
 * Tests very large consumer groups and very many groups. Each member has its own connection. Memory usage is read from
 * /proc.
 */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, onTestFinished, test } from 'vitest';
import type { Broker } from '../../harness/broker.ts';
import { cpuMsOf, memoryMib } from '../../harness/proc.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { scenarioBroker } from '../../harness/suite.ts';
import { STALL_MS, until } from '../../harness/wait.ts';
import { RawMember } from './raw-member.ts';

const MEMORY_MB = 300;
/**
 * The limit assumes a young generation of 48 MB. Node takes up to 192 MB, depending on the machine's memory.
 */
const NODE_ARGS = ['--max-semi-space-size=16'];

let broker: Broker;
let admin: Raw;
let idleMb: number;
let failures: unknown[];

beforeEach(async () => {
  broker = await scenarioBroker({ under: '/dev/shm', nodeArgs: NODE_ARGS });
  idleMb = usageOf(broker.pid).mb;
  failures = [];
  admin = await Raw.connect(broker.address, { responseTimeoutMs: 120_000 });
  await admin.request('FindCoordinator', 4, { keyType: 0, coordinatorKeys: ['any'] });
  return () => admin.close();
});

test('1,000 members in a group', async () => {
  await createTopics(['orders'], 2000);
  const members = await newMembers(1000, () => 'large');
  const others = members.slice(1);
  const settle = async (what: string, joining: RawMember[], all: RawMember[]) => {
    const isEven = () => {
      const counts = all.map(({ numPartitions }) => numPartitions);
      const total = counts.reduce((sum, count) => sum + count, 0);
      return total === 2000 && Math.max(...counts) - Math.min(...counts) <= 1;
    };
    await cost(what, async () => {
      for (const member of joining) run(member, ['orders']);
      await until(what, isEven, 120_000);
    });
  };
  await settle('999 members join concurrently', others, others);
  // Wait until all members have received the longer heartbeat interval of a stable group.
  await sleep(5000);
  await settle('one more member joins', members.slice(0, 1), members);
});

test('10,000 groups with one member each', async () => {
  await createTopics(['orders'], 12);
  await cost('the members connect and join', async () => {
    // Each member joins as soon as it connects, like a real client.
    const members = await newMembers(
      10_000,
      (index) => `group-${index}`,
      (member) => run(member, ['orders']),
    );
    await until('all partitions', () => members.every(({ numPartitions }) => numPartitions === 12), 120_000);
  });
  await cost('20 s of heartbeats', () => sleep(20_000));
});

test('500 members on 1,000 topics', async () => {
  const subscribedTopicNames = Array.from({ length: 1000 }, (_, index) => `topic-${index}`);
  await createTopics(subscribedTopicNames, 1);
  const members = await newMembers(500, () => 'wide');
  const timesOf = async (work: (member: RawMember) => Promise<unknown>) => {
    const times = [];
    for (const member of members) {
      const startMs = performance.now();
      await work(member);
      times.push(performance.now() - startMs);
    }
    return times;
  };
  const median = (times: number[]) => times.toSorted((a, b) => a - b)[times.length >> 1];
  const joins = await cost('they join', () => timesOf((member) => member.join({ subscribedTopicNames })));
  const leaves = await cost('they leave', () => timesOf((member) => member.beat({ memberEpoch: -1 })));
  const medians = [median(joins.slice(-50)), median(leaves.slice(0, 50))];
  console.log(`in the full group, a join takes ${medians[0]!.toFixed(1)} ms and a leave ${medians[1]!.toFixed(1)} ms`);
  assert.ok(Math.max(...joins, ...leaves) < STALL_MS, 'a request stalled');
});

/** The CPU time, current memory and peak memory of a process. */
function usageOf(pid: number) {
  return { cpuMs: cpuMsOf(pid), mb: Math.round(memoryMib(pid)), peakMb: Math.round(memoryMib(pid, 'VmHWM')) };
}

async function createTopics(names: string[], numPartitions: number) {
  const topics = names.map((name) => ({ name, numPartitions, replicationFactor: 1 }));
  await admin.request('CreateTopics', 7, { topics, timeoutMs: 120_000 });
}

async function newMembers(
  count: number,
  groupOf: (index: number) => string,
  onConnected?: (member: RawMember) => void,
) {
  const members: RawMember[] = [];
  onTestFinished(() => {
    for (const member of members) member.close();
  });
  const connectInTurn = async () => {
    while (members.length < count) {
      members.push(new RawMember({ groupId: groupOf(members.length), memberId: `m${members.length}` }));
      const member = await members.at(-1)!.connect(broker.address);
      onConnected?.(member);
    }
  };
  await Promise.all(Array.from({ length: 100 }, connectInTurn));
  return members;
}

function run(member: RawMember, subscribedTopicNames: string[]): void {
  // A member fails when it is closed, which must not count for the next scenario.
  const own = failures;
  member.run({ subscribedTopicNames }).catch((failure) => own.push(failure));
}

/** Prints what the work costs the broker, and checks its memory. */
async function cost<T>(what: string, measured: () => Promise<T>): Promise<T> {
  const startMs = performance.now();
  const before = usageOf(broker.pid);
  const result = await measured();
  const ms = Math.round(performance.now() - startMs);
  const { cpuMs, peakMb } = usageOf(broker.pid);
  console.log(`${what}: ${ms} ms; broker: ${cpuMs - before.cpuMs} ms of CPU, at most ${peakMb - idleMb} MB above idle`);
  assert.deepEqual(failures, []);
  assert.ok(peakMb - idleMb <= MEMORY_MB, `${peakMb - idleMb} MB`);
  return result;
}
