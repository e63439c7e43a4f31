/**
 * Tests the controller together with brokers that run on other nodes. The expected values come from Kafka's controller.
 */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { registerBroker } from '../../../src/broker/metadata/control/broker-control.ts';
import { brokerHeartbeat } from '../../../src/broker/metadata/control/broker-heartbeat.ts';
import { supportedFeatures } from '../../../src/broker/metadata/features.ts';
import type { MetadataNode } from '../../../src/broker/metadata/metadata-node.ts';
import { requestsTo } from '../../support/controller.ts';
import { config, TestNode } from './test-node.ts';

const SECOND = 2;
const THIRD = 3;
const DIRECTORY = 'AAAAAAAAAAAAAAAAAAAAyQ';
const UNCLEAN = 1;
const PREFERRED = 0;

/** The connection on which a broker sends heartbeats. */
class Connection {
  readonly session = {};
  readonly #callbacks = new Set<() => void>();

  onDisconnect(callback: () => void): () => void {
    this.#callbacks.add(callback);
    return () => void this.#callbacks.delete(callback);
  }

  close(): void {
    for (const callback of this.#callbacks) callback();
  }
}

let test: TestNode;
let node: MetadataNode;
let connection: Connection;
/**
 * Stubs the check for whether another broker's process has exited, which the real code detects by finding the broker's
 * port closed.
 */
let hasEnded: () => Promise<boolean>;
beforeEach(async () => {
  test = new TestNode();
  connection = new Connection();
  hasEnded = () => Promise.resolve(false);
  node = await test.startBroker({ hasEnded: () => hasEnded() });
  await requestsTo(node.controller).createTopics({
    topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    validateOnly: false,
  });
});
afterEach(async () => {
  await node.close();
  test.remove();
});

/** Advances the clock and waits until the controller's periodic tasks have completed. */
async function pass(ms: number): Promise<void> {
  await test.clock.advance(ms);
  await requestsTo(node.controller).createTopics({ topics: [], validateOnly: true });
}

const partition = () => node.image().topicsByName.get('orders')!.partitions.get(0)!;

async function register(
  incarnationId = 'AAAAAAAAAAAAAAAAAAAAyA',
  more: Partial<Parameters<typeof node.controller.registerBroker>[0]> = {},
) {
  const { brokerEpoch } = await node.controller.registerBroker({
    brokerId: SECOND,
    clusterId: node.clusterId,
    incarnationId,
    endpoints: [],
    rack: null,
    directories: [DIRECTORY],
    features: supportedFeatures,
    previousBrokerEpoch: -1,
    ...more,
  });
  return brokerEpoch;
}

const registerThird = () =>
  register('AAAAAAAAAAAAAAAAAAAAyQ', { brokerId: THIRD, directories: ['AAAAAAAAAAAAAAAAAAAAyg'] });

function request(
  brokerEpoch: number,
  more: Partial<Parameters<typeof node.controller.brokerHeartbeat>[0]> = {},
): Parameters<typeof node.controller.brokerHeartbeat>[0] {
  return {
    brokerId: SECOND,
    brokerEpoch,
    currentMetadataOffset: 1_000_000,
    wantFence: false,
    wantShutDown: false,
    offlineLogDirs: [],
    cordonedDirectories: null,
    ...more,
  };
}

function heartbeat(...args: Parameters<typeof request>) {
  return node.controller.brokerHeartbeat(request(...args), connection);
}

async function reassign(replicas: readonly number[] | null, allowReplicationFactorChange = true) {
  const [response] = await requestsTo(node.controller).alterReassignments({
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, replicas }] }],
    allowReplicationFactorChange,
  });
  return response?.partitions[0]?.error?.error ?? null;
}

async function alterIsr(
  newIsr: readonly number[],
  change: Partial<Record<'leaderEpoch' | 'partitionEpoch', number>> = {},
) {
  const { leaderEpoch, partitionEpoch, leader } = partition();
  const [topic] = await requestsTo(node.controller).alterPartitions({
    brokerId: leader,
    brokerEpoch: node.image().brokers.get(leader)!.epoch,
    topics: [
      {
        topicId: node.image().topicsByName.get('orders')!.id,
        partitions: [
          {
            partitionIndex: 0,
            leaderEpoch,
            partitionEpoch,
            leaderRecoveryState: 0,
            newIsr: newIsr.map((brokerId) => ({ brokerId, brokerEpoch: -1 })),
            ...change,
          },
        ],
      },
    ],
  });
  return topic?.partitions[0]?.error;
}

