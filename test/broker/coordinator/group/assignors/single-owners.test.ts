import { expect, it } from 'vitest';
import type { Assignor, GroupSpec } from '../../../../../src/broker/coordinator/group/assignors/assignor.ts';
import { withSingleOwners } from '../../../../../src/broker/coordinator/group/assignors/single-owners.ts';
import { uniformAssignor } from '../../../../../src/broker/coordinator/group/assignors/uniform.ts';
import { runToEnd } from '../../../../../src/common/platform/workers/executor.ts';

/** A group on one topic with four partitions, from each member's previous partitions. */
function groupOf(...previous: number[][]): GroupSpec {
  const topicIds = new Set(['t']);
  const members = previous.map((partitions, i) => {
    return [`m${i}`, { instanceId: null, topicIds, assignment: new Map([['t', partitions]]) }] as const;
  });
  return { members: new Map(members), isHomogeneous: true, partitionCounts: new Map([['t', 4]]) };
}

it.each([true, false])('repairs stored targets with a duplicate and a missing partition', (isHomogeneous) => {
  const targets = runToEnd(withSingleOwners(uniformAssignor).run({ ...groupOf([0, 1], [1, 7]), isHomogeneous }));
  expect(Array.from(targets.values(), (target) => target.get('t'))).toEqual([
    [0, 1],
    [2, 3],
  ]);
});

it.each([
  ['assigned a partition twice', [0, 1, 2, 3, 3]],
  ['left a partition without an owner', [0, 1, 2]],
])('fails if the assignor has %s', (message, partitions) => {
  const faulty: Assignor = {
    name: 'faulty',
    *run() {
      yield;
      return new Map([['m0', new Map([['t', partitions]])]]);
    },
  };
  expect(() => runToEnd(withSingleOwners(faulty).run(groupOf([])))).toThrow(message);
});
