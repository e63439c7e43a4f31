/**
 * Simulates planned operations under clients that behave like Kafka's with default settings. A client may see only
 * retriable errors, no record is stored twice, and no committed offset goes back, except on a deposed coordinator
 * (ADR 0067).
 */
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import * as api from '../../support/apis.ts';
import { BrokerCluster, imageOf } from '../broker-cluster.ts';
import { faultsOf, throwIfAny } from '../transactions/check-history.ts';
import { Recorder } from '../transactions/recorder.ts';
import { TransactionalProducer } from '../transactions/transactional-producer.ts';
import { PipelinedProducer } from './pipelined-producer.ts';
import { bootPrepared, incomplete, readAll, type Variant } from './run-cluster.ts';

const IDS = [1, 2, 3];
/** The timeouts are the defaults, so that a paused follower stays in the ISR. Rolls write producer snapshots. */
const VARIANT: Variant = {
  settings: { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1', 'log.roll.ms': '2000' },
};
const ORDERS = [0, 1].map((partition) => ({ topic: 'orders', partition }));
const COORDINATORS = ['__consumer_offsets', '__transaction_state'].map((topic) => ({ topic, partition: 0 }));
const GROUP = 'readers';
const OPERATION_COUNT = 4;
const MAX_IN_FLIGHT = 5;
const PAUSE_MS = 2000;
const PREFERRED_ELECTION = 0;
/** The last OffsetFetch version that takes a single group. */
const SINGLE_GROUP_VERSION = 7;
/** How long the clients retry, and how long an operation may take. This is Java's `delivery.timeout.ms`. */
const TIMEOUT_MS = 120_000;
const CLIENT_PROPERTIES = { 'default.api.timeout.ms': String(TIMEOUT_MS) };

export interface PlannedRun {
  readonly digest: number;
  /** The number of acknowledged batches and committed transactions. */
  readonly committed: number;
}

interface Workload {
  readonly world: BrokerCluster;
  readonly recorder: Recorder;
  isOver: boolean;
}

const OPERATIONS: readonly ((world: BrokerCluster) => Promise<void>)[] = [
  restartAll,
  restartInTurn,
  electInTurn,
  removeReplica,
];

/** Runs the simulation with the given seed. Throws a `Violation` if an invariant is broken. */
export async function runPlannedOperations(seed: number): Promise<PlannedRun> {
  const world = new BrokerCluster(seed);
  await bootPrepared(world, IDS, VARIANT);
  await untilWhole(world);

  const workload = { world, recorder: new Recorder(), isOver: false };
  const clients = Object.entries({
    'the first idempotent producer': produce(workload, ORDERS[0]!),
    'the second idempotent producer': produce(workload, ORDERS[1]!),
    'the older transactional producer': transact(workload, 1),
    'the newer transactional producer': transact(workload, 2),
    'the group': commitAndFetch(workload),
  }).map(([name, work]) => work.catch((cause) => world.fail(clientFailure(name, cause))));

  for (let count = 0; count < OPERATION_COUNT; count++) {
    await world.run(world.between([500, 1500]));
    await world.pick(OPERATIONS)!(world);
  }
  workload.isOver = true;
  await world.settled('all clients resume', Promise.all(clients), TIMEOUT_MS);

  // The last markers are written after the commit has been acknowledged.
  await world.run(PAUSE_MS + 1000);
  const { recorder } = workload;
  const finalReads = await readAll(world, recorder, 'read_committed', ORDERS);
  throwIfAny(faultsOf({ transactions: recorder.transactions, reads: [], finalReads, copiedPartitions: [] }));
  return { digest: world.digest, committed: recorder.transactions.length };
}

function clientFailure(name: string, cause: Error): Violation {
  if (cause instanceof Violation) return cause;
  const error = 'error' in cause ? cause.error : cause.name;
  return new Violation(`client error: ${name} got ${error}: ${cause.message}`, { cause });
}

// Operations

async function restartAll(world: BrokerCluster): Promise<void> {
  await maybePause(world);
  for (const node of world.nodes) world.restart(node);
  await untilWhole(world);
}

async function restartInTurn(world: BrokerCluster): Promise<void> {
  for (const node of world.nodes) {
    await maybePause(world);
    world.restart(node);
    await untilWhole(world);
  }
}

async function electInTurn(world: BrokerCluster): Promise<void> {
  for (const leader of IDS) {
    await reassign(world, [leader, ...IDS.filter((id) => id !== leader)]);
    await world.run(world.between([500, 1500]));
  }
}

function removeReplica(world: BrokerCluster): Promise<void> {
  const removed = world.pick(IDS);
  const kept = IDS.filter((id) => id !== removed);
  return reassign(world, kept);
}

/** Assigns all partitions to the replicas, and elects the first as their leader. */
async function reassign(world: BrokerCluster, replicas: readonly number[]): Promise<void> {
  world.tell(`all partitions move to ${replicas}`);
  const client = world.newClient(CLIENT_PROPERTIES);
  const places = [...COORDINATORS, ...ORDERS];

  if (replicas.length < IDS.length) await maybePause(world);
  for (const { topic: name, partition: partitionIndex } of places) {
    const body = { topics: [{ name, partitions: [{ partitionIndex, replicas }] }], timeoutMs: TIMEOUT_MS };
    const altering = client.retrying(async () => {
      throwIfFailed(await (await client.any()).send(api.alterPartitionReassignments, body));
    });
    await world.settled('the reassignment starts', altering, TIMEOUT_MS);
  }
  await untilWhole(world);

  await maybePause(world);
  const election = { electionType: PREFERRED_ELECTION, topicPartitions: null, timeoutMs: TIMEOUT_MS };
  const electing = client.retrying(async () => {
    throwIfFailed(await (await client.any()).send(api.electLeaders, election));
  });
  await world.settled('the preferred leaders are elected', electing, TIMEOUT_MS);
  await untilWhole(world);
}

/** Often cuts a node off for two seconds, at or just before an operation. Its connections survive, as in a long pause. */
async function maybePause(world: BrokerCluster): Promise<void> {
  if (!world.chance(0.7)) return;
  const { name } = world.pick(world.machines)!;
  world.tell(`${name} pauses`);
  world.network.isolate(name);
  world.time.after(PAUSE_MS, () => world.network.heal());
  // A delay lets uncommitted batches pile up. Without one, followers have yet to learn of the latest commits.
  if (world.chance(0.5)) await world.run(world.between([0, 500]));
}

function untilWhole(world: BrokerCluster): Promise<void> {
  const isWhole = (): boolean =>
    world.nodes.length === IDS.length && world.allKnow(IDS) && incomplete(world).length === 0;
  return world.until('all partitions have their leaders and replicas', isWhole, TIMEOUT_MS);
}

// Clients

/** Writes with up to five batches in flight. */
async function produce(workload: Workload, place: TopicPartition): Promise<void> {
  const { world, recorder } = workload;
  const client = world.newClient(CLIENT_PROPERTIES);
  const { producerId } = await client.retrying(async () => {
    const response = await (await client.any()).send(api.initProducerId, { transactionalId: null });
    throwIfFailed(response, 'InitProducerId');
    return response;
  });

  const producer = new PipelinedProducer(world, client, place, producerId);
  let count = 0;
  const sendInTurn = async (): Promise<void> => {
    while (!workload.isOver) {
      const name = `producer ${producerId}#${count++}`;
      const values = Array.from({ length: world.count(1, 3) }, (_, at) => `${name}.${at}`);
      const messages = values.map((value) => ({ value }));
      const batch = recorder.begin(name);
      await batch.commit(async () => {
        await batch.write(partitionName(place), messages, () => producer.send(values));
        return 'committed';
      });
      await world.sleep(world.between([0, 800]));
    }
  };
  await Promise.all(Array.from({ length: MAX_IN_FLIGHT }, sendInTurn));
}

/** Commits one transaction after another, each with a record and an offset. */
async function transact(workload: Workload, transactionVersion: 1 | 2): Promise<void> {
  const { world, recorder } = workload;
  const transactionalId = `writer ${transactionVersion}`;
  const producer = new TransactionalProducer(world.newClient(CLIENT_PROPERTIES), {
    transactionalId,
    transactionVersion,
    transactionTimeoutMs: TIMEOUT_MS,
    retryTimeoutMs: TIMEOUT_MS,
  });
  await producer.init();

  for (let count = 0; !workload.isOver; count++) {
    const value = `${transactionalId}#${count}`;
    const place = world.pick(ORDERS)!;
    const transaction = recorder.begin(value);
    if (transactionVersion === 1) await producer.addPartition(place);
    // The batch lingers, so the coordinator may move before the leader verifies the transaction.
    await world.sleep(world.between([0, 1000]));
    await transaction.write(partitionName(place), [{ value }], () => producer.send(place, [value]));
    await producer.sendOffsets(transactionalId, [{ ...place, offset: count }]);
    const outcome = await transaction.commit(() => producer.commit());
    if (outcome !== 'committed') throw new Violation(`client error: the outcome of ${value} is ${outcome}`);
  }
}

/** Commits increasing offsets, and reads each one back several times. */
async function commitAndFetch(workload: Workload): Promise<void> {
  const { world } = workload;
  const client = world.newClient(CLIENT_PROPERTIES);
  const place = ORDERS[0]!;

  for (let offset = 0; !workload.isOver; offset++) {
    await commitOffsets(client, GROUP, [{ ...place, offset }]);
    const committedEpoch = Math.max(...coordinatorClaims(world).map(({ leaderEpoch }) => leaderEpoch));

    for (let left = world.count(1, 4); left > 0; left--) {
      await world.sleep(world.between([0, 400]));
      const { found, claim } = await fetchOffset(world, client, place);
      // A coordinator that was replaced while it was paused serves its old state until it learns of that. So does
      // Apache Kafka's (`compat-tests/faults/README.md`).
      const isDeposed = claim !== undefined && claim.leaderEpoch < committedEpoch;
      if (found === offset || isDeposed) continue;
      throw new Violation(`stale offset: ${offset} was committed, but ${found} was fetched`);
    }
  }
}

/** Fetches the group's offset. `claim` is what the responding node believed when the request was sent. */
function fetchOffset(world: BrokerCluster, client: Cluster, { topic: name, partition }: TopicPartition) {
  return client.retrying(async () => {
    const { nodeId } = await client.findCoordinator(GROUP);
    const coordinator = await client.broker(nodeId);
    const claim = coordinatorClaims(world).find(({ leader }) => leader === nodeId);

    const body = { groupId: GROUP, topics: [{ name, partitionIndexes: [partition] }] };
    const response = await coordinator.send(api.offsetFetch, body, { maxVersion: SINGLE_GROUP_VERSION });
    throwIfFailed(response, 'OffsetFetch');
    const fetched = response.topics[0]!.partitions[0]!;
    throwIfFailed(fetched, 'OffsetFetch');
    return { found: fetched.committedOffset, claim };
  });
}

/** The state of the offsets partition on each node that believes it is the leader. */
function coordinatorClaims(world: BrokerCluster) {
  return [...world.nodes, ...world.stopping].flatMap((node) => {
    const state = imageOf(node).topicsByName.get('__consumer_offsets')?.partitions.get(0);
    return state?.leader === node.id ? [state] : [];
  });
}
