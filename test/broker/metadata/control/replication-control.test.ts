/**
 * Tests how the controller manages partition replicas and leaders. The test cases and expected values are from Kafka's
 * `ReplicationControlManagerTest`.
 */
import { describe, expect, it } from 'vitest';
import { alterPartitions } from '../../../../src/broker/metadata/control/alter-partition.ts';
import { registerBroker, unregisterBroker } from '../../../../src/broker/metadata/control/broker-control.ts';
import { RecordWriter } from '../../../../src/broker/metadata/control/decision.ts';
import { assignReplicasToDirs } from '../../../../src/broker/metadata/control/directory-control.ts';
import { electPreferredLeaders, electUncleanLeaders } from '../../../../src/broker/metadata/control/leader-election.ts';
import { alterReassignments } from '../../../../src/broker/metadata/control/reassignment-control.ts';
import { supportedFeatures } from '../../../../src/broker/metadata/features.ts';
import { DirectoryId } from '../../../../src/broker/metadata/image/image.ts';
import { PREFERRED, TestCluster, UNCLEAN, uuid } from './test-cluster.ts';

const NEXT = uuid('N', 0);
const WITHOUT_ELR = { features: { 'eligible.leader.replicas.version': 0 } };

function cluster(brokers: readonly number[], options?: ConstructorParameters<typeof TestCluster>[0]): TestCluster {
  const made = new TestCluster(options);
  made.start(...brokers);
  return made;
}

describe('fenced brokers', () => {
  it('lose leadership and leave the ISR', () => {
    const test = cluster([0, 1, 2, 3, 4], WITHOUT_ELR);
    test.createTopic('foo', [1, 2, 3], [2, 3, 4], [0, 2, 1]);
    test.fence(2, 3);
    expect(test.partition('foo', 0)).toMatchObject({ replicas: [1, 2, 3], isr: [1], leader: 1 });
    expect(test.partition('foo', 1)).toMatchObject({ replicas: [2, 3, 4], isr: [4], leader: 4 });
    expect(test.partition('foo', 2)).toMatchObject({ replicas: [0, 2, 1], isr: [0, 1], leader: 0 });
  });

  it('cannot join an ISR, and neither can brokers that are shutting down or have re-registered', () => {
    const test = cluster([0, 1, 2]);
    test.createTopic('foo', [0, 1, 2]);
    test.createTopic('bar', [1]);
    test.fence(2);
    expect(test.alterIsr('foo', 0, [0, 1, 2])).toBe('INELIGIBLE_REPLICA');
    test.unfence(2);
    expect(test.alterIsr('foo', 0, [0, 1, 2])).toBe('NONE');
    test.heartbeat(1, { wantShutDown: true });
    expect(test.alterIsr('foo', 0, [0, 1, 2])).toBe('INELIGIBLE_REPLICA');
    test.apply(
      registerBroker(
        test.state,
        test.config,
        {
          brokerId: 2,
          clusterId: 'cluster',
          incarnationId: NEXT,
          endpoints: [],
          rack: null,
          directories: [uuid('D', 2)],
          features: supportedFeatures,
          previousBrokerEpoch: 102,
        },
        { brokerEpoch: 200, hasSession: false },
      ),
    );
    test.heartbeat(2, { brokerEpoch: 200 });
    expect(test.alterIsr('foo', 0, [0, 2])).toBe('INELIGIBLE_REPLICA');
  });
});

it('a replica cannot join the ISR while its directory is offline', () => {
  const test = cluster([0, 1]);
  test.createTopic('foo', [0, 1]);
  const assign = (directoryId: string): void => {
    const assignments = [{ topicId: test.state.topicsByName.get('foo')!.id, partition: 0, directoryId }];
    test.apply(assignReplicasToDirs(test.state, test.config, { brokerId: 1, brokerEpoch: 101, assignments }));
  };
  assign(DirectoryId.LOST);
  expect(test.alterIsr('foo', 0, [0, 1])).toBe('INELIGIBLE_REPLICA');
  assign(uuid('D', 1));
  expect(test.alterIsr('foo', 0, [0, 1])).toBe('NONE');
});

