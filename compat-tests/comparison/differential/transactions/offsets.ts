/** Scenarios in which a group's offsets are committed as part of a transaction. */
import type { RequestOf } from '../../../harness/raw/connection.ts';
import { until } from '../../../harness/wait.ts';
import { type Context, type Identity, TOPIC, versions } from './common.ts';

const GROUP = 'auditors';

export async function offsets({ ask, request, start, settled }: Context) {
  await request('FindCoordinator', 4, { keyType: 0, coordinatorKeys: [GROUP] });
  const fetch = (what: string | null, requireStable: boolean, groupId = GROUP) =>
    ask(what === null ? null : `txn: ${requireStable ? 'stable ' : ''}offsets ${what}`, 'OffsetFetch', 8, {
      groups: [{ groupId, topics: [{ name: TOPIC, partitionIndexes: [0, 1] }] }],
      requireStable,
    });
  await until('the coordinator of the group', async () => (await fetch(null, false)).groups[0]!.errorCode === 0);
  const addOffsets = (what: string | null, version: number, identity: Identity, more?: RequestOf<'AddOffsetsToTxn'>) =>
    ask(what === null ? null : `txn: add offsets ${what}`, 'AddOffsetsToTxn', version, {
      ...identity,
      groupId: GROUP,
      ...more,
    });
  for (const version of versions(0, 4)) {
    const { identity } = await start(`group-${version}`);
    await addOffsets('of a group', version, identity);
    await addOffsets('once more', version, identity);
    await addOffsets('at an old epoch', version, { ...identity, producerEpoch: 0 });
    await addOffsets('for another producer', version, { ...identity, producerId: 77_777 });
    await addOffsets('for an unknown transactional ID', version, { ...identity, transactionalId: 'nobody' });
    await ask(null, 'EndTxn', 4, { ...identity, committed: false });
  }
  for (const version of versions(0, 5)) {
    const producer = await start(`commits-${version}`);
    const { identity } = producer;
    const commit = (what: string, more?: RequestOf<'TxnOffsetCommit'>, committedOffset = 10 + version) =>
      ask(`txn: commit offsets ${what}`, 'TxnOffsetCommit', version, {
        ...identity,
        groupId: GROUP,
        groupInstanceId: null,
        topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: 'm' }] }],
        ...more,
      });
    await commit('before AddOffsetsToTxn');
    await addOffsets(null, 4, identity);
    await commit('of a group');
    await commit('at an old epoch', { producerEpoch: 0 });
    await commit('at a future epoch', { producerEpoch: 9 });
    await commit('without a group', { groupId: '' });
    if (version >= 3) {
      await commit('from an unknown member', { memberId: 'nobody', generationIdOrMemberEpoch: 3 });
      await commit('with only a generation', { generationIdOrMemberEpoch: 3 });
      await commit('of a static member', { memberId: 'nobody', groupInstanceId: 'i', generationIdOrMemberEpoch: 3 });
    }
    await commit('for unknown partitions', {
      topics: [
        { name: 'missing', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] },
        { name: TOPIC, partitions: [1, 9].map((partitionIndex) => ({ partitionIndex, committedOffset: 1 })) },
      ],
    });
    await fetch('while they are pending', false);
    await fetch('while they are pending', true);
    await ask(null, 'EndTxn', 4, { ...identity, committed: version % 2 === 0 });
    await settled(identity.transactionalId);
    await fetch('after EndTxn', true);
  }
}
