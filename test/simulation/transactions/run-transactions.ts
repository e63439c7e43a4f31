/**
 * Simulates transactional producers (including zombies), consume-transform-produce clients and readers while the
 * brokers are killed, lose power and lose connections. The brokers flush before they respond.
 */
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { listOffsets } from '../../../src/client/consume/offsets.ts';
import { PartitionReader } from '../../../src/client/consume/partition-reader.ts';
import { BrokerCluster, type Node } from '../broker-cluster.ts';
import { watchHighWatermarks } from '../cluster/durability-watch.ts';
import { brokerConfig, OneBroker } from '../one-broker.ts';
import { faultsOf, throwIfAny } from './check-history.ts';
import type { Outcome, Read } from './history.ts';
import { Recorder } from './recorder.ts';
import { type BrokerWorld, LATEST_MS, TransactionClients } from './transaction-clients.ts';

const SETTINGS = {
  'log.flush.interval.messages': '1',
  'transaction.state.log.num.partitions': '2',
  'offsets.topic.num.partitions': '1',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '500',
  // Roll segments often, so that transactions span several segments and the log cleaner compacts old segments of the
  // internal topics.
  'log.roll.ms': '700',
  'log.cleaner.backoff.ms': '500',
  'log.cleaner.min.cleanable.ratio': '0.01',
};
/** The two broker configurations to test. In the second, idle producers expire quickly. */
const CONFIGS = [
  brokerConfig(SETTINGS),
  brokerConfig({
    ...SETTINGS,
    'producer.id.expiration.ms': '500',
    'producer.id.expiration.check.interval.ms': '200',
    'transactional.id.expiration.ms': '500',
    'transaction.remove.expired.transaction.cleanup.interval.ms': '200',
  }),
] as const;
/** Partitions are not replicated in this simulation. */
const UNREPLICATED = {
  'transaction.state.log.num.partitions': '3',
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'offsets.topic.replication.factor': '1',
};
const PARTITIONS = [0, 1, 2];
const TOPICS = ['orders', 'copies'];
const written = PARTITIONS.map((partition) => ({ topic: 'orders', partition }));
const copies = PARTITIONS.map((partition) => ({ topic: 'copies', partition }));
const WRITERS = ['writer-1', 'writer-2'];
const TROUBLE_MS = 2500;
const PAUSE_MS = [1500, 5000] as const;
/** How long the broker keeps being paused. The first pause always fits. */
const PAUSES_MS = 10_000;
/** The time allowed for all outstanding work to complete after fault injection stops. */
const CALM_MS = 30_000;

export interface TransactionsRun {
  readonly digest: number;
  readonly outcomes: Readonly<Record<Outcome, number>>;
}

/** Runs the simulation on a single broker. Throws a `Violation` if a guarantee is broken. */
export async function runTransactions(seed: number): Promise<TransactionsRun> {
  const world = new OneBroker(seed, [1, 1000]);
  await world.boot(world.pick(CONFIGS)!);
  await world.createTopics(TOPICS.map((name) => ({ name, numPartitions: PARTITIONS.length })));
  return runClients(world, () => (world.chance(0.2) ? world.restart() : world.trouble()));
}

/**
 * Runs the simulation on a single broker that crashes several times, mostly by losing power. Crashes can also happen
 * during recovery.
 */
export async function runPowerCuts(seed: number): Promise<TransactionsRun> {
  const world = new OneBroker(seed, [1, 100]);
  await world.boot(CONFIGS[0]);
  await world.createTopics(TOPICS.map((name) => ({ name, numPartitions: PARTITIONS.length })));
  return runClients(world, () => world.crash(world.machine, world.chance(0.8)), [20, 800]);
}