async function elect(electionType: number) {
  const [topic] = await requestsTo(node.controller).electLeaders({
    electionType,
    topics: [{ topic: 'orders', partitions: [0] }],
  });
  return topic?.partitions[0]?.error?.error ?? null;
}

describe('a reassignment', () => {
  it('of several partitions spreads them across the log directories of a broker', async () => {
    const directories = [DIRECTORY, 'AAAAAAAAAAAAAAAAAAAAyg'];
    await heartbeat(await register(undefined, { directories }));
    const assignments = Array.from({ length: 6 }, (_, partitionIndex) => ({ partitionIndex, brokerIds: [1] }));
    await requestsTo(node.controller).createTopics({
      topics: [{ name: 'many', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }],
      validateOnly: false,
    });
    const partitions = assignments.map(({ partitionIndex }) => ({ partitionIndex, replicas: [SECOND] }));
    await requestsTo(node.controller).alterReassignments({
      topics: [{ name: 'many', partitions }],
      allowReplicationFactorChange: true,
    });
    const places = [...node.image().topicsByName.get('many')!.partitions.values()].map(
      ({ directories: each, replicas }) => each[replicas.indexOf(SECOND)],
    );
    expect(directories.map((id) => places.filter((place) => place === id).length)).toEqual([3, 3]);
  });

  it('adds the new replica first, and completes when the leader reports it in sync', async () => {
    expect(await reassign([1, SECOND])).toBe('INVALID_REPLICA_ASSIGNMENT');
    await heartbeat(await register());
    const { leaderEpoch } = partition();
    expect(await reassign([SECOND])).toBeNull();
    expect(partition()).toMatchObject({
      replicas: [SECOND, 1],
      addingReplicas: [SECOND],
      removingReplicas: [1],
      isr: [1],
      leader: 1,
      leaderEpoch,
    });
    expect(await alterIsr([1, SECOND])).toBe('NEW_LEADER_ELECTED');
    expect(partition()).toMatchObject({
      replicas: [SECOND],
      addingReplicas: [],
      removingReplicas: [],
      isr: [SECOND],
      leader: SECOND,
      leaderEpoch: leaderEpoch + 1,
    });
  });

  it('that is cancelled leaves the partition unchanged', async () => {
    await heartbeat(await register());
    const before = partition();
    expect(await reassign(null)).toBe('NO_REASSIGNMENT_IN_PROGRESS');
    await reassign([SECOND]);
    expect(await reassign(null)).toBeNull();
    const { replicas, isr, leader, directories } = before;
    expect(partition()).toMatchObject({ replicas, isr, leader, directories, addingReplicas: [], removingReplicas: [] });
  });

  it('that only changes the order of the replicas completes immediately', async () => {
    await heartbeat(await register());
    await reassign([1, SECOND]);
    expect(await alterIsr([1, SECOND])).toBe('NONE');
    expect(await reassign([SECOND, 1])).toBeNull();
    expect(partition()).toMatchObject({ replicas: [SECOND, 1], addingReplicas: [], leader: 1 });
  });

  it('is rejected if it would change the replication factor and the request does not allow that', async () => {
    await heartbeat(await register());
    expect(await reassign([1, SECOND], false)).toBe('INVALID_REPLICATION_FACTOR');
    expect(await reassign([SECOND], false)).toBeNull();
  });
});

describe('the leader of a partition', () => {
  beforeEach(async () => {
    await heartbeat(await register());
    await reassign([SECOND, 1]);
    await alterIsr([1, SECOND]);
  });

  it('changes to the first replica in a preferred election', async () => {
    expect(partition()).toMatchObject({ leader: 1, replicas: [SECOND, 1] });
    expect(await elect(PREFERRED)).toBeNull();
    expect(partition().leader).toBe(SECOND);
    expect(await elect(PREFERRED)).toBe('ELECTION_NOT_NEEDED');
    expect(await elect(UNCLEAN)).toBe('ELECTION_NOT_NEEDED');
  });

  it('does not change while the preferred replica is fenced', async () => {
    await pass(config.brokerSessionTimeoutMs * 2);
    expect(node.image().brokers.get(SECOND)?.fenced).toBe(true);
    expect(await elect(PREFERRED)).toBe('PREFERRED_LEADER_NOT_AVAILABLE');
  });

  it.each<[string, Parameters<typeof alterIsr>]>([
    ['NOT_CONTROLLER', [[1], { leaderEpoch: 99 }]],
    ['NOT_CONTROLLER', [[1], { partitionEpoch: 99 }]],
    ['FENCED_LEADER_EPOCH', [[1], { leaderEpoch: -1 }]],
    ['INVALID_UPDATE_VERSION', [[1], { partitionEpoch: 0 }]],
    ['INVALID_REQUEST', [[SECOND]]],
    ['INVALID_REQUEST', [[1, 3]]],
    ['INVALID_REQUEST', [[1, 1]]],
  ])('receives %s for the invalid ISR change %j', async (error, args) => {
    expect(await alterIsr(...args)).toBe(error);
    expect(partition().isr).toEqual([1, SECOND]);
  });
});

