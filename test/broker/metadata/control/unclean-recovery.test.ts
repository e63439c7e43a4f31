import { describe, expect, it } from 'vitest';
import { unregisterBroker } from '../../../../src/broker/metadata/control/broker-control.ts';
import { electUncleanLeaders } from '../../../../src/broker/metadata/control/leader-election.ts';
import { UncleanRecovery } from '../../../../src/broker/metadata/control/unclean-recovery.ts';
import { decodeLogEnds, encodeLogEnds } from '../../../../src/broker/metadata/log-ends.ts';
import { silentLogger } from '../../../../src/common/platform/logging/logger.ts';
import { TestCluster, uuid } from './test-cluster.ts';

/** Describes the end of a replica's log. `starts` maps leader epochs to their start offsets. */
type End = readonly [lastEpoch: number, endOffset: number, starts?: Record<number, number>];

/**
 * A cluster in which brokers 1, 2 and 3 have restarted after unclean shutdowns. Broker 3 was the last partition leader.
 */
class Crashed extends TestCluster {
  readonly #recovery = new UncleanRecovery(silentLogger);

  constructor() {
    super();
    this.start(1, 2, 3);
    this.createTopic('foo', [1, 2, 3]);
    this.fence(1, 2, 3);
    for (const id of [1, 2, 3]) this.register(id, { incarnationId: uuid('J', id) });
    this.unfence(1, 2, 3);
  }

  /**
   * Sends a heartbeat that reports where the broker's log ends, and returns the resulting partition leader. Omit `end`
   * to simulate an Apache Kafka broker, which does not report this.
   */
  report(
    brokerId: number,
    end?: End,
    { brokerEpoch = 100 + brokerId, epochsBehind = 0, isDurable = false } = {},
  ): number {
    const topicId = this.state.topicsByName.get('foo')!.id;
    const leaderEpoch = this.partition('foo').leaderEpoch - epochsBehind;
    const epochs = Object.entries(end?.[2] ?? {}).map(([epoch, startOffset]) => ({
      epoch: Number(epoch),
      startOffset,
    }));
    const fields =
      end &&
      encodeLogEnds([
        {
          topicId,
          partition: 0,
          leaderEpoch,
          lastEpoch: end[0],
          endOffset: end[1],
          epochs,
          isDamaged: false,
          isDurable,
        },
      ]);
    const request = {
      brokerId,
      brokerEpoch,
      currentMetadataOffset: 0,
      wantFence: false,
      wantShutDown: false,
      offlineLogDirs: [],
      cordonedDirectories: null,
      logEnds: decodeLogEnds(fields),
    };
    this.#recovery.note(request);
    const records = this.#recovery.heartbeat(this.state, this.config, request);
    this.apply({ records, response: null });
    return this.partition('foo').leader;
  }
}

describe('unclean recovery', () => {
  it.each<[string, boolean, number[], End]>([
    ['the last leader is durable', false, [3], [1, 10]],
    ['a follower has more than the durable last leader', false, [3], [1, 11]],
    ['only the followers are durable', true, [1, 2], [1, 10]],
    ['a follower has a later epoch than the durable last leader', true, [3], [2, 11]],
  ])('if %s, the election counts as a loss: %s', (_, isLoss, durable, followerEnd) => {
    const cluster = new Crashed();
    for (const id of [1, 2, 3]) {
      cluster.report(id, id === 1 ? followerEnd : [1, 10], { isDurable: durable.includes(id) });
    }
    const { leader, leaderEpoch, lossEpoch } = cluster.partition('foo');
    expect(leader).toBeGreaterThan(0);
    expect(lossEpoch).toBe(isLoss ? leaderEpoch : -1);
  });

  it.each<[string, number, End, End, End]>([
    ['the longest log', 2, [1, 10], [1, 2 ** 40], [1, 20]],
    ['a later epoch over a longer log', 1, [2, 25, { 2: 20 }], [1, 30], [1, 20]],
    ['the last known leader over a later epoch that it had rejected', 3, [2, 30, { 2: 19 }], [1, 5], [1, 20]],
    ['the last known leader over two such epochs', 3, [3, 30, { 2: 19, 3: 25 }], [1, 5], [1, 20]],
    ['a log that extends that of the last known leader over such an epoch', 2, [2, 40, { 2: 5 }], [1, 30], [1, 20]],
    ['the last known leader in case of a tie', 3, [1, 10], [1, 10], [1, 10]],
    ['a non-empty log over a new, empty one', 1, [0, 1], [-1, 0], [-1, 0]],
    ['a log emptied by retention over one with a lower end offset', 2, [1, 10], [-1, 50], [1, 20]],
  ])('prefers %s', (_, leader, ...ends) => {
    const test = new Crashed();
    expect(ends.map((end, index) => test.report(index + 1, end))).toEqual([-1, -1, leader]);
    expect(test.partition('foo')).toMatchObject({ isr: [leader], lastKnownElr: [], leaderRecoveryState: 1 });
  });

  it.each([{ brokerEpoch: 7 }, { epochsBehind: 1 }])('ignores a stale log end report (%o)', (stale) => {
    const test = new Crashed();
    test.report(1, [1, 30], stale);
    test.report(2, [1, 20]);
    expect(test.report(3, [1, 10])).toBe(-1);
    expect(test.report(1, [1, 0])).toBe(2);
  });

  it('waits while the replica with the most complete log is fenced', () => {
    const test = new Crashed();
    test.fence(1);
    expect([test.report(1, [1, 30]), test.report(2, [1, 20]), test.report(3, [1, 10])]).toEqual([-1, -1, -1]);
    test.unfence(1);
    expect(test.report(1, [1, 30])).toBe(1);
  });

  it('does not wait for a missing replica once unclean.leader.election.enable is set', () => {
    const test = new Crashed();
    test.fence(1);
    test.apply(electUncleanLeaders(test.state, test.config));
    expect([test.report(2, [1, 20]), test.report(3, [1, 10])]).toEqual([-1, -1]);

    test.alterConfig('foo', 'unclean.leader.election.enable', 'true');
    test.apply(electUncleanLeaders(test.state, test.config));

    expect(test.partition('foo')).toMatchObject({ leader: 3, isr: [3] });
  });

  it('does not wait for a report from a broker that has been unregistered', () => {
    const test = new Crashed();
    test.apply(unregisterBroker(test.state, test.config, 1));
    expect([test.report(2, [1, 20]), test.report(3, [1, 10])]).toEqual([-1, 2]);
  });

  it('elects the last known leader if one of the replicas is on an Apache Kafka broker', () => {
    const test = new Crashed();
    expect([test.report(1, [1, 30]), test.report(2)]).toEqual([-1, 3]);
  });
});
