/** Cases from Kafka's `PartitionReassignmentReplicasTest` and `PartitionReassignmentRevertTest`. */
import { describe, expect, it } from 'vitest';
import {
  completedReassignment,
  reassignment,
  revertedReassignment,
} from '../../../../src/broker/metadata/control/reassignment.ts';

describe('the replicas during a reassignment', () => {
  it.each([
    [[3, 2, 1], [3, 2, 1], [], [], [3, 2, 1]],
    [[3, 2, 1], [3, 6, 2, 1, 5], [], [5, 6], [3, 6, 2, 1, 5]],
    [[3, 2, 1, 0], [3, 1], [0, 2], [], [3, 1, 0, 2]],
    [
      [3, 2, 1, 0],
      [7, 3, 1, 9],
      [0, 2],
      [7, 9],
      [7, 3, 1, 9, 0, 2],
    ],
    [[3, 2, 1, 0], [0, 1, 3, 2], [], [], [0, 1, 3, 2]],
  ])(
    'are computed from the current replicas %j and the target %j',
    (current, target, removingReplicas, addingReplicas, replicas) => {
      expect(reassignment(current, target)).toEqual({ replicas, removingReplicas, addingReplicas });
    },
  );
});

describe('a reassignment is complete', () => {
  it.each([
    ['when all new replicas are in sync', [0, 1, 2], [3, 4, 5], [0, 1, 2, 3, 4, 5], [3, 4, 5]],
    ['when the only new replica is in sync', [0, 1, 2], [0, 1, 3], [0, 1, 2, 3], [0, 1, 3]],
    ['even if a retained replica is out of sync', [0, 1, 2], [0, 1, 3], [0, 2, 3], [0, 3]],
    ['even if no retained replica is in sync', [0, 1, 2], [0, 1, 3], [2, 3], [3]],
    [
      'when the replica set grows, even if a retained replica is out of sync',
      [0, 1, 2, 3],
      [1, 2, 3, 4, 5],
      [0, 1, 2, 4, 5],
      [1, 2, 4, 5],
    ],
  ])('%s', (_, current, target, targetIsr, isr) => {
    expect(completedReassignment(reassignment(current, target), targetIsr)).toEqual({
      replicas: target,
      isr,
      removingReplicas: [],
      addingReplicas: [],
    });
  });
});

describe('a reassignment is not complete', () => {
  it.each([
    ['if it was never started', [0, 1, 2], [0, 1, 2], [0, 1, 2]],
    ['while a new replica is out of sync', [0, 1, 2], [3, 4, 5], [0, 1, 2, 3, 4]],
    ['if the replica set grows and a new replica is out of sync', [0, 1, 2, 3], [1, 2, 3, 4, 5], [0, 1, 2, 3, 5]],
    [
      'if the replica set shrinks and a retained replica is out of sync',
      [0, 1, 2, 3, 4],
      [2, 3, 4, 5],
      [0, 1, 2, 3, 5],
    ],
    ['if the replica set shrinks and a new replica is out of sync', [0, 1, 2, 3, 4], [2, 3, 4, 5], [0, 1, 2, 3, 4]],
  ])('%s', (_, current, target, targetIsr) => {
    expect(completedReassignment(reassignment(current, target), targetIsr)).toBeUndefined();
  });
});

describe('cancelling a reassignment', () => {
  const partition = {
    partition: 0,
    directories: [],
    leader: 3,
    leaderEpoch: 100,
    partitionEpoch: 200,
    leaderRecoveryState: 0,
    elr: [],
    lastKnownElr: [],
    formerReplicas: [],
    lossEpoch: -1,
  };

  it.each([
    ['changes nothing if none is in progress', [3, 2, 1], [3, 2], [], [], [3, 2], false],
    ['keeps the replicas that were being removed', [3, 2, 1], [3, 2], [2, 1], [], [3, 2], false],
    ['drops the replicas that were being added', [4, 5, 3, 2, 1], [4, 5, 2], [], [4, 5], [2], false],
    ['reverts both additions and removals', [4, 5, 3, 2, 1], [4, 5, 2], [2], [4, 5], [2], false],
    ['is unclean if only new replicas are in sync', [4, 5, 3, 2, 1], [4, 5], [2], [4, 5], [3], true],
  ])('%s', (_, replicas, isr, removingReplicas, addingReplicas, isrAfter, isUnclean) => {
    const reverted = revertedReassignment({ ...partition, replicas, isr, removingReplicas, addingReplicas });
    expect(reverted.assignment).toEqual({ replicas: [3, 2, 1], removingReplicas: [], addingReplicas: [] });
    expect([reverted.isr, reverted.isUnclean]).toEqual([isrAfter, isUnclean]);
  });
});