describe('automatic leader rebalancing', () => {
  /** Restarts the node with `changes`, and makes broker 2 the partition's in-sync preferred leader. */
  async function restartedWith(changes: Partial<typeof config>) {
    await test.stopBroker();
    node = await test.startBroker({ config: { ...config, ...changes } });
    await heartbeat(await register());
    await reassign([SECOND, 1]);
    await alterIsr([1, SECOND]);
    expect(partition()).toMatchObject({ leader: 1, replicas: [SECOND, 1] });
  }

  it('re-elects preferred leaders', async () => {
    await restartedWith({ leaderImbalanceCheckIntervalMs: 1000 });
    await pass(1000);
    expect(partition().leader).toBe(SECOND);
  });

  it('is disabled if auto.leader.rebalance.enable is false', async () => {
    await restartedWith({ leaderImbalanceCheckIntervalMs: null });
    await pass(1000);
    expect(partition().leader).toBe(1);
  });
});

describe('a partition without a leader', () => {
  it('gets a leader in the periodic election once its topic allows unclean elections', async () => {
    await test.stopBroker();
    node = await test.startBroker({ config: { ...config, uncleanLeaderElectionIntervalMs: 1000 } });
    await heartbeat(await register());
    await reassign([SECOND, 1]);
    await alterIsr([1, SECOND]);
    await elect(PREFERRED);
    await alterIsr([SECOND]);
    await pass(config.brokerSessionTimeoutMs * 2);
    expect(partition()).toMatchObject({ leader: -1, elr: [SECOND] });
    const configs = [{ name: 'unclean.leader.election.enable', configOperation: AlterConfigOp.SET, value: 'true' }];
    const topic = { resourceType: ConfigResourceType.TOPIC, resourceName: 'orders', configs };
    await requestsTo(node.controller).incrementalAlterConfigs([topic], false);
    expect(partition().leader).toBe(-1);
    expect(node.controller.uncleanElections).toBe(0);
    await pass(1000);
    expect(partition()).toMatchObject({ leader: 1, isr: [1], elr: [], leaderRecoveryState: 1 });
    expect(node.controller.uncleanElections).toBe(1);
  });
});

describe('a topic below its target replication factor', () => {
  it('gains a replica in the same metadata batch that unfences a newly added broker', async () => {
    await test.stopBroker();
    const growingTopics = [{ name: 'orders', replicationFactor: 3, minInsyncReplicas: null }];
    node = await test.startBroker({ config: { ...config, growingTopics } });
    const brokerEpoch = await register();
    expect(partition()).toMatchObject({ replicas: [1], addingReplicas: [] });
    const { offset } = node.image();
    await heartbeat(brokerEpoch);
    expect(partition()).toMatchObject({ leader: 1, isr: [1], addingReplicas: [SECOND] });
    expect(node.image().offset).toBe(offset + 2);
  });
});

describe('a broker that stops sending heartbeats', () => {
  it('is fenced when its session expires, and can then register again with a new incarnation ID', async () => {
    const brokerEpoch = await register();
    await heartbeat(brokerEpoch);
    await expect(register('AAAAAAAAAAAAAAAAAAAA0A')).rejects.toMatchObject({ error: 'DUPLICATE_BROKER_REGISTRATION' });
    for (let i = 0; i < 3; i++) {
      await pass(config.brokerSessionTimeoutMs / 2);
      await heartbeat(brokerEpoch);
    }
    expect(node.image().brokers.get(SECOND)?.fenced).toBe(false);
    await pass(config.brokerSessionTimeoutMs * 2);
    expect(node.image().brokers.get(SECOND)?.fenced).toBe(true);
    expect(node.image().brokers.get(1)?.fenced).toBe(false);
    expect(await register('AAAAAAAAAAAAAAAAAAAA0A')).toBeGreaterThan(brokerEpoch);
  });

  it('is still fenced if the active controller is re-elected before the session expires', async () => {
    await heartbeat(await register());
    node.controller.revert();
    await node.controller.activate([]);
    await pass(config.brokerSessionTimeoutMs * 2);
    expect(node.image().brokers.get(SECOND)?.fenced).toBe(true);
  });

  it('delays the controlled shutdown of another broker only until its session expires', async () => {
    const brokerEpoch = await register();
    await heartbeat(brokerEpoch, { currentMetadataOffset: node.image().offset });
    expect(partition().leader).toBe(1);
    let isDone = false;
    const stopping = test.life.shutDown().then(() => (isDone = true));
    await pass(config.brokerSessionTimeoutMs / 2);
    expect([isDone, node.image().brokers.get(1)?.fenced]).toEqual([false, false]);
    for (let passedMs = 0; passedMs < config.brokerSessionTimeoutMs * 2 && !isDone; passedMs += 500) await pass(500);
    expect([isDone, node.image().brokers.get(1)?.fenced]).toEqual([true, true]);
    await stopping;
  });
});

