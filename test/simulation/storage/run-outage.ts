/**
 * Stops all three replicas of a partition one after another, damages their logs, and starts them in any order. The
 * election must not destroy an acknowledged record that any disk still has. The controller is on a fourth node.
 */
import { dirname } from 'node:path/posix';
import { batches } from '../../../protocol/records/batch.ts';
import { electLeaders } from '../../../src/admin/partitions.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { Fetcher } from '../../../src/client/consume/fetch.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import type { SimulatedMachine } from '../../../src/common/platform/simulation/simulated-machine.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import * as api from '../../support/apis.ts';
import { BrokerCluster, imageOf, SOON_MS } from '../broker-cluster.ts';
import { differentEnds, incomplete, SETTINGS } from '../cluster/run-cluster.ts';
import { type FaultCounts, loggerOf } from './crash-points.ts';
import { batchEnds, damageFile, offline, segmentFiles } from './damage.ts';
import { LOG_DIRS, sendBatch } from './workload.ts';

const IDS = [1, 2, 3, 4];
const REPLICAS = [2, 3, 4];
const CLIENT = { 'request.timeout.ms': '2000' };
const PLACE = { topic: 'orders', partition: 0 };
/** The records are stamped ahead of the clock, so the short retention applies only to saved copies. */
const CONFIGS = { 'min.insync.replicas': '2', 'internal.segment.bytes': '300', 'retention.ms': '1' };
const TIMESTAMP = 1_700_000_600_000;
/** Long enough for the periodic check of holes and salvage files. */
const FILE_CHECK_MS = 11_000;
/** The positions of a byte of the base offset and of the leader epoch in a batch. The checksum covers neither. */
const HEADER_BYTES = { offset: 6, epoch: 15 };

type Stop = 'shutdown' | 'kill' | 'power cut';

class Outage extends BrokerCluster {
  protected override readonly logger = loggerOf(this);
  /** The acknowledged values by offset. */
  readonly values: string[] = [];
  #client!: Cluster;

