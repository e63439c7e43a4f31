/**
 * Simulates a share group: a producer and several workers use a cluster while machines, disks and network links fail.
 * All faults are then cleared, except that one worker freezes, and the group must still finish processing every record.
 */
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { type RecordHeader, records } from '../../../protocol/records/batch.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { Fetcher } from '../../../src/client/consume/fetch.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import type { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import * as api from '../../support/apis.ts';
import { INITIALIZE_STATE, READ_SUMMARY } from '../../support/share-member.ts';
import { BrokerCluster, durabilityOf } from '../broker-cluster.ts';
import type { Loss } from '../cluster/loss-watch.ts';
import { SETTINGS as CLUSTER_SETTINGS, incomplete, PREPARING_SEED } from '../cluster/run-cluster.ts';
import { MIN_ISR, TroubledCluster } from '../cluster/troubled-cluster.ts';
import { CLIENT_PROPERTIES } from '../transactions/transaction-clients.ts';
import { Timeout } from '../world.ts';
import { excusesOf } from './excuses.ts';
import { type DeadLetter, ShareHistory } from './history.ts';
import { LOCK_MS, PARTITIONS, TOPIC, Worker } from './worker.ts';

const IDS = [1, 2, 3];
const DEAD_LETTERS = 'dlq.jobs';
const SETTINGS = {
  ...CLUSTER_SETTINGS,
  'share.coordinator.state.topic.num.partitions': '2',
  'share.coordinator.snapshot.update.records.per.snapshot': '20',
  'group.share.min.record.lock.duration.ms': String(LOCK_MS),
};
const OF_ALL_GROUPS = {
  'share.auto.offset.reset': 'earliest',
  'share.record.lock.duration.ms': String(LOCK_MS),
  'share.partition.max.record.locks': '100',
  'errors.deadletterqueue.topic.name': DEAD_LETTERS,
  'errors.deadletterqueue.copy.record.enable': 'true',
};
const GROUPS = [
  { groupId: 'patient', limit: 10, configs: {} },
  { groupId: 'strict', limit: 2, configs: {} },
  {
    groupId: 'delayed',
    limit: 4,
    configs: { 'share.release.backoff.mode': 'exponential', 'share.release.backoff.ms': '50' },
  },
];
const TROUBLE_MS = 3000;
/**
 * The time that the cluster is given to recover. A single write to the dead-letter topic can wait 30 s for an
 * unresponsive broker.
 */
const CALM_MS = 60_000;

export interface ShareGroupRun {
  readonly digest: number;
  readonly records: number;
  readonly deliveries: number;
  readonly deadLetters: number;
  readonly excusedLosses: readonly Loss[];
}

let prepared: { readonly topicId: string; readonly disks: ReadonlyMap<number, MemoryFileSystem> } | undefined;

/** Runs the share group simulation with the given seed. Throws a `Violation` if an invariant is broken. */
export async function runShareGroup(seed: number, troubleMs = TROUBLE_MS): Promise<ShareGroupRun> {
  prepared ??= await prepare();
  const { topicId, disks } = prepared;
  const world = new TroubledCluster(seed, [1, 2500]);
  await world.boot(IDS, undefined, { ...SETTINGS, ...durabilityOf(seed) }, disks);
  const { groupId, limit } = world.pick(GROUPS)!;
  const history = new ShareHistory();
  let isCalm = false;
  let isOver = false;
  const options = { world, history, groupId, topicId, isCalm: () => isCalm };
  const producer = new Producer(world.newClient(CLIENT_PROPERTIES), { acks: -1 });
  let batches = 0;
  const produce = async (partition: number): Promise<void> => {
    const batch = batches++;
    const messages = Array.from({ length: world.count(1, 12) }, (_, i) => ({ partition, value: `${batch}.${i}` }));
    const outcomes = await producer.send(TOPIC, messages).catch(() => []);
    for (const [i, outcome] of outcomes.entries()) {
      if (outcome.error === null) history.produced.set(`${partition}:${outcome.offset}`, messages[i]!.value);
    }
  };
  const writing = (async () => {
    for (; !isCalm; await world.sleep(world.between([0, 150]))) await produce(world.pick(PARTITIONS)!);
  })();
  for (const i of [0, 1, 2, 3]) {
    new Worker(`worker${i}`, options).work(i % 2, () => isOver).catch((failure) => world.fail(failure));
  }
  world.repeat([100, 1500], () => {
    if (!isCalm) world.trouble();
  });
  await world.run(troubleMs);
  isCalm = true;
  world.calm();
  await world.until('the cluster is whole', () => world.allKnow(IDS) && incomplete(world).length === 0, CALM_MS);
  await world.settled('the producer ends', writing, CALM_MS);
  // This worker starts fetching first, so that it acquires some of the last records.
  const freezing = new Worker('frozen', options).freeze(0).catch((): string[] => []);
  await world.run(10);
  await world.settled(
    'the last records are written',
    Promise.all([freezing, produce(0).then(() => produce(0))]),
    CALM_MS,
  );

  const client = world.newClient(CLIENT_PROPERTIES);
  let unfinished: string | undefined;
  const finishing = async (): Promise<void> => {
    for (; ; await world.sleep(300)) {
      unfinished = await firstUnfinished(world, client, groupId, topicId).catch((failure) => `${failure}`);
      if (unfinished === undefined) return;
    }
  };
  await world.settled('the group finishes all records', finishing(), CALM_MS).catch(async (failure) => {
    if (!(failure instanceof Timeout)) throw failure;
    const isFrozen = (await freezing).includes(unfinished!);
    throw new Violation(isFrozen ? `the lock on ${unfinished} does not expire` : `${failure.message}: ${unfinished}`);
  });
  isOver = true;
  const deadLetters = await world.finish(client.retrying(() => readDeadLetters(client)));
  const lostLetters = world.losses.excused
    .flatMap(({ partition, batches: lost }) => (partition === `${DEAD_LETTERS}-0` ? lost : []))
    .flatMap((batch) => Array.from(records(batch), deadLetterOf));
  history.check([...deadLetters, ...lostLetters], limit, excusesOf(world));
  const deliveries = [...history.holds.values()].flat().length;
  return {
    digest: world.digest,
    records: history.produced.size,
    deliveries,
    deadLetters: deadLetters.length,
    excusedLosses: world.losses.excused,
  };
}

/**
 * The first unfinished record according to the stored share state, as `partition:offset`. Undefined if no partition has
 * lag.
 */
async function firstUnfinished(
  world: TroubledCluster,
  client: Cluster,
  groupId: string,
  topicId: string,
): Promise<string | undefined> {
  for (const partition of PARTITIONS) {
    const link = await coordinatorOf(client, groupId, topicId, partition);
    const { results } = await link.send(READ_SUMMARY, { groupId, topics: [{ topicId, partitions: [{ partition }] }] });
    const { errorCode, startOffset, deliveryCompleteCount } = results[0]!.partitions[0]!;
    const ends = world.nodes.map(({ broker }) => broker.replicas.find(TOPIC, partition)!.log.logEndOffset);
    throwIfFailed({ errorCode }, 'ReadShareGroupStateSummary');
    const finished = startOffset + deliveryCompleteCount;
    // The group may have finished processing records that were later lost from the partition.
    const isFinished = (end: number): boolean =>
      end === finished || (end < finished && world.losses.took(`${TOPIC}-${partition}`, end));
    if (!ends.every(isFinished)) return `${partition}:${startOffset}`;
  }
  return undefined;
}

async function coordinatorOf(client: Cluster, groupId: string, topicId: string, partition: number) {
  const request = { keyType: 2, coordinatorKeys: [`${groupId}:${topicId}:${partition}`] };
  const found = (await (await client.any()).send(api.findCoordinator, request)).coordinators[0]!;
  throwIfFailed(found, 'FindCoordinator');
  return client.at({ host: found.host, port: found.port });
}

async function readDeadLetters(client: Cluster): Promise<DeadLetter[]> {
  const letters: DeadLetter[] = [];
  for (let offset = 0; ;) {
    const [found] = await new Fetcher(client).fetch({ partitions: [{ topic: DEAD_LETTERS, partition: 0, offset }] });
    if (found === undefined) throw new Violation('the dead letters cannot be read');
    if (found.error !== null) throw found.error;
    letters.push(...found.messages.map(deadLetterOf));
    offset = found.nextOffset;
    if (offset >= found.endOffset) return letters;
  }
}

function deadLetterOf({
  headers,
  value,
}: {
  readonly headers: readonly RecordHeader[];
  readonly value: unknown;
}): DeadLetter {
  const header = (name: string): string => `${headers.find(({ key }) => key === `__dlq.errors.${name}`)?.value}`;
  const record = `${header('partition')}:${header('offset')}`;
  return { record, value: `${value}`, deliveryCount: Number(header('delivery.count')) };
}

/** Prepares the disks for a cluster in which the topics, the group configs and the empty group states already exist. */
async function prepare(): Promise<NonNullable<typeof prepared>> {
  const world = new BrokerCluster(PREPARING_SEED);
  await world.boot(IDS, undefined, SETTINGS);
  const client = world.newClient();
  const set = (type: number, name: string, configs: Readonly<Record<string, string | undefined>>) => {
    const { SET } = AlterConfigOp;
    const changes = Object.entries(configs).map(([key, value]) => ({
      name: key,
      value: `${value}`,
      configOperation: SET,
    }));
    return world.finish(alterConfigs(client, { type, name }, changes));
  };
  await set(ConfigResourceType.BROKER, '', { 'min.insync.replicas': String(MIN_ISR) });
  const [node] = world.nodes;
  const { topicId } = await world.finish(world.createTopic(node!, TOPIC, 3, {}, PARTITIONS.length));
  await world.finish(world.createTopic(node!, DEAD_LETTERS, 3, { 'errors.deadletterqueue.group.enable': 'true' }, 1));
  for (const { groupId, limit, configs } of GROUPS) {
    await set(ConfigResourceType.GROUP, groupId, {
      ...OF_ALL_GROUPS,
      ...configs,
      'share.delivery.count.limit': `${limit}`,
    });
    for (const partition of PARTITIONS) {
      const topics = [{ topicId, partitions: [{ partition, stateEpoch: 1, startOffset: -1 }] }];
      const initialize = async (): Promise<void> => {
        const link = await coordinatorOf(client, groupId, topicId, partition);
        throwIfFailed((await link.send(INITIALIZE_STATE, { groupId, topics })).results[0]!.partitions[0]!, groupId);
      };
      await world.finish(client.retrying(initialize));
    }
  }
  // Ignore shutdown errors, because the last brokers to stop can no longer reach a controller.
  await world.finish(Promise.all(world.nodes.map(({ broker }) => broker.stop().catch(() => {}))));
  return { topicId, disks: new Map(world.nodes.map(({ id, machine }) => [id, machine.disk])) };
}
