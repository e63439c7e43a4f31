/**
 * Tests changes to partition state. The scenarios and expected records come from Kafka's `PartitionChangeBuilderTest`.
 */
import { describe, expect, it } from 'vitest';
import { type PartitionSituation, partitionChange } from '../../../../src/broker/metadata/control/partition-change.ts';
import { reassignment, revertedReassignment } from '../../../../src/broker/metadata/control/reassignment.ts';
import { MetadataVersion } from '../../../../src/broker/metadata/features.ts';
import type { PartitionRegistration } from '../../../../src/broker/metadata/image/image.ts';
import { NEW_CLUSTER_VERSION } from '../../../../src/broker/metadata/releases.ts';

const V3_5_IV2 = MetadataVersion.SCRAM;
const WITHOUT_DIRECTORIES = MetadataVersion.CONTROLLER_REGISTRATION;

function registration(fields: Partial<PartitionRegistration> & Pick<PartitionRegistration, 'replicas'>) {
  return {
    partition: 0,
    isr: fields.replicas,
    leader: 1,
    leaderEpoch: 100,
    partitionEpoch: 200,
    removingReplicas: [],
    addingReplicas: [],
    leaderRecoveryState: 0,
    elr: [],
    lastKnownElr: [],
    formerReplicas: [],
    lossEpoch: -1,
    directories: fields.replicas.map((id) => `directory-${id}`),
    ...fields,
  };
}

const foo = registration({ replicas: [2, 1, 3] });
const moving = registration({ replicas: [1, 2, 3, 4], isr: [1, 2, 3], removingReplicas: [1], addingReplicas: [4] });
const four = registration({ replicas: [1, 2, 3, 4] });

/** Returns the partition fields that change, or undefined if none do. */
function change(partition: PartitionRegistration, more: Partial<PartitionSituation> = {}) {
  const made = partitionChange({
    mayRemove: () => true,
    topicId: 'topic',
    partition,
    targetIsr: partition.isr,
    uncleanShutdownReplicas: [],
    election: 'online',
    isAcceptableLeader: (replica) => replica !== 3,
    minIsr: () => 2,
    elrEnabled: true,
    metadataVersion: NEW_CLUSTER_VERSION,
    ...more,
  });
  if (made === undefined) return undefined;
  const { partitionId, topicId, ...fields } = made;
  expect({ partitionId, topicId }).toEqual({ partitionId: 0, topicId: 'topic' });
  return fields;
}

describe('the leader', () => {
  it.each([
    ['is unchanged while it is in sync', {}, undefined],
    ['is the first replica after a preferred election', { election: 'preferred' }, { leader: 2 }],
    ['is replaced by another ISR member if it leaves the ISR', { targetIsr: [2, 3] }, { leader: 2, isr: [2, 3] }],
    [
      'can be an out-of-sync replica after an unclean election',
      { election: 'unclean', targetIsr: [3] },
      { leader: 2, isr: [2], leaderRecoveryState: 1 },
    ],
  ] as const)('%s', (_, situation, expected) => {
    expect(change(foo, situation)).toEqual(expected);
  });

  it('is −1 if no member of the ISR can become leader', () => {
    expect(change(foo, { targetIsr: [3], elrEnabled: false })).toEqual({ leader: -1, isr: [3] });
  });

  it('loses leadership when its replica is removed from the partition, even if no other replica can take over', () => {
    const partition = registration({
      replicas: [2, 3, 0, 1],
      isr: [0, 1],
      removingReplicas: [0, 1],
      addingReplicas: [2, 3],
      leader: 0,
    });
    const situation = { targetIsr: [0, 1, 2, 3], isAcceptableLeader: () => false };
    expect(change(partition, { ...situation, elrEnabled: false, metadataVersion: WITHOUT_DIRECTORIES })).toEqual({
      replicas: [2, 3],
      isr: [2, 3],
      removingReplicas: [],
      addingReplicas: [],
      leader: -1,
    });
  });
});

describe('the leader epoch', () => {
  it.each([
    ['is bumped when the ISR shrinks, up to metadata.version 3.5', V3_5_IV2, [2, 1], { isr: [2, 1], leader: 1 }],
    [
      'is unchanged when the ISR shrinks, from metadata.version 3.6 on',
      MetadataVersion.LEADER_EPOCH_KEPT_ON_ISR_SHRINK,
      [2, 1],
      { isr: [2, 1] },
    ],
    ['is unchanged when the ISR expands', V3_5_IV2, [2, 1, 3, 4], { isr: [2, 1, 3, 4] }],
  ])('%s', (_, metadataVersion, targetIsr, expected) => {
    expect(change(foo, { metadataVersion, targetIsr, elrEnabled: false })).toEqual(expected);
  });

  it('is bumped when a replica is removed from the partition', () => {
    const assignment = { replicas: [2, 1, 4], removingReplicas: [], addingReplicas: [] };
    expect(change(foo, { assignment, metadataVersion: WITHOUT_DIRECTORIES, elrEnabled: false })).toEqual({
      replicas: [2, 1, 4],
      leader: 1,
    });
  });
});