describe('eligible leader replicas', () => {
  function withMinIsr(minIsr: number, ...replicas: number[]): TestCluster {
    const test = cluster(replicas);
    test.createTopic('foo', replicas);
    test.alterConfig('foo', 'min.insync.replicas', String(minIsr));
    return test;
  }

  it('are the replicas that leave the ISR while it is below min.insync.replicas, and are cleared when the ISR recovers', () => {
    const test = withMinIsr(2, 0, 1, 2);
    expect(test.alterIsr('foo', 0, [0])).toBe('NONE');
    expect(test.partition('foo')).toMatchObject({ elr: [1, 2], lastKnownElr: [] });
    expect(test.alterIsr('foo', 0, [0, 1])).toBe('NONE');
    expect(test.partition('foo')).toMatchObject({ elr: [], lastKnownElr: [] });
  });

  it.each([
    ['foo', '1', []],
    ['foo', '3', [2]],
    ['', '1', [2]],
  ])(
    'of a leaderless partition are kept when min.insync.replicas changes (resource "%s", value %s)',
    (name, minIsr, elr) => {
      const test = withMinIsr(2, 0, 1, 2);
      test.fence(0, 1, 2);
      test.alterConfig(name, 'min.insync.replicas', minIsr);
      test.unfence(0);
      expect(test.partition('foo')).toMatchObject({ leader: -1, elr: [1, 2] });
      test.unfence(1);
      expect(test.partition('foo')).toMatchObject({ leader: 1, isr: [1], elr, leaderRecoveryState: 0 });
    },
  );

  it('of a partition with a leader are cleared by a change of min.insync.replicas', () => {
    const test = cluster([0, 1, 2]);
    test.createTopic('foo', [0, 1], [1, 2]);
    test.alterConfig('foo', 'min.insync.replicas', '2');
    test.fence(1, 2);
    expect(test.partition('foo', 0)).toMatchObject({ leader: 0, elr: [1] });
    test.alterConfig('foo', 'min.insync.replicas', '1');
    expect(test.partition('foo', 0)).toMatchObject({ leader: 0, leaderEpoch: 0, elr: [] });
    expect(test.partition('foo', 1)).toMatchObject({ leader: -1, elr: [1, 2], lastKnownElr: [2] });
  });

  it('of a leaderless partition can be elected after the feature is disabled', () => {
    const test = withMinIsr(2, 0, 1);
    test.fence(0, 1);
    const feature = { name: 'eligible.leader.replicas.version', featureLevel: 0 };
    test.apply({ records: [new RecordWriter(test.state).write('FeatureLevelRecord', feature)], response: null });
    test.unfence(0);
    expect(test.partition('foo')).toMatchObject({ leader: 0, isr: [0], lastKnownElr: [], leaderRecoveryState: 0 });
  });

  it('are not needed to elect the only replica of a partition as its leader', () => {
    const test = withMinIsr(1, 0);
    test.fence(0);
    const cleared = new RecordWriter(test.state).write('ClearElrRecord', { topicName: 'foo' });
    test.apply({ records: [cleared], response: null });
    test.unfence(0);
    expect(test.partition('foo')).toMatchObject({ leader: 0, isr: [0] });
  });

  it('include fenced brokers, which remain eligible after they are unfenced', () => {
    const test = withMinIsr(3, 0, 1, 2, 3);
    test.fence(2, 3);
    expect(test.partition('foo')).toMatchObject({ elr: [3], lastKnownElr: [] });
    test.fence(1);
    expect(test.partition('foo')).toMatchObject({ elr: [1, 3], lastKnownElr: [] });
    test.unfence(1, 2, 3);
    expect(test.partition('foo')).toMatchObject({ elr: [1, 3], lastKnownElr: [] });
  });

  it('can be elected without an unclean election', () => {
    const test = withMinIsr(3, 0, 1, 2, 3);
    test.fence(1, 2, 3);
    expect(test.partition('foo')).toMatchObject({ elr: [2, 3], lastKnownElr: [] });
    test.unfence(2);
    test.fence(0);
    expect(test.partition('foo')).toMatchObject({
      elr: [0, 3],
      isr: [2],
      leader: 2,
      lastKnownElr: [],
      leaderRecoveryState: 0,
    });
  });

  it.each([
    ['keep a replica after a clean shutdown', 103, [2, 3]],
    ['exclude a replica after an unclean shutdown', -1, [2]],
  ])('%s', (_, previousBrokerEpoch, elr) => {
    const test = withMinIsr(3, 0, 1, 2, 3);
    test.fence(1, 2, 3);
    test.register(3, { incarnationId: NEXT, previousBrokerEpoch });
    expect(test.partition('foo')).toMatchObject({ elr, lastKnownElr: [] });
  });

  it('do not include a replica whose broker restarts without its log directory', () => {
    const test = withMinIsr(3, 0, 1, 2, 3);
    test.fence(1, 2);
    test.register(3, { incarnationId: NEXT, previousBrokerEpoch: 103, directories: [uuid('E', 3)] });
    expect(test.partition('foo')).toMatchObject({ isr: [0], elr: [2] });
    test.register(2, { incarnationId: NEXT, previousBrokerEpoch: 102, directories: [uuid('E', 2)] });
    expect(test.partition('foo')).toMatchObject({ isr: [0], elr: [] });
  });

  it('are retained when the last leader restarts after an unclean shutdown', () => {
    const test = withMinIsr(3, 0, 1, 2, 3);
    test.fence(1, 2, 3);
    test.register(0, { incarnationId: NEXT });
    expect(test.partition('foo')).toMatchObject({ elr: [2, 3], isr: [], leader: -1, lastKnownElr: [0] });
  });

  it.each([
    ['topic-level', 'foo', [], [1]],
    ['cluster-level', '', [], []],
  ])('are cleared when the %s min.insync.replicas changes', (_, resource, ofFoo, ofBar) => {
    const test = cluster([1, 2, 3, 4], { config: { minInsyncReplicas: 2 } });
    test.createTopic('foo', [1, 2, 4], [1, 3, 4]);
    test.createTopic('bar', [1, 2, 4], [1, 3, 4]);
    test.fence(4, 1);
    expect([test.partition('foo').elr, test.partition('bar').elr]).toEqual([[1], [1]]);
    test.alterConfig(resource, 'min.insync.replicas', '1');
    expect([test.partition('foo').elr, test.partition('bar').elr]).toEqual([ofFoo, ofBar]);
  });

  it('exclude a broker that is unregistered', () => {
    const test = withMinIsr(2, 0, 1);
    test.apply(unregisterBroker(test.state, test.config, 0));
    expect(test.state.brokers.has(0)).toBe(false);
    expect(test.partition('foo')).toMatchObject({ leader: 1, isr: [1] });
  });
});

