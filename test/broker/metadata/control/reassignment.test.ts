/** Cases of Kafka's `PartitionReassignmentReplicasTest` and `PartitionReassignmentRevertTest`. */
import { describe, expect, it } from 'vitest';
import {
  completedReassignment,
  reassignment,
  revertedReassignment,
} from '../../../../src/broker/metadata/control/reassignment.ts';

describe('the replicas during a move', () => {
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
  ])('from %j to %j', (current, target, removingReplicas, addingReplicas, replicas) => {
    expect(reassignment(current, target)).toEqual({ replicas, removingReplicas, addingReplicas });
  });
});

describe('a move is complete', () => {
  it.each([
    ['with all new replicas in sync', [0, 1, 2], [3, 4, 5], [0, 1, 2, 3, 4, 5], [3, 4, 5]],
    ['with the only new replica in sync', [0, 1, 2], [0, 1, 3], [0, 1, 2, 3], [0, 1, 3]],
    ['although one that stays is not in sync', [0, 1, 2], [0, 1, 3], [0, 2, 3], [0, 3]],
    ['although none that stays is in sync', [0, 1, 2], [0, 1, 3], [2, 3], [3]],
    ['to more replicas, although one that stays is not', [0, 1, 2, 3], [1, 2, 3, 4, 5], [0, 1, 2, 4, 5], [1, 2, 4, 5]],
  ])('%s', (_, current, target, targetIsr, isr) => {
    expect(completedReassignment(reassignment(current, target), targetIsr)).toEqual({
      ...{ replicas: target, isr, removingReplicas: [], addingReplicas: [] },
    });
  });
});

describe('a move is not complete', () => {
  it.each([
    ['if there is none', [0, 1, 2], [0, 1, 2], [0, 1, 2]],
    ['with a new replica out of sync', [0, 1, 2], [3, 4, 5], [0, 1, 2, 3, 4]],
    ['to more replicas with a new one out of sync', [0, 1, 2, 3], [1, 2, 3, 4, 5], [0, 1, 2, 3, 5]],
    ['to fewer replicas with one that stays out of sync', [0, 1, 2, 3, 4], [2, 3, 4, 5], [0, 1, 2, 3, 5]],
    ['to fewer replicas with a new one out of sync', [0, 1, 2, 3, 4], [2, 3, 4, 5], [0, 1, 2, 3, 4]],
  ])('%s', (_, current, target, targetIsr) => {
    expect(completedReassignment(reassignment(current, target), targetIsr)).toBeUndefined();
  });
});

describe('a move that is taken back', () => {
  const partition = {
    ...{ partition: 0, directories: [], leader: 3, leaderEpoch: 100, partitionEpoch: 200, leaderRecoveryState: 0 },
    ...{ elr: [], lastKnownElr: [] },
  };

  it.each([
    ['none', [3, 2, 1], [3, 2], [], [], [3, 2], false],
    ['one that only removes replicas', [3, 2, 1], [3, 2], [2, 1], [], [3, 2], false],
    ['one that only adds replicas', [4, 5, 3, 2, 1], [4, 5, 2], [], [4, 5], [2], false],
    ['one that does both', [4, 5, 3, 2, 1], [4, 5, 2], [2], [4, 5], [2], false],
    ['one with only new replicas in sync', [4, 5, 3, 2, 1], [4, 5], [2], [4, 5], [3], true],
  ])('%s', (_, replicas, isr, removingReplicas, addingReplicas, isrAfter, isUnclean) => {
    const reverted = revertedReassignment({ ...partition, replicas, isr, removingReplicas, addingReplicas });
    expect(reverted.assignment).toEqual({ replicas: [3, 2, 1], removingReplicas: [], addingReplicas: [] });
    expect([reverted.isr, reverted.isUnclean]).toEqual([isrAfter, isUnclean]);
  });
});
