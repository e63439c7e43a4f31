/**
 * Kafka's result depends on Java's hash map order, so these tests compare the quality of assignments rather than exact
 * results.
 */

import { expect, test } from 'vitest';
import type { GroupAssignment } from '../../../../../src/broker/coordinator/group/assignors/assignor.ts';
import { type ShareGroupSpec, simpleAssignor } from '../../../../../src/broker/coordinator/group/assignors/simple.ts';
import { runToEnd } from '../../../../../src/common/platform/workers/executor.ts';
import { goldenGroups } from './golden-groups.ts';

/** The partitions assigned to each member, formatted as `topic/partition`. */
type Flat = ReadonlyMap<string, ReadonlySet<string>>;

/**
 * Flattens an assignment for comparison. Topics without subscribers are left out, because Kafka does not revoke a topic
 * that has lost all its subscribers.
 */
function flat(assignment: GroupAssignment, { members }: Pick<ShareGroupSpec, 'members'>): Flat {
  return new Map(
    Array.from(assignment, ([id, topics]) => {
      const subscribed = [...topics].filter(([topic]) => members.get(id)!.topicIds.has(topic));
      return [id, new Set(subscribed.flatMap(([topic, partitions]) => partitions.map((at) => `${topic}/${at}`)))];
    }),
  );
}

const groups = goldenGroups('simple').map(({ group, expected }) => {
  const partitions = new Map(Array.from(group.partitionCounts, ([id, count]) => [id, [...Array(count).keys()]]));
  const spec: ShareGroupSpec = { members: group.members, isHomogeneous: group.isHomogeneous, partitions };
  const previous = flat(new Map(Array.from(group.members, ([id, { assignment }]) => [id, assignment])), spec);
  const assignment = runToEnd(simpleAssignor.run(spec));
  return { spec, previous, assignment, ours: flat(assignment, spec), kafkas: flat(expected, spec) };
});

const sizes = (assignment: Flat): number[] => Array.from(assignment.values(), ({ size }) => size);

/** The number of members assigned to each partition. */
function sharing(assignment: Flat): Map<string, number> {
  const counts = new Map<string, number>();
  for (const partition of Array.from(assignment.values(), (partitions) => [...partitions]).flat()) {
    counts.set(partition, (counts.get(partition) ?? 0) + 1);
  }
  return counts;
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
const spread = (counts: readonly number[]): number => Math.max(...counts) - Math.min(...counts);

test('assigns every partition to a subscriber', () => {
  expect(groups.length).toBe(240);
  for (const { spec, assignment, ours } of groups) {
    const subscribed = new Set(Array.from(spec.members.values(), ({ topicIds }) => [...topicIds]).flat());
    expect(sharing(ours).size).toBe(sum(Array.from(subscribed, (id) => spec.partitions.get(id)!.length)));
    const given = Array.from(assignment.values(), (topics) => [...topics.values()].flat().length);
    expect(given).toEqual(sizes(ours));
  }
});

test('balances members and partitions as evenly as Apache Kafka', () => {
  const spreads = (kind: 'ours' | 'kafkas') => ({
    members: sum(groups.map(({ [kind]: assignment }) => spread(sizes(assignment)))),
    partitions: sum(groups.map(({ [kind]: assignment }) => spread([...sharing(assignment).values()]))),
  });
  const { members, partitions } = spreads('kafkas');
  expect(spreads('ours').members).toBeLessThanOrEqual(members);
  expect(spreads('ours').partitions).toBeLessThanOrEqual(partitions);
});

test('preserves as much of the previous assignment as Apache Kafka does', () => {
  const kept = (kind: 'ours' | 'kafkas'): number =>
    sum(
      groups.flatMap(({ previous, [kind]: assignment }) =>
        Array.from(assignment, ([id, partitions]) => [...partitions].filter((at) => previous.get(id)!.has(at)).length),
      ),
    );
  expect(kept('ours')).toBeGreaterThanOrEqual(kept('kafkas'));
});

test('does not assign partitions whose share state is uninitialized', () => {
  const members = new Map([['m', { instanceId: null, topicIds: new Set(['t', 'new']), assignment: new Map() }]]);
  const group = { members, isHomogeneous: true, partitions: new Map([['t', [0, 2]]]) };
  expect(runToEnd(simpleAssignor.run(group))).toEqual(new Map([['m', new Map([['t', [0, 2]]])]]));
});