describe('an unclean election', () => {
  it('is performed when explicitly requested, if a replica is available', () => {
    const test = cluster([0, 1, 2, 3, 4], WITHOUT_ELR);
    test.createTopic('foo', [1, 2, 3], [2, 3, 4], [0, 2, 1]);
    test.fence(2, 3, 1);
    expect(test.partition('foo', 0)).toMatchObject({ leader: -1, isr: [1] });
    expect(test.elect(UNCLEAN, 'foo', 0, 1, 2)).toEqual([
      'ELIGIBLE_LEADERS_NOT_AVAILABLE',
      'ELECTION_NOT_NEEDED',
      'ELECTION_NOT_NEEDED',
    ]);
    test.unfence(2);
    expect(test.alterIsr('foo', 1, [2, 4])).toBe('NONE');
    expect(test.elect(UNCLEAN, 'foo', 0, 1, 2)).toEqual([null, 'ELECTION_NOT_NEEDED', 'ELECTION_NOT_NEEDED']);
    expect(test.partition('foo', 0)).toMatchObject({ leader: 2, isr: [2], leaderRecoveryState: 1 });
    expect(test.partition('foo', 1)).toMatchObject({ leader: 4, isr: [2, 4] });
    // The leader uses its next ISR change to report that it has recovered.
    expect(test.alterIsr('foo', 0, [2], 1)).toBe('NONE');
    expect(test.alterIsr('foo', 0, [2])).toBe('NONE');
    expect(test.partition('foo', 0).leaderRecoveryState).toBe(0);
    expect(test.alterIsr('foo', 0, [2], 1)).toBe('INVALID_REQUEST');
  });

  it('is not triggered by a preferred election', () => {
    const test = cluster([1, 2, 3, 4], WITHOUT_ELR);
    test.createTopic('foo', [1, 2, 3]);
    test.fence(2, 3, 1);
    test.unfence(2);
    test.alterConfig('foo', 'unclean.leader.election.enable', 'true');
    expect(test.elect(PREFERRED, 'foo', 0)).toEqual(['PREFERRED_LEADER_NOT_AVAILABLE']);
    expect(test.partition('foo')).toMatchObject({ leader: -1, isr: [1] });
  });

  it.each([
    ['does not run periodically by default', undefined, false],
    ['runs periodically if enabled for the cluster', '', true],
    ['runs periodically if enabled on the controller node', '1', true],
    ['runs periodically if enabled for the topic', 'foo', true],
  ])('%s', (_, resource, isAllowed) => {
    const test = cluster([0, 1, 2, 3, 4], WITHOUT_ELR);
    test.createTopic('foo', [1, 2, 4], [1, 3, 4], [0, 2, 4]);
    test.fence(0, 1, 2, 3, 4);
    test.unfence(2);
    const leaders = () => [0, 1, 2].map((partition) => test.partition('foo', partition).leader);
    if (resource !== undefined) test.alterConfig(resource, 'unclean.leader.election.enable', 'true');
    expect(leaders()).toEqual([-1, -1, -1]);
    expect(test.apply(electUncleanLeaders(test.state, test.config))).toBe(false);
    expect(leaders()).toEqual(isAllowed ? [2, -1, 2] : [-1, -1, -1]);
  });

  it('runs as soon as a broker comes back online, if unclean elections are enabled', () => {
    const test = cluster([0, 1, 2, 3, 4], { ...WITHOUT_ELR, config: { uncleanLeaderElectionEnable: true } });
    test.createTopic('foo', [1, 2, 4], [1, 3, 4]);
    test.fence(0, 1, 2, 3, 4);
    test.unfence(2);
    expect(test.partition('foo', 0)).toMatchObject({ leader: 2, isr: [2] });
    expect(test.partition('foo', 1)).toMatchObject({ leader: -1, isr: [4] });
  });
});