describe('a broker whose connection closes', () => {
  const isFenced = () => node.image().brokers.get(SECOND)?.fenced;
  const RESTARTED = 'AAAAAAAAAAAAAAAAAAAA0A';
  const elsewhere = { directories: ['AAAAAAAAAAAAAAAAAAAAyw'] };

  it('is fenced if its port also refuses connections, and may then register again', async () => {
    const brokerEpoch = await register();
    await heartbeat(brokerEpoch);
    hasEnded = () => Promise.resolve(true);
    connection.close();
    await pass(0);
    expect(isFenced()).toBe(true);
    expect(await register(RESTARTED, elsewhere)).toBeGreaterThan(brokerEpoch);
  });

  it('keeps its session if its port still accepts connections, unless another process registers with the same log directories', async () => {
    const brokerEpoch = await register();
    await heartbeat(brokerEpoch);
    connection.close();
    await pass(config.brokerSessionTimeoutMs / 2);
    expect(isFenced()).toBe(false);
    await expect(register(RESTARTED, elsewhere)).rejects.toMatchObject({ error: 'DUPLICATE_BROKER_REGISTRATION' });
    expect(await register(RESTARTED)).toBeGreaterThan(brokerEpoch);
  });

  it('is not fenced if it reconnects while the controller is checking its port', async () => {
    const brokerEpoch = await register();
    await heartbeat(brokerEpoch);
    let response = (_hasEnded: boolean): void => {};
    hasEnded = () =>
      new Promise((resolve) => {
        response = resolve;
      });
    connection.close();
    connection = new Connection();
    await heartbeat(brokerEpoch);
    response(true);
    await pass(0);
    expect(isFenced()).toBe(false);
    connection.close();
    response(true);
    await pass(0);
    expect(isFenced()).toBe(true);
  });

  it('is detected as down after a controller failover', async () => {
    await heartbeat(await register());
    node.controller.revert();
    hasEnded = () => Promise.resolve(true);
    await node.controller.activate([]);
    expect(isFenced()).toBe(false);
    await pass(100);
    expect(isFenced()).toBe(true);
    expect(node.image().brokers.get(1)?.fenced).toBe(false);
  });
});

describe('brokers whose sessions expire together', () => {
  it("are not elected to take over each other's partitions", async () => {
    await heartbeat(await register());
    await heartbeat(await registerThird(), { brokerId: THIRD });
    await reassign([SECOND, THIRD]);
    await alterIsr([1, SECOND, THIRD]);
    expect(partition()).toMatchObject({ leader: SECOND, isr: [SECOND, THIRD], replicas: [SECOND, THIRD] });
    await pass(config.brokerSessionTimeoutMs * 2);
    expect(partition().leader).toBe(-1);
  });
});

