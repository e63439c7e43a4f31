import { expect, it } from 'vitest';
import { replaceUnreachableLeaders } from '../../../../src/broker/metadata/control/unreachable-leaders.ts';
import { TestCluster } from './test-cluster.ts';

/**
 * Applies reports of unreachable leaders. `reporters` maps each broker to the brokers that report it as unreachable.
 */
function report(test: TestCluster, reporters: Readonly<Record<number, readonly number[]>>): void {
  const reports = new Map(Object.entries(reporters).map(([id, by]) => [Number(id), by]));
  const records = [...replaceUnreachableLeaders(test.state, test.config, reports).values()].flat();
  test.apply({ records, response: null });
}

it.each<[string, Record<number, number[]>, number]>([
  ['is kept if only one follower reports it', { 1: [2] }, 1],
  ['is kept if only half of its followers report it', { 1: [2, 3] }, 1],
  ['is replaced if a majority of its followers report it', { 1: [2, 3, 4] }, 2],
  ['is not replaced by a replica that a follower also reports', { 1: [2, 3, 4], 2: [3] }, 3],
  ['cannot block its successor by reporting it', { 1: [2, 3, 4], 2: [1] }, 2],
])('an unreachable leader %s', (_, reporters, leader) => {
  const test = new TestCluster();
  test.start(1, 2, 3, 4, 5);
  test.createTopic('foo', [1, 2, 3, 4, 5]);
  report(test, reporters);
  expect(test.partition('foo').leader).toBe(leader);
});

it('an unreachable leader is kept if no other replica is in sync, even if unclean elections are enabled', () => {
  const test = new TestCluster();
  test.start(1, 2, 3);
  test.createTopic('foo', [1, 2, 3], [1, 2, 3]);
  test.alterConfig('foo', 'unclean.leader.election.enable', 'true');
  test.alterIsr('foo', 0, [1]);
  test.alterIsr('foo', 1, [1, 3]);
  report(test, { 1: [2, 3] });
  expect(test.partition('foo', 0)).toMatchObject({ leader: 1, isr: [1] });
  expect(test.partition('foo', 1)).toMatchObject({ leader: 3, isr: [3], leaderRecoveryState: 0 });
});