describe('preferred leaders', () => {
  it('are re-elected periodically once they are in sync', () => {
    const test = cluster([2, 3, 4]);
    test.register(0);
    test.register(1);
    test.createTopic('foo', [1, 2, 3], [2, 3, 4], [0, 2, 1]);
    const leaders = () => [0, 1, 2].map((partition) => test.partition('foo', partition).leader);
    expect(leaders()).toEqual([2, 2, 2]);
    test.unfence(1);
    expect(test.alterIsr('foo', 0, [1, 2, 3])).toBe('NONE');
    expect(test.apply(electPreferredLeaders(test.state, test.config))).toBe(false);
    expect(leaders()).toEqual([1, 2, 2]);
    test.unfence(0);
    expect(test.alterIsr('foo', 2, [0, 2, 1])).toBe('NONE');
    expect(test.apply(electPreferredLeaders(test.state, test.config))).toBe(false);
    expect(leaders()).toEqual([1, 2, 0]);
  });

  it('are elected for at most 1,000 partitions at a time', () => {
    const test = cluster([0, 1]);
    test.createTopic('foo', ...Array.from({ length: 1500 }, () => [0, 1]));
    test.fence(0);
    test.unfence(0);
    const led = () => [...test.state.topicsByName.get('foo')!.partitions.values()].filter(({ leader }) => leader === 0);
    const { id: topicId, partitions } = test.state.topicsByName.get('foo')!;
    const newIsr = [1, 0].map((brokerId) => ({ brokerId, brokerEpoch: -1 }));
    const alterations = Array.from(partitions.values(), ({ partition, leaderEpoch, partitionEpoch }) => ({
      partitionIndex: partition,
      leaderEpoch,
      partitionEpoch,
      leaderRecoveryState: 0,
      newIsr,
    }));
    const request = { brokerId: 1, brokerEpoch: 101, topics: [{ topicId, partitions: alterations }] };
    test.apply(alterPartitions(test.state, test.config, request, () => true));
    expect(test.apply(electPreferredLeaders(test.state, test.config))).toBe(true);
    expect(led()).toHaveLength(1000);
    expect(test.apply(electPreferredLeaders(test.state, test.config))).toBe(false);
    expect(led()).toHaveLength(1500);
  });
});

