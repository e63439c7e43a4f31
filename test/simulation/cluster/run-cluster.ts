/**
 * Simulates a cluster that serves all kinds of clients while machines, disks and network links fail. All faults are
 * then cleared, and the cluster must fully recover without having violated any guarantee.
 */
import { inspect, isDeepStrictEqual } from 'node:util';
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { MetadataImage } from '../../../src/broker/metadata/image/image.ts';
import { type Isolation, listOffsets } from '../../../src/client/consume/offsets.ts';
import { PartitionReader } from '../../../src/client/consume/partition-reader.ts';
import type { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { type Logger, silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { BrokerCluster, imageOf, type Node, UNFLUSHED } from '../broker-cluster.ts';
import { changesOf, deduplicatedWrites, faultsOf, throwIfAny, within } from '../transactions/check-history.ts';
import type { LostRecord, Outcome, Read } from '../transactions/history.ts';
import { Recorder } from '../transactions/recorder.ts';
import { CLIENT_PROPERTIES, LATEST_MS, TransactionClients } from '../transactions/transaction-clients.ts';
import { Timeout } from '../world.ts';
import { Administrator } from './administrator.ts';
import { type Loss, type LossWatch, UNCLEAN_TOPIC } from './loss-watch.ts';
import { OrdinaryClients } from './ordinary-clients.ts';
import { checkDisks, checkFollowers } from './replica-watch.ts';
import { TroubledCluster } from './troubled-cluster.ts';

const REPLICAS = 3;
/** Low enough that one log gets both appends that go to the journal, and appends that flush their segment. */
const LARGE_APPEND_BYTES = 100;
/** The timeouts are shorter than the defaults, so that even a short simulation includes many elections. */
export const SETTINGS = {
  'broker.heartbeat.interval.ms': '300',
  'broker.session.timeout.ms': '1500',
  'controller.quorum.election.timeout.ms': '300',
  'controller.quorum.election.backoff.max.ms': '200',
  'controller.quorum.fetch.timeout.ms': '600',
  'controller.quorum.request.timeout.ms': '600',
  'replica.lag.time.max.ms': '1000',
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.min.session.timeout.ms': '6000',
  'group.consumer.session.timeout.ms': '6000',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '2',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '500',
  'log.roll.ms': '1000',
  'samsa.log.journal.max.append.bytes': String(LARGE_APPEND_BYTES),
  // Disable compaction. Each broker compacts its logs independently, so the replicas would otherwise not be
  // byte-identical.
  'log.cleaner.enable': 'false',
};
const ORDERS = 'orders';
const COPIES = 'copies';
const PARTITIONS = [0, 1];
const orders = PARTITIONS.map((partition) => ({ topic: ORDERS, partition }));
const copies = PARTITIONS.map((partition) => ({ topic: COPIES, partition }));
const TROUBLE_MS = 4000;
/** The next fault then falls before, during or after the handover. */
const STALL_HEAD_START_MS = [500, 2000] as const;
const STAGGERED_HEAD_START_MS = [2000, 7000] as const;
/** How long the cluster may take to recover after the faults stop. */
const CALM_MS = 30_000;

export interface ClusterRun {
  readonly digest: number;
  readonly outcomes: Readonly<Record<Outcome, number>>;
  /** The total number of leader epochs across all partitions. */
  readonly elections: number;
  /** How many times a broker was fenced at its own request, because its disk had stalled. */
  readonly stallHandovers: number;
  readonly excusedLosses: readonly Loss[];
  /**
   * Writes that were dropped as duplicates because an unavoidable data loss caused the coordinator to reuse a producer
   * epoch.
   */
  readonly deduplicated: readonly LostRecord[];
}

/** What distinguishes the clusters of different seeds. */
interface Layout {
  readonly size: number;
  /** The nodes with the lowest IDs are the voters. */
  readonly voterCount: number;
  /** The probability that the cluster has a topic that allows unclean elections. */
  readonly uncleanChance: number;
}

const THREE_VOTERS: Layout = { size: 3, voterCount: 3, uncleanChance: 0.1 };
const FIVE_VOTERS: Layout = { size: 5, voterCount: 5, uncleanChance: 0.1 };
/** Only here does the controller keep working while all replicas of a partition are stalled. */
const ONE_VOTER: Layout = { size: 4, voterCount: 1, uncleanChance: 0.7 };
const LAYOUTS = [THREE_VOTERS, THREE_VOTERS, THREE_VOTERS, ONE_VOTER, FIVE_VOTERS];

/** Hooks for running the same simulation on a different kind of cluster. */
export interface Variant {
  readonly settings: Readonly<Record<string, string>>;
  /** By default, the seed chooses a layout. */
  readonly layout?: Layout;
  /** Runs once, before the disks are cached as the starting point for all simulation runs. */
  prepare?(world: BrokerCluster): Promise<void>;
  /** Makes the remote store fail temporarily. */
  trouble?(world: BrokerCluster): void;
  /** Called when a node starts serving. */
  watch?(world: BrokerCluster, node: Node): void;
  /** Returns the records of a replica. By default, they are read from the replica's disk. */
  bytesOf?(world: BrokerCluster, node: Node, partition: string): Buffer | undefined;
  /**
   * Waits for background work to finish. Throws a `Violation` if it never does.
   * @param mayHang the names of the partitions in which an excused loss may have left a transaction open
   */
  settle?(world: BrokerCluster, mayHang: readonly string[]): Promise<void>;
}

const PLAIN: Variant = { settings: SETTINGS };

/** Only here can a power failure lose committed records, which `LossWatch` then has to excuse. */
export const WITHOUT_FLUSHES: Variant = { settings: { ...SETTINGS, ...UNFLUSHED } };

const BLACKOUTS: Variant = {
  settings: SETTINGS,
  // Cut the power to all machines at once, because replication would otherwise mask a missing flush.
  trouble(world) {
    if (world.chance(0.2)) for (const machine of world.machines) world.crash(machine, true);
  },
};

/** Runs the simulation with frequent power failures of the whole cluster. */
export function runDurableCluster(seed: number, troubleMs = TROUBLE_MS): Promise<ClusterRun> {
  return runCluster(seed, troubleMs, BLACKOUTS);
}

/** Runs the simulation with brokers that acknowledge records without flushing them. */
export function runUnflushedCluster(seed: number, troubleMs = TROUBLE_MS): Promise<ClusterRun> {
  return runCluster(seed, troubleMs, WITHOUT_FLUSHES);
}

/** Runs only the layout in which all replicas of a topic that allows unclean elections can hand over. */
export function runUncleanCluster(seed: number): Promise<ClusterRun> {
  return runCluster(seed, TROUBLE_MS, { ...PLAIN, layout: { ...ONE_VOTER, uncleanChance: 1 } });
}

interface BrokerFields {
  readonly brokerId?: number;
}

class WatchedCluster extends TroubledCluster {
  variant = PLAIN;
  stallHandovers = 0;
  /** A full disk is the only fault here that may take a log directory offline. */
  protected override readonly logger: Logger = {
    ...silentLogger,
    info: ({ brokerId }: BrokerFields, message) => {
      if (message === 'rejoining the cluster after a stalled disk') this.losses.handedOver.delete(brokerId!);
    },
    warn: ({ brokerId }: BrokerFields, message) => {
      if (!message.startsWith('other brokers have taken over because of the stalled disk')) return;
      this.stallHandovers++;
      this.losses.handedOver.add(brokerId!);
    },
    error: (fields, message) => {
      const reason = inspect(fields, { depth: null });
      // A broker survives an assertion that fails in a request or a listener, and only logs it.
      if (reason.includes('ERR_ASSERTION')) this.fail(new Violation(`an assertion failed: ${reason}`));
      if (!message.startsWith('a log directory failed')) return;
      if (!reason.includes('ENOSPC')) this.fail(new Violation(`a log directory went offline: ${reason}`));
    },
    child: () => this.logger,
  };

  protected override nodeServes(node: Node): void {
    super.nodeServes(node);
    this.variant.watch?.(this, node);
  }
}

/**
 * The seed used to prepare the cached disks. No simulation run uses it, because a run with the same seed could generate
 * the same broker incarnation IDs.
 */
export const PREPARING_SEED = 2 ** 30;
/** Cached disk images of clusters whose topics have already been created, keyed by nodes, voters and settings. */
const prepared = new Map<string, ReadonlyMap<number, MemoryFileSystem>>();

function idsOf(size: number): number[] {
  return Array.from({ length: size }, (_, i) => i + 1);
}

async function prepare(
  size: number,
  voters: readonly number[],
  variant: Variant,
): Promise<ReadonlyMap<number, MemoryFileSystem>> {
  const key = JSON.stringify([size, voters, variant.settings]);
  const found = prepared.get(key);
  if (found !== undefined) return found;
  const world = new BrokerCluster(PREPARING_SEED + size);
  await world.boot(idsOf(size), voters, variant.settings);
  const client = world.newClient();
  for (const name of [ORDERS, COPIES]) {
    // Even without durability, appends must queue up behind flushes, so that some are still queued when the leader
    // changes.
    const configs: Record<string, string> = name === ORDERS ? { 'flush.messages': '3' } : {};
    await world.finish(world.createTopic(world.nodes[0]!, name, REPLICAS, configs, PARTITIONS.length));
  }
  await world.finish(client.retrying(() => client.coordinator('copiers')));
  await world.finish(client.retrying(() => client.coordinator('writer', 'transaction')));
  await variant.prepare?.(world);
  // Ignore shutdown errors, because the last brokers to stop can no longer reach a controller.
  await world.finish(Promise.all(world.nodes.map(({ broker }) => broker.stop().catch(() => {}))));
  const disks = new Map(world.nodes.map(({ id, machine }) => [id, machine.disk]));
  prepared.set(key, disks);
  return disks;
}

/** Boots a cluster whose topics already exist. */
export async function bootPrepared(
  world: BrokerCluster,
  ids: readonly number[],
  variant = PLAIN,
  voters = ids,
): Promise<void> {
  await world.boot(ids, voters, variant.settings, await prepare(ids.length, voters, variant));
}

/**
 * Creates a topic that allows unclean elections, with one partition per broker, and returns clients for it. They have
 * their own recorder, because only `LossWatch` judges this topic.
 */
async function addUncleanTopic(world: BrokerCluster): Promise<OrdinaryClients> {
  const { nodes } = world;
  // A replica that flushes every append falls behind as soon as its disk stalls.
  const configs = { 'unclean.leader.election.enable': 'true', 'flush.messages': '1' };
  await world.finish(world.createTopic(nodes[0]!, UNCLEAN_TOPIC, REPLICAS, configs, nodes.length));
  const isKnown = (): boolean => nodes.every((node) => imageOf(node).topicsByName.has(UNCLEAN_TOPIC));
  await world.until(`all brokers know ${UNCLEAN_TOPIC}`, isKnown, CALM_MS);

  const partitions = nodes.map((_, partition) => ({ topic: UNCLEAN_TOPIC, partition }));
  return new OrdinaryClients({ world, recorder: new Recorder(), topic: UNCLEAN_TOPIC, partitions });
}

/**
 * Runs the cluster simulation with the given seed. Throws a `Violation` if an invariant is broken.
 * @param troubleMs the length of the period during which faults are injected
 */
export async function runCluster(seed: number, troubleMs = TROUBLE_MS, variant = PLAIN): Promise<ClusterRun> {
  const world = new WatchedCluster(seed, [1, 3000]);
  const { size, voterCount, uncleanChance } = variant.layout ?? world.pick(LAYOUTS)!;
  const ids = idsOf(size);
  world.variant = variant;
  await bootPrepared(world, ids, variant, idsOf(voterCount));
  const unclean = world.chance(uncleanChance) ? await addUncleanTopic(world) : undefined;

  const recorder = new Recorder();
  const transactional = new TransactionClients({ world, recorder, written: orders, copyTopic: COPIES });
  const ordinary = new OrdinaryClients({
    world,
    recorder,
    topic: ORDERS,
    partitions: orders,
    onAcknowledged(partition, offset, value, acks) {
      if (acks === -1) world.losses.checkAcknowledged(partitionName(partition), offset);
      else world.durability.checkAcknowledged(partition, offset, value);
    },
  });
  const admin = new Administrator(world, {
    client: world.newClient(CLIENT_PROPERTIES),
    brokerIds: ids,
    partitions: [...orders, ...copies],
    replicas: REPLICAS,
  });
  let isCalm = false;
  let isOver = false;
  const writing = Promise.all([
    transactional.write('writer', () => isCalm),
    ordinary.write('idempotent', -1, () => isCalm),
    ordinary.write('plain', 1, () => isCalm),
    unclean?.write('clicker', -1, () => isCalm),
    admin.work(() => isCalm),
  ]);
  /**
   * Readers restart when their offset is out of range. Each such error must be explained by a data loss that
   * `LossWatch` has excused as unavoidable.
   */
  const outOfRange: KafkaError[] = [];
  const restarting = (read: () => Promise<void>): Promise<void> =>
    read().catch((failure) => {
      if (!(failure instanceof KafkaError && failure.error === 'OFFSET_OUT_OF_RANGE')) throw failure;
      outOfRange.push(failure);
      return restarting(read);
    });
  const reading = Promise.all([
    restarting(() => transactional.read('reader', () => isOver)),
    transactional.copy('copier', () => isOver),
    restarting(() => ordinary.read('uncommitted reader', () => isOver)),
    ordinary.consume('group', () => isOver),
  ]).catch((failure) => world.fail(failure));
  // A stall leads to a handover only while its broker and a quorum are running, so give some a head start.
  await world.run(world.between([0, 300]));
  if (voterCount < size && world.chance(0.7)) {
    world.staggerStalls(world.machines.slice(voterCount));
    await world.run(world.between(STAGGERED_HEAD_START_MS));
  } else if (world.chance(0.5)) {
    world.stallDisks();
    await world.run(world.between(STALL_HEAD_START_MS));
  }
  let addsFaults = true;
  world.repeat([100, 1500], () => {
    if (!addsFaults) return;
    world.trouble();
    variant.trouble?.(world);
    if (world.chance(0.3)) world.stallDisks();
    else if (world.chance(0.05)) world.staggerStalls();
  });
  await world.run(troubleMs);
  addsFaults = false;
  // The clients keep working until the stalls are over, because a handover begins only after the session timeout.
  await world.until('all disks respond', () => !world.hasStalledDisk, CALM_MS);
  isCalm = true;
  world.calm();
  world.store.heal();
  const isWhole = (): boolean => world.allKnow(ids) && incomplete(world).length === 0;
  await world.until('all partitions have their leaders and replicas', isWhole, CALM_MS).catch((failure) => {
    if (!(failure instanceof Timeout)) throw failure;
    checkFollowers(world.nodes);
    throw new Violation(`${failure.message}: ${incomplete(world).join('; ')}`);
  });
  await world.settled('all writers end', writing, CALM_MS);
  await world.run(LATEST_MS);
  const { losses } = world;
  const { transactions } = recorder;
  // Run this check before waiting for transactions to finish. Transactions hang after a data loss, and the resulting
  // timeout would hide the real cause.
  const written = await readAll(world, recorder, 'read_uncommitted', orders);
  const ofOrders = within(orders.map(partitionName), { transactions, reads: [], finalReads: [], copiedPartitions: [] });
  const deduplicatedIn = (reads: readonly Read[]): LostRecord[] =>
    losses.tookFrom('__transaction_state') ? deduplicatedWrites(reads, transactions) : [];
  throwIfAny(changesOf([], written, ofOrders.transactions, [...losses.lostRecords, ...deduplicatedIn(written)]));

  const { intact, copied } = unaffectedBy(losses);
  if (intact.length > 0) {
    const last = transactional.writeLast('writer', CALM_MS);
    await world.settled('the transactional id can be used again', last, CALM_MS);
  }
  await transactional.checkStable(
    orders.filter((each) => intact.includes(each)),
    CALM_MS,
  );
  const ends = await world.finish(listOffsets(world.newClient(), copied, LATEST_TIMESTAMP));
  await world.until('everything is copied', () => transactional.hasCopied(ends), CALM_MS);
  const consumable = await readAll(world, recorder, 'read_uncommitted', orders);
  const isConsumed = (): boolean =>
    consumable.every(({ partition, messages }) =>
      messages.every(({ offset }) => ordinary.consumed.has(`${partition}:${offset}`) || losses.took(partition, offset)),
    );
  await world.until('the group has read everything', isConsumed, CALM_MS);
  isOver = true;
  await world.settled('readers and copiers end', reading, CALM_MS);
  await variant.settle?.(world, [...orders, ...copies].filter((each) => !intact.includes(each)).map(partitionName));
  const uncommitted = await readAll(world, recorder, 'read_uncommitted', [...orders, ...copies]);
  const finalReads = await readAll(world, recorder, 'read_committed', intact);

  const history = { transactions, reads: transactional.reads, finalReads, copiedPartitions: copied.map(partitionName) };
  const deduplicated = deduplicatedIn(uncommitted);
  throwIfAny([
    ...changesOf(ordinary.reads, uncommitted, transactions, [...losses.lostRecords, ...deduplicated]),
    ...faultsOf(within(intact.map(partitionName), history)),
    ...outOfRange.flatMap(({ message }) => {
      const [, partition, offset] = /^(\S+) has no offset (\d+)/.exec(message) ?? [];
      return losses.took(partition!, Number(offset) - 1) ? [] : [`lost offset: ${message}`];
    }),
  ]);
  await world
    .until('all replicas have the same end', () => differentEnds(world).length === 0, CALM_MS)
    .catch((failure) => {
      throw new Violation(`${failure.message}: ${differentEnds(world).join(', ')}`);
    });
  checkDisks(world.nodes, variant.bytesOf?.bind(variant, world));
  checkImages(world.nodes);
  for (const [name, exists] of admin.topics) {
    if (exists === undefined || imageOf(world.nodes[0]!).topicsByName.has(name) === exists) continue;
    throw new Violation(exists ? `${name} was created, and is gone` : `${name} was deleted, and is there`);
  }
  const outcomes = { committed: 0, aborted: 0, unknown: 0 };
  for (const { outcome } of transactions) outcomes[outcome]++;
  return {
    digest: world.digest,
    outcomes,
    elections: world.replicas.elections,
    stallHandovers: world.stallHandovers,
    excusedLosses: losses.excused,
    deduplicated,
  };
}

/**
 * Returns the partitions in which the transactional guarantees must still hold despite the losses. If a marker or a
 * coordinator record is lost, the transaction stays open or takes on the outcome of the next transaction. A client that
 * copies between topics skips or repeats messages if its input, output or offsets were lost.
 */
function unaffectedBy(losses: LossWatch): { intact: TopicPartition[]; copied: TopicPartition[] } {
  const isIntact = (each: TopicPartition): boolean =>
    !losses.took(partitionName(each)) && !losses.tookFrom('__transaction_state');
  return {
    intact: [...orders, ...copies].filter(isIntact),
    copied: orders.filter(
      (each, i) => isIntact(each) && isIntact(copies[i]!) && !losses.tookFrom('__consumer_offsets'),
    ),
  };
}

/** Partitions that the nodes see as leaderless, under-replicated or still being reassigned. */
export function incomplete(world: BrokerCluster): string[] {
  const found: string[] = [];
  for (const node of world.nodes) {
    for (const { name, partitions } of imageOf(node).topicsByName.values()) {
      for (const { partition, leader, replicas, isr, elr, addingReplicas, removingReplicas } of partitions.values()) {
        const isMoving = addingReplicas.length + removingReplicas.length > 0;
        if (leader >= 0 && isr.length === replicas.length && !isMoving) continue;
        found.push(
          `${name}-${partition} on ${node.id}: leader ${leader} of ${replicas}, in sync ${isr}, eligible ${elr}`,
        );
      }
    }
  }
  return found;
}

/** Checks that nodes at the same metadata offset have identical metadata. */
function checkImages([first, ...others]: readonly Node[]): void {
  // Exclude the controller ID from the comparison, because it is not part of the committed metadata.
  const { controllerId: _, configs: _method, ...image } = imageOf(first!);
  for (const other of others) {
    for (const [field, value] of Object.entries(image)) {
      if (isDeepStrictEqual(imageOf(other)[field as keyof MetadataImage], value)) continue;
      throw new Violation(`nodes ${first!.id} and ${other.id} differ in their metadata's ${field}`);
    }
  }
}

/**
 * Lists mismatches between the nodes' metadata offsets, and between the replicas' log end offsets and high watermarks.
 */
export function differentEnds(world: BrokerCluster): string[] {
  const ends = new Map([['metadata', world.nodes.map((node) => imageOf(node).offset)]]);
  for (const { broker } of world.nodes) {
    for (const { name, log } of broker.replicas.all()) {
      ends.set(name, [...(ends.get(name) ?? []), log.highWatermark, log.logEndOffset]);
    }
  }
  return [...ends].flatMap(([name, offsets]) => (new Set(offsets).size > 1 ? [`${name}: ${offsets}`] : []));
}

/** Reads each of the given partitions from beginning to end. */
export async function readAll(
  world: BrokerCluster,
  recorder: Recorder,
  isolation: Isolation,
  partitions: readonly TopicPartition[],
): Promise<Read[]> {
  const client = world.newClient();
  const reads: Read[] = [];
  const reader = new PartitionReader(client, { isolation });
  const left = await world.finish(listOffsets(client, partitions, LATEST_TIMESTAMP));
  reader.assign(partitions.map((each) => ({ ...each, offset: 0 })));
  const read = async (): Promise<void> => {
    while (left.size > 0) {
      for (const batch of await reader.poll()) {
        reads.push(recorder.read(`the last reader (${isolation})`, batch));
        if (batch.nextOffset >= left.get(partitionName(batch))!) left.delete(partitionName(batch));
      }
    }
  };
  await world.settled('all partitions can be read to their ends', read(), CALM_MS);
  return reads;
}

/**
 * A history is too short for a background flush at the default interval.
 * @public Only the manifest names it.
 */
export function runFlushingCluster(seed: number): Promise<ClusterRun> {
  const { settings } = seed % 2 === 0 ? PLAIN : WITHOUT_FLUSHES;
  return runCluster(seed, TROUBLE_MS, { settings: { ...settings, 'log.flush.offset.checkpoint.interval.ms': '300' } });
}