describe('a reassignment', () => {
  it('that only reorders the replicas completes immediately', () => {
    expect(change(foo, { assignment: reassignment(foo.replicas, [3, 2, 1]) })).toEqual({
      replicas: [3, 2, 1],
      directories: ['directory-3', 'directory-2', 'directory-1'],
    });
  });

  it('that only removes replicas completes immediately if the others are in sync', () => {
    expect(change(foo, { assignment: reassignment(foo.replicas, [1, 2]) })).toEqual({
      replicas: [1, 2],
      isr: [2, 1],
      leader: 1,
      directories: ['directory-1', 'directory-2'],
    });
  });

  it('waits for the added replicas to catch up', () => {
    const defaultDirectory = () => 'new';
    expect(change(foo, { assignment: reassignment(foo.replicas, [1, 2, 3, 4]), defaultDirectory })).toEqual({
      replicas: [1, 2, 3, 4],
      addingReplicas: [4],
      directories: ['directory-1', 'directory-2', 'directory-3', 'new'],
    });
  });

  it('completes and moves leadership once the new replicas join the ISR', () => {
    expect(change(moving, { targetIsr: [1, 2, 3, 4] })).toEqual({
      replicas: [2, 3, 4],
      isr: [2, 3, 4],
      leader: 2,
      removingReplicas: [],
      addingReplicas: [],
      directories: ['directory-2', 'directory-3', 'directory-4'],
    });
  });

  it('can be cancelled', () => {
    const { assignment, isr } = revertedReassignment(moving);
    expect(change(moving, { assignment, targetIsr: isr })).toEqual({
      replicas: [1, 2, 3],
      leader: 1,
      removingReplicas: [],
      addingReplicas: [],
      directories: ['directory-1', 'directory-2', 'directory-3'],
    });
  });
});

describe('eligible leader replicas', () => {
  const everyone = { isAcceptableLeader: () => true };
  const nobody = { isAcceptableLeader: () => false };

  it('are the replicas that leave the ISR while it is below min.insync.replicas', () => {
    expect(change(four, { targetIsr: [1, 2], minIsr: () => 3 })).toEqual({
      isr: [1, 2],
      eligibleLeaderReplicas: [3, 4],
    });
  });

  it('are cleared when the ISR reaches min.insync.replicas', () => {
    const partition = registration({ ...four, isr: [1, 2], elr: [3] });
    expect(change(partition, { targetIsr: [1, 2, 3], minIsr: () => 3 })).toEqual({
      isr: [1, 2, 3],
      eligibleLeaderReplicas: [],
    });
  });

  it('stay the same when another replica joins the ISR', () => {
    const partition = registration({ ...four, isr: [1], elr: [3] });
    expect(change(partition, { targetIsr: [1, 4], minIsr: () => 3 })).toEqual({ isr: [1, 4] });
  });

  it('do not include a replica whose broker had an unclean shutdown', () => {
    const partition = registration({ ...four, isr: [1], elr: [2, 3] });
    expect(change(partition, { uncleanShutdownReplicas: [3], minIsr: () => 3 })).toEqual({
      eligibleLeaderReplicas: [2],
    });
  });

  it('exclude a replica that a reassignment removes', () => {
    const assignment = { removingReplicas: [3], addingReplicas: [2] };
    const partition = registration({ replicas: [2, 1, 3], isr: [3], elr: [1], leader: 3, ...assignment });
    expect(change(partition, { targetIsr: [3, 2] })).toEqual({
      replicas: [2, 1],
      isr: [2],
      leader: 2,
      removingReplicas: [],
      addingReplicas: [],
      directories: ['directory-2', 'directory-1'],
    });
  });

  it('can be elected when the ISR is empty', () => {
    const partition = registration({ ...four, isr: [1], elr: [3] });
    const withoutLeader = { targetIsr: [], isAcceptableLeader: (replica: number) => replica !== 1, minIsr: () => 3 };
    expect(change(partition, withoutLeader)).toEqual({ leader: 3, isr: [3], eligibleLeaderReplicas: [1] });
  });

  it('include all replicas if they all go offline; the last known leader is recorded at the same time', () => {
    const gone = change(four, { ...nobody, targetIsr: [], minIsr: () => 3 });
    expect(gone).toEqual({ leader: -1, isr: [], eligibleLeaderReplicas: [1, 2, 3, 4], lastKnownElr: [1] });
    const partition = registration({ ...four, isr: [], elr: [1, 2, 3, 4], leader: -1, lastKnownElr: [1] });
    expect(change(partition, { ...nobody, uncleanShutdownReplicas: [2], minIsr: () => 3 })).toEqual({
      eligibleLeaderReplicas: [1, 3, 4],
    });
  });

  it('that are all unavailable for election cause the last known leader to be recorded, even if that leader stays in the ISR', () => {
    const partition = registration({ replicas: [1, 2, 3], isr: [1], elr: [2] });
    expect(change(partition, { ...nobody, minIsr: () => 3 })).toEqual({ leader: -1, lastKnownElr: [1] });
  });

  it('take precedence over the last known leader, which is elected only when none are left, and only through unclean recovery unless it is the only replica', () => {
    const partition = registration({ ...four, isr: [], leader: -1, lastKnownElr: [1] });
    const elected = { leader: 1, isr: [1], leaderRecoveryState: 1, lastKnownElr: [] };
    expect(change(partition, { ...everyone, minIsr: () => 3 })).toBeUndefined();
    expect(change(partition, { ...everyone, minIsr: () => 3, uncleanLeader: 1 })).toEqual(elected);
    expect(change({ ...partition, replicas: [1] }, everyone)).toEqual(elected);
    expect(change(partition, { ...nobody, minIsr: () => 3, uncleanLeader: 1 })).toBeUndefined();
    const eligible = { ...partition, elr: [3] };
    expect(change(eligible, { minIsr: () => 3 })).toBeUndefined();
  });

  it('are cleared after an unclean election', () => {
    const partition = registration({ replicas: [2, 1, 3], isr: [], elr: [3], leader: -1, lastKnownElr: [2] });
    const onlyOne = { election: 'unclean', isAcceptableLeader: (replica: number) => replica === 1 } as const;
    expect(change(partition, onlyOne)).toEqual({
      leader: 1,
      isr: [1],
      leaderRecoveryState: 1,
      eligibleLeaderReplicas: [],
      lastKnownElr: [],
    });
  });
});