describe('a reassignment', () => {
  it('changes a partition only once per request, which keeps its leader in the ISR', () => {
    const test = cluster([1, 2, 3]);
    test.createTopic('foo', [1, 2, 3]);
    test.fence(3);
    const partitions = [[2], [1, 2]].map((replicas) => ({ partitionIndex: 0, replicas }));
    const request = { topics: [{ name: 'foo', partitions }], allowReplicationFactorChange: true };

    const [response] = test.apply(alterReassignments(test.state, test.config, request, () => true));
    expect(test.partition('foo')).toMatchObject({ replicas: [2], isr: [2], leader: 2 });
    expect(response!.partitions.map(({ error }) => error?.error)).toEqual([undefined, 'INVALID_REQUEST']);
  });

  it('of several partitions adds and removes replicas, rejects invalid assignments, and can be cancelled', () => {
    const test = cluster([0, 1, 2, 3, 4]);
    test.createTopic('foo', [1, 2, 3, 4], [0, 1, 2, 3], [4, 3, 1, 0], [2, 3, 4, 1]);
    test.createTopic('bar', [4, 3, 2]);
    test.fence(3);
    expect(test.reassign('foo', 0, [1, 2, 4])).toBeNull();
    expect(test.partition('foo', 0)).toMatchObject({ replicas: [1, 2, 4], isr: [1, 2, 4], leader: 1, leaderEpoch: 1 });
    expect(test.reassign('foo', 1, [1, 2, 3, 0])).toBeNull();
    expect(test.partition('foo', 1)).toMatchObject({
      replicas: [1, 2, 3, 0],
      isr: [0, 1, 2],
      leader: 0,
      leaderEpoch: 0,
    });
    expect(test.reassign('foo', 2, [5, 6, 7])).toBe('INVALID_REPLICA_ASSIGNMENT');
    expect(test.reassign('foo', 3, [])).toBe('INVALID_REPLICA_ASSIGNMENT');
    expect(test.reassign('bar', 0, [1, 2, 3, 4, 0])).toBeNull();
    expect(test.partition('bar')).toMatchObject({ replicas: [1, 2, 3, 4, 0], isr: [4, 2], addingReplicas: [0, 1] });
    expect(test.reassign('foo', 0, null)).toBe('NO_REASSIGNMENT_IN_PROGRESS');
    expect(test.reassign('bar', 0, null)).toBeNull();
    expect(test.partition('bar')).toMatchObject({
      replicas: [2, 3, 4],
      isr: [4, 2],
      leader: 4,
      leaderEpoch: 1,
      addingReplicas: [],
      partitionEpoch: 3,
    });
  });

  it('that was requested twice is fully reverted by cancelling it once', () => {
    const test = cluster([0, 1, 2]);
    test.createTopic('foo', [0, 1]);
    for (const target of [[2, 1], [2, 1], null]) expect(test.reassign('foo', 0, target)).toBeNull();
    expect(test.partition('foo').replicas.toSorted()).toEqual([0, 1]);
  });

  it('can replace an ongoing reassignment', () => {
    const test = cluster([0, 1, 2, 3, 4, 5]);
    test.createTopic('foo', [0, 1]);
    expect(test.reassign('foo', 0, [2, 3])).toBeNull();
    expect(test.alterIsr('foo', 0, [0, 1, 2])).toBe('NONE');
    expect(test.elect(PREFERRED, 'foo', 0)).toEqual([null]);
    expect(test.reassign('foo', 0, [4, 5])).toBeNull();
    expect(test.partition('foo')).toMatchObject({
      leader: 2,
      replicas: [4, 5, 0, 1, 2, 3],
      removingReplicas: [0, 1, 2, 3],
      addingReplicas: [4, 5],
    });
    expect(test.alterIsr('foo', 0, [0, 1, 2, 3, 4, 5])).toBe('NEW_LEADER_ELECTED');
    expect(test.partition('foo')).toMatchObject({
      leader: 4,
      replicas: [4, 5],
      removingReplicas: [],
      addingReplicas: [],
    });
  });

  it('whose target is the original set of replicas completes immediately', () => {
    const test = cluster([0, 1, 2, 3]);
    test.createTopic('foo', [0, 1]);
    expect(test.reassign('foo', 0, [2, 3])).toBeNull();
    expect(test.reassign('foo', 0, [0, 1])).toBeNull();
    expect(test.partition('foo')).toMatchObject({ replicas: [0, 1], removingReplicas: [], addingReplicas: [] });
  });
});