  async begin(isDurable: boolean, hasElr: boolean): Promise<void> {
    const durable = { 'samsa.durable': String(isDurable) };
    await this.boot(IDS, [1], { ...SETTINGS, 'log.dirs': LOG_DIRS.join(), 'samsa.diagnostics': 'off', ...durable });
    this.#client = this.newClient(CLIENT);
    const link = await this.finish(this.#client.broker(1));
    const featureUpdates = [{ feature: 'eligible.leader.replicas.version', maxVersionLevel: 0, upgradeType: 2 }];
    if (!hasElr) throwIfFailed(await this.finish(link.send(api.updateFeatures, { featureUpdates })));
    const topic = {
      name: PLACE.topic,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds: REPLICAS }],
      configs: Object.entries(CONFIGS).map(([name, value]) => ({ name, value })),
    };
    throwIfFailed((await this.finish(link.send(api.createTopics, { topics: [topic] }))).topics[0]!);
  }

  get registration() {
    return imageOf(this.nodes[0]!).topicsByName.get(PLACE.topic)!.partitions.get(0)!;
  }

  machine(id: number): SimulatedMachine {
    return this.machines[id - 1]!;
  }

  shuffled(): number[] {
    const ranks = new Map(REPLICAS.map((id) => [id, this.random.float()]));
    return REPLICAS.toSorted((a, b) => ranks.get(a)! - ranks.get(b)!);
  }

  async produce(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const baseSequence = this.values.length;
      const value = `<value ${baseSequence}>`;
      const batch = { producerId: 1_000_000, baseSequence, records: [{ key: 'key', value, timestamp: TIMESTAMP }] };
      this.values[await this.finish(sendBatch(this.#client, PLACE, batch))] = value;
    }
  }

  async stop(id: number, how: Stop): Promise<void> {
    this.tell(`node${id}: ${how}`);
    if (how === 'shutdown') await this.finish(this.nodes.find((node) => node.id === id)!.broker.stop());
    if (how === 'power cut') this.machine(id).losePower();
    else this.machine(id).kill();
  }

  untilFenced(id: number): Promise<void> {
    return this.until(`broker ${id} is fenced`, () => imageOf(this.nodes[0]!).brokers.get(id)!.fenced, SOON_MS);
  }

  /** Damages one replica in a way that its startup must notice (docs/maintainers/storage.md). */
  async damage(id: number, how: Stop, isWholeLog: boolean): Promise<void> {
    const { disk } = this.machine(id);
    const files = segmentFiles(disk);
    const last = files.at(-1);
    if (last === undefined) return;
    const kinds = ['log', 'segment', 'segment', how === 'shutdown' ? 'offset' : 'epoch'] as const;
    const kind = isWholeLog ? 'log' : this.pick(kinds)!;
    this.tell(`node${id}: damage to the ${kind}`);
    if (kind === 'log') return offline(disk, last.path, (copy) => copy.remove(dirname(last.path)));
    if (kind === 'segment') {
      const { path, isActive } = this.pick(files)!;
      const damages = isActive && how !== 'shutdown' ? [] : (['lose', 'shorten'] as const);
      return damageFile(disk, path, this.pick([...damages, 'unindex and flip'] as const)!);
    }
    await offline(disk, last.path, async (copy) => {
      const bytes = await copy.readFile(last.path);
      bytes[(batchEnds(bytes).at(-2) ?? 0) + HEADER_BYTES[kind]]! ^= 0x40;
      await copy.writeFile(last.path, bytes, { sync: true });
    });
  }

  async startAll(): Promise<void> {
    for (const id of this.shuffled()) {
      this.start(this.machine(id));
      await this.run(this.between([0, 500]));
    }
    await this.until('all brokers serve', () => this.allKnow(IDS), SOON_MS);
  }

  /**
   * Whether the last leader's log is missing while no other replica is eligible. That log may have the only copy of some
   * records, so the partition stays offline until an operator restores it or forces an election (ADR 0089).
   */
  awaitsLogOf(id: number): boolean {
    const { isr, elr, lastKnownElr } = this.registration;
    return isr.length + elr.length === 0 && String(lastKnownElr) === String(id) && this.#pathsOn(id, /./).length === 0;
  }

  /** Follows the advice that a broker logs if it was the last in-sync replica and has lost its log. */
  async electWithout(id: number): Promise<void> {
    await this.stop(id, 'shutdown');
    await this.run(500);
    await this.finish(electLeaders(this.#client, 'unclean', [PLACE]));
    this.start(this.machine(id));
  }

  /** Checks that the first leader serves all acknowledged records. */
  async checkLeader(): Promise<void> {
    await this.until('there is a leader', () => this.registration.leader >= 0, SOON_MS);
    const fetcher = new Fetcher(this.newClient(CLIENT));
    const read = async (): Promise<void> => {
      for (let offset = 0; offset < this.values.length;) {
        const [fetched] = await fetcher.fetch({ partitions: [{ ...PLACE, offset }], maxWaitMs: 100 });
        const { error, messages } = fetched!;
        if (error?.error === 'CORRUPT_MESSAGE') throw new Violation(`unreadable: ${error.message}`);
        if (error !== null) await this.sleep(50);
        for (const message of messages) {
          if (message.offset === offset && String(message.value) === this.values[offset]) offset++;
          else throw new Violation(`lost record: expected offset ${offset}, got ${message.value} at ${message.offset}`);
        }
      }
    };
    await this.settled('all records are read', read(), SOON_MS);
  }

  async untilInSync(): Promise<void> {
    const isWhole = () => this.allKnow(IDS) && incomplete(this).length + differentEnds(this).length === 0;
    await this.until('all replicas are in sync', isWhole, SOON_MS);
  }

  /**
   * Whether the leader has a corrupt epoch before its last batch, as when the journal has restored later batches.
   * Replication stops there (ADR 0087).
   */
  get isBlockedByCorruptEpoch(): boolean {
    const { leader, leaderEpoch } = this.registration;
    const { startup } = this.machine(leader).disk;
    const stored = this.#pathsOn(leader, /\.log$/)
      .sort()
      .flatMap((path) => [...batches(startup.readFile(path)!)]);
    return stored.slice(0, -1).some(({ partitionLeaderEpoch }) => partitionLeaderEpoch > leaderEpoch);
  }

  /** The acknowledged values that the given replicas have in files that match `pattern`. */
  stored(ids: readonly number[], pattern: RegExp): string[] {
    const contents = ids.flatMap((id) =>
      this.#pathsOn(id, pattern).map((path) => String(this.machine(id).disk.startup.readFile(path))),
    );
    return this.values.filter((value) => contents.some((content) => content.includes(value)));
  }

  async acceptLoss(): Promise<void> {
    for (const id of REPLICAS) {
      for (const path of this.#pathsOn(id, /\.damaged$/)) await this.finish(this.machine(id).disk.remove(path));
    }
  }

  #pathsOn(id: number, pattern: RegExp): string[] {
    const { startup } = this.machine(id).disk;
    const directories = LOG_DIRS.filter((logDir) => startup.list(logDir).some(({ name }) => name === 'orders-0'));
    return directories
      .flatMap((logDir) => startup.list(`${logDir}/orders-0`).map(({ name }) => `${logDir}/orders-0/${name}`))
      .filter((path) => pattern.test(path));
  }
}

/** One replica is damaged, so nothing may be lost. */
async function damageOne(world: Outage, isDurable: boolean, hasElr: boolean): Promise<void> {
  const order = world.shuffled();
  const victim = world.pick([...order, ...order.slice(1)])!;
  let victimStop: Stop = 'kill';
  for (const id of order) {
    const mayLosePower = isDurable || (id === victim && hasElr);
    const how = world.pick<Stop>([
      'shutdown',
      'kill',
      mayLosePower ? 'power cut' : 'kill',
      isDurable ? 'power cut' : 'shutdown',
    ])!;
    if (id === victim) victimStop = how;
    await world.stop(id, how);
    if (id !== order[0] && world.chance(0.3)) continue;
    await world.untilFenced(id);
    if (id === order[0]) await world.produce(world.count(0, 4));
  }
  // Without eligible leader replicas, the last in-sync replica is elected however little it has (ADR 0089).
  await world.damage(victim, victimStop, !hasElr);
  await world.startAll();
  if (!hasElr && String(world.registration.isr) === String(victim)) {
    await world.run(1000);
    if (String(world.registration.isr) === String(victim)) await world.electWithout(victim);
  }
  // The other eligible replica loses its eligibility only in a power cut.
  if (isDurable && world.awaitsLogOf(victim)) await world.electWithout(victim);
  await world.checkLeader();
  if (isDurable && victimStop === 'power cut' && world.isBlockedByCorruptEpoch) return;
  await world.untilInSync();
  // A replica that may be elected must not shrink, so it refetches its oldest segments only after the advised restart.
  if (world.nodes.find(({ id }) => id === victim)!.broker.replicas.get(PLACE).log.missingHead !== undefined) {
    await world.stop(victim, 'shutdown');
    await world.untilFenced(victim);
    world.start(world.machine(victim));
    await world.untilInSync();
  }
  for (const id of REPLICAS) {
    if (world.stored([id], /\.log$/).length < world.values.length) throw new Violation(`incomplete replica: ${id}`);
  }
}

/** Both current replicas lose a segment, of which the third may have a part. That one may have a hole of its own. */
async function damageAll(world: Outage): Promise<void> {
  const [behind, ...current] = world.shuffled();
  await world.stop(behind!, 'shutdown');
  await world.produce(world.count(4, 6));
  for (const id of current) await world.stop(id, 'shutdown');
  const own = segmentFiles(world.machine(behind!).disk);
  const name = own.at(-1)!.path.slice(-24);
  for (const id of current) {
    const { disk } = world.machine(id);
    const file = segmentFiles(disk).findLast(({ path }) => path.slice(-24) <= name)!;
    await damageFile(disk, file.path, 'lose');
  }
  if (world.chance(0.5)) await damageFile(world.machine(behind!).disk, own[0]!.path, 'unindex and flip');
  const intact = world.stored(REPLICAS, /\.log$/);
  await world.startAll();
  await world.run(FILE_CHECK_MS);
  const kept = world.stored(REPLICAS, /\.log/);
  const lost = intact.filter((value) => !kept.includes(value));
  if (lost.length > 0) throw new Violation(`the last copy was destroyed: ${lost}`);
  await world.acceptLoss();
  await world.untilInSync();
}

export async function runOutage(seed: number): Promise<FaultCounts> {
  const world = new Outage(seed);
  const isDurable = seed % 2 === 0;
  const hasElr = seed % 8 !== 1;
  await world.begin(isDurable, hasElr);
  await world.produce(world.count(5, 9));
  await (seed % 8 === 3 ? damageAll(world) : damageOne(world, isDurable, hasElr));
  return { faults: { outages: 1 } };
}