describe('a broker registration', () => {
  it('for another cluster is rejected before any other check, and changes nothing', async () => {
    await heartbeat(await register());
    const other = { clusterId: 'another-cluster' };
    await expect(register('AAAAAAAAAAAAAAAAAAAA0A', other)).rejects.toMatchObject({ error: 'INCONSISTENT_CLUSTER_ID' });
    await node.close();
    node = await test.start();
    const { directories } = node.image().brokers.get(1)!;
    const asOwn = register('AAAAAAAAAAAAAAAAAAAA0A', { brokerId: 1, directories, ...other });
    await expect(asOwn).rejects.toMatchObject({ error: 'INCONSISTENT_CLUSTER_ID' });
    expect(node.image().brokers.get(1)?.fenced).toBe(false);
  });

  it('can be replaced by a new incarnation of the broker until the first heartbeat arrives', async () => {
    const first = await register();
    const second = await register('AAAAAAAAAAAAAAAAAAAA0A');
    expect(second).toBeGreaterThan(first);
    await heartbeat(second);
    await expect(register()).rejects.toMatchObject({
      error: 'DUPLICATE_BROKER_REGISTRATION',
      message: expect.stringContaining('Node ID 2 is in use'),
    });
  });

  it('is accepted only if it lists metadata.version and supports every finalized feature level, including level 0', async () => {
    const [metadataVersion, ...rest] = supportedFeatures;
    const unknown = { name: 'nope.version', minSupportedVersion: 1, maxSupportedVersion: 2 };
    await expect(register(undefined, { features: [...rest, unknown] })).rejects.toMatchObject({
      error: 'UNSUPPORTED_VERSION',
      message: expect.stringContaining('nope.version at level 0'),
    });
    await expect(register(undefined, { features: rest })).rejects.toMatchObject({ error: 'INVALID_REGISTRATION' });
    await expect(register(undefined, { features: [metadataVersion!] })).rejects.toMatchObject({
      error: 'UNSUPPORTED_VERSION',
    });
  });

  it('that is sent again keeps the broker fenced until the broker has applied the new registration record', async () => {
    const brokerEpoch = await register();
    expect(await register()).toBe(brokerEpoch);
    const early = { currentMetadataOffset: brokerEpoch };
    expect(await heartbeat(brokerEpoch, early)).toMatchObject({ isCaughtUp: false, isFenced: true });
    const late = { currentMetadataOffset: node.image().offset };
    expect(await heartbeat(brokerEpoch, late)).toMatchObject({ isCaughtUp: true, isFenced: false });
  });

  it('after an unclean shutdown first removes the broker from the ISR', async () => {
    await heartbeat(await register());
    await reassign([1, SECOND]);
    await alterIsr([1, SECOND]);
    const request = {
      brokerId: SECOND,
      clusterId: node.clusterId,
      incarnationId: 'AAAAAAAAAAAAAAAAAAAA0A',
      endpoints: [],
      rack: null,
      directories: [DIRECTORY],
      features: supportedFeatures,
      previousBrokerEpoch: -1,
    };
    const { records } = registerBroker(node.image(), config, request, { brokerEpoch: 99, hasSession: false });
    expect(records.map(({ type }) => type)).toEqual(['PartitionChangeRecord', 'RegisterBrokerRecord']);
  });
});

describe('a heartbeat', () => {
  it('allows the broker to complete a controlled shutdown once all other brokers know the new leaders', async () => {
    const second = await register();
    await heartbeat(second);
    const third = await registerThird();
    await heartbeat(third, { brokerId: THIRD, currentMetadataOffset: node.image().offset });
    await reassign([SECOND, 1]);
    await alterIsr([1, SECOND]);
    await elect(PREFERRED);
    expect(partition().leader).toBe(SECOND);
    expect(await heartbeat(second, { wantShutDown: true })).toMatchObject({ isFenced: false, shouldShutDown: false });
    expect(partition().leader).toBe(1);
    expect(await heartbeat(second, { wantShutDown: true })).toMatchObject({ isFenced: false, shouldShutDown: false });
    await heartbeat(third, { brokerId: THIRD, currentMetadataOffset: node.image().offset });
    expect(await heartbeat(second, { wantShutDown: true })).toMatchObject({ isFenced: true, shouldShutDown: true });
  });

  it('from a fenced broker that asks to shut down is approved immediately, and only one record is written', async () => {
    const brokerEpoch = await register();
    const { offset } = node.image();
    expect(await heartbeat(brokerEpoch, { wantShutDown: true })).toMatchObject({ shouldShutDown: true });
    expect(node.image().offset).toBe(offset + 1);
  });

  it('that fences a broker writes the fencing record before any other change', async () => {
    const brokerEpoch = await register();
    await heartbeat(brokerEpoch);
    const { records } = brokerHeartbeat(
      node.image(),
      config,
      request(brokerEpoch, { wantFence: true, cordonedDirectories: [DIRECTORY] }),
      { registrationOffset: brokerEpoch, shutdownOffset: undefined, lowestActiveOffset: 0 },
    );
    expect(records.map(({ value }) => ('fenced' in value ? value.fenced : undefined))).toEqual([1, 0]);
  });
});

describe('an idle controller', () => {
  it('writes periodic NoOpRecords only if metadata.max.idle.interval.ms is set', async () => {
    const idle = node.image().offset;
    await pass(60_000);
    expect(node.image().offset).toBe(idle);
    await test.stopBroker();
    node = await test.startBroker({ config: { ...config, metadataMaxIdleIntervalMs: 500 } });
    const before = node.image().offset;
    await pass(4000);
    expect(node.image().offset).toBeGreaterThanOrEqual(before + 2);
  });
});
