/**
 * A group whose members send so much metadata that its record exceeds `max.message.bytes` of `__consumer_offsets`. As
 * in Apache Kafka, the broker rejects the assignment and restarts the rebalance. `--members N` sets its size.
 */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { fresh } from '../../../harness/random.ts';
import { Raw } from '../../../harness/raw/connection.ts';
import { suiteOptions } from '../../../harness/suite.ts';
import { until } from '../../../harness/wait.ts';
import type { Case } from '../case.ts';

const members = Number(suiteOptions({ members: { type: 'string', default: '1500' } }).members);
const timeoutMs = 60_000;
const unknownServerError = -1;
const rebalanceInProgress = 27;

/** The expected error counts and final group state, keyed by the number of metadata bytes that each member sends. */
const outcomes = {
  2048: {
    joined: { 0: members },
    synced: { [unknownServerError]: members },
    state: 'PreparingRebalance',
    heartbeat: rebalanceInProgress,
  },
  256: { joined: { 0: members }, synced: { 0: members }, state: 'Stable', heartbeat: 0 },
};

export const largeGroups: Case[] = Object.entries(outcomes).map(([metadataBytes, outcome]) => ({
  name: `${members} group members with ${metadataBytes} bytes of metadata each`,
  // Delay the first rebalance so that all members have time to join it.
  broker: { settings: ['group.initial.rebalance.delay.ms=3000'] },
  async run({ address }) {
    assert.deepEqual(await rebalance(address, Number(metadataBytes)), outcome);
  },
}));

async function rebalance(address: string, metadataBytes: number) {
  const groupId = fresh('large');
  const admin = await Raw.connect(address);
  await until('the coordinator', async () => {
    const { coordinators } = await admin.request('FindCoordinator', 4, { keyType: 0, coordinatorKeys: [groupId] });
    if (coordinators[0]!.errorCode !== 0) return false;
    const { groups } = await admin.request('DescribeGroups', 4, { groups: [groupId] });
    return groups[0]!.errorCode === 0;
  });
  const clients: Raw[] = [];
  while (clients.length < members) clients.push(await Raw.connect(address, { responseTimeoutMs: 3 * timeoutMs }));
  try {
    const joined = await Promise.all(
      clients.map((client) =>
        client.request('JoinGroup', 3, {
          groupId,
          sessionTimeoutMs: 30_000,
          rebalanceTimeoutMs: timeoutMs,
          memberId: '',
          protocolType: 'worker',
          protocols: [{ name: 'range', metadata: randomBytes(metadataBytes) }],
        }),
      ),
    );
    const leader = joined.findIndex(({ memberId, leader }) => memberId === leader);
    assert.equal(joined[leader]!.members.length, members);
    const sync = (at: number) => {
      const { memberId, generationId } = joined[at]!;
      const assignments = at === leader ? joined.map((each) => ({ ...each, assignment: Buffer.alloc(50) })) : [];
      return clients[at]!.request('SyncGroup', 2, { groupId, generationId, memberId, assignments });
    };
    const waiting = joined.flatMap((_, at) => (at === leader ? [] : [sync(at)]));
    const synced = await Promise.all([...waiting, sync(leader)]);
    const { groups } = await admin.request('DescribeGroups', 4, { groups: [groupId] });
    const { memberId, generationId } = joined[leader]!;
    const heartbeat = await clients[leader]!.request('Heartbeat', 2, { groupId, generationId, memberId });
    return {
      joined: countErrors(joined),
      synced: countErrors(synced),
      state: groups[0]!.groupState,
      heartbeat: heartbeat.errorCode,
    };
  } finally {
    for (const client of [admin, ...clients]) client.close();
  }
}

function countErrors(responses: { errorCode: number }[]) {
  const counts: Record<number, number> = {};
  for (const { errorCode } of responses) counts[errorCode] = (counts[errorCode] ?? 0) + 1;
  return counts;
}