describe('a failed log directory', () => {
  it('has its replicas removed from the ISR', () => {
    const test = new TestCluster();
    test.register(1, { directories: [uuid('A', 1), uuid('B', 1)] });
    test.register(2, { directories: [uuid('A', 2), uuid('B', 2)] });
    test.unfence(1, 2);
    test.createTopic('foo', [1, 2], [1, 2]);
    const directories = [0, 1].map((partition) => test.partition('foo', partition).directories[0]);
    expect(directories).toEqual([uuid('A', 1), uuid('B', 1)]);
    test.heartbeat(1, { offlineLogDirs: [uuid('A', 1), uuid('A', 2)] });
    expect(test.state.brokers.get(1)?.directories).toEqual([uuid('B', 1)]);
    expect(test.state.brokers.get(2)?.directories).toEqual([uuid('A', 2), uuid('B', 2)]);
    expect(test.partition('foo', 0)).toMatchObject({ leader: 2, isr: [2] });
    expect(test.partition('foo', 1)).toMatchObject({ leader: 1, isr: [1, 2] });
  });
});

describe('a controlled shutdown', () => {
  it('is recorded in the metadata before the broker gives up leadership of its partitions', () => {
    const test = cluster([0, 1, 2]);
    test.createTopic('foo', [0, 1, 2]);
    const { records, response } = test.heartbeat(0, { wantShutDown: true });
    expect(records.map(({ type }) => type)).toEqual(['BrokerRegistrationChangeRecord', 'PartitionChangeRecord']);
    expect(response).toEqual({ isCaughtUp: true, isFenced: false, inControlledShutdown: true, shouldShutDown: false });
    expect(test.state.brokers.get(0)).toMatchObject({ inControlledShutdown: true, fenced: false });
    expect(test.partition('foo')).toMatchObject({ leader: 1, isr: [1, 2] });
  });
});