/** Runs the simulation on a single broker whose process is paused, also for longer than transactions and requests last. */
export async function runPauses(seed: number): Promise<TransactionsRun> {
  const world = new OneBroker(seed, [1, 100]);
  await world.boot(CONFIGS[0]);
  await world.createTopics(TOPICS.map((name) => ({ name, numPartitions: PARTITIONS.length })));
  const { machine, network, time } = world;
  const calmAtMs = time.monotonic() + PAUSES_MS;
  let isPaused = false;
  const pause = (): void => {
    const pauseMs = world.between(PAUSE_MS);
    if (isPaused || time.monotonic() + pauseMs >= calmAtMs) return;
    isPaused = true;
    world.tell(`${machine.name} is paused`);
    network.isolate(machine.name);
    const resume = machine.pause();
    time.after(pauseMs, () => {
      isPaused = false;
      world.tell(`${machine.name} continues`);
      resume();
      network.heal();
    });
  };
  return runClients(world, pause, [300, 1500], PAUSES_MS);
}

class WatchedCluster extends BrokerCluster {
  protected override nodeServes(node: Node): void {
    watchHighWatermarks(node, (violation) => this.fail(violation));
  }
}

/** Runs the simulation on three brokers, which send each other transaction markers and verification requests. */
export async function runTransactionsOnThree(seed: number): Promise<TransactionsRun> {
  const world = new WatchedCluster(seed, [1, 3000]);
  await world.boot([1, 2, 3], [1], { ...SETTINGS, ...UNREPLICATED });
  for (const name of TOPICS) await world.finish(world.createTopic(world.nodes[0]!, name, 1));
  return runClients(world, () => world.trouble());
}

async function runClients(
  world: BrokerWorld,
  trouble: () => void,
  everyMs: readonly [number, number] = [300, 3000],
  troubleMs = TROUBLE_MS,
): Promise<TransactionsRun> {
  const recorder = new Recorder();
  const clients = new TransactionClients({ world, recorder, written, copyTopic: 'copies' });

  let isCalm = false;
  let isOver = false;
  const writing = Promise.all(WRITERS.map((id) => clients.write(id, () => isCalm)));
  const reading = clients.read('reader', () => isOver).catch((failure) => world.fail(failure));
  const copying = clients.copy('copier', () => isOver);
  world.repeat(everyMs, () => {
    if (!isCalm) trouble();
  });
  await world.run(troubleMs);
  isCalm = true;
  world.calm();
  await world.settled('all writers end their transactions', writing, CALM_MS);
  await world.run(LATEST_MS);
  const last = Promise.all(WRITERS.map((id) => clients.writeLast(id, CALM_MS)));
  await world.settled('all transactional ids can be used again', last, CALM_MS);
  await clients.checkStable(written, CALM_MS);

  const client = world.newClient();
  const ends = await world.finish(listOffsets(client, written, LATEST_TIMESTAMP));
  await world.until('everything is copied', () => clients.hasCopied(ends), CALM_MS);
  isOver = true;
  await world.settled('readers and copiers end', Promise.all([reading, copying]), CALM_MS);

  const finalReads = await readToEnd(world, recorder, [...written, ...copies], client);
  const { transactions } = recorder;
  const copiedPartitions = written.map(partitionName);
  throwIfAny(faultsOf({ transactions, reads: clients.reads, finalReads, copiedPartitions }));
  return { digest: world.digest, outcomes: outcomesOf(recorder) };
}

/** Reads the committed records of these partitions, in which all transactions have completed. */
export async function readToEnd(
  world: BrokerWorld,
  recorder: Recorder,
  partitions: readonly TopicPartition[],
  client = world.newClient(),
): Promise<Read[]> {
  const finalReads: Read[] = [];
  const reader = new PartitionReader(client, { isolation: 'read_committed' });
  const left = await world.finish(listOffsets(client, partitions, LATEST_TIMESTAMP));
  reader.assign(partitions.map((each) => ({ ...each, offset: 0 })));
  const readAll = async (): Promise<void> => {
    while (left.size > 0) {
      for (const batch of await reader.poll()) {
        finalReads.push(recorder.read('the last reader', batch));
        if (batch.nextOffset >= left.get(partitionName(batch))!) left.delete(partitionName(batch));
      }
    }
  };
  await world.settled('all partitions can be read to their ends', readAll(), CALM_MS);
  return finalReads;
}

export function outcomesOf({ transactions }: Recorder): TransactionsRun['outcomes'] {
  const outcomes = { committed: 0, aborted: 0, unknown: 0 };
  for (const { outcome } of transactions) outcomes[outcome]++;
  return outcomes;
}
