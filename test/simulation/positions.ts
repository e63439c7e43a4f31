/**
 * After any loss, each group reads every record that is appended later. Without a loss, nothing changes a commit. A loss
 * lowers a position at most once, and no group stalls.
 *
 * Groups commit with the habits of real libraries: at once, late, in transactions, ahead of the records, and as a share
 * group. Meanwhile brokers restart with wrong clocks and with empty, preallocated or torn logs, logs lose their ends, the
 * coordinator is down or misses the metadata records of an election, and nodes load files that lack Samsa's tagged
 * fields. The model learns of a loss from the leader's log end offset alone.
 */
import { ACCEPT_LOSS } from '../../protocol/samsa/schema/accept-loss.ts';
import { TAGS } from '../../protocol/samsa/tags.ts';
import { ALTER_SHARE_GROUP_OFFSETS } from '../../protocol/schema/91-alter-share-group-offsets.ts';
import { OffsetStore } from '../../src/broker/coordinator/group/offsets/offset-store.ts';
import { LostOffsets } from '../../src/broker/coordinator/lost-offsets.ts';
import { UncleanRecovery } from '../../src/broker/metadata/control/unclean-recovery.ts';
import type { Cluster } from '../../src/client/cluster.ts';
import { throwIfFailed } from '../../src/client/errors.ts';
import { ShareConsumer } from '../../src/client/share/share-consumer.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import type { SimulatedMachine } from '../../src/common/platform/simulation/simulated-machine.ts';
import { batch } from '../broker/log/fixture.ts';
import { Violation } from '../broker/raft/simulation/safety.ts';
import * as api from '../support/apis.ts';
import { CLIENT_HABITS, type ClientHabits, type CommitEpoch } from '../support/client-habits.ts';
import { imageOf, LOG_DIR, SOON_MS } from './broker-cluster.ts';
import { intactBatches } from './cluster/replica-watch.ts';
import { ObservedCluster, ORDERS } from './observed-cluster.ts';
import { type PlantedBugs, replace } from './planted-bug.ts';
import { offline } from './storage/damage.ts';
import { removeTag } from './storage/without-tag.ts';
import { TransactionalProducer } from './transactions/transactional-producer.ts';

const ROUNDS = 3;
const MAX_SKEW_MS = 150_000;
const COORDINATOR_TOPICS = ['__consumer_offsets', '__share_group_state', '__transaction_state'];
const SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'transaction.state.log.num.partitions': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'min.insync.replicas': '1',
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '2000',
  'samsa.diagnostics': 'off',
};
/** With these, a broker that was down gets a snapshot instead of the records that it has missed. */
const SNAPSHOTS = {
  'metadata.log.max.record.bytes.between.snapshots': '300',
  'internal.metadata.log.segment.bytes': '1000',
  'metadata.max.retention.bytes': '1000',
};

const PREALLOCATED = { preallocate: 'true', 'segment.bytes': '1048576' };
const SEGMENT = `${LOG_DIR}/orders-0/${'0'.repeat(20)}.log`;

/** The groups are named after the way in which they commit. */
const GROUPS = ['prompt', 'hand-built', 'late', 'transactional', 'ahead', 'share'] as const;
type Group = (typeof GROUPS)[number];

/** The application behind a group. */
interface Application {
  readonly softwareName: string;
  readonly epoch: CommitEpoch;
}

const { java, librdkafka, sarama, platformatic, 'franz-go': franzGo, 'kafka-python': kafkaPython } = CLIENT_HABITS;
const LIBRARIES: readonly ClientHabits[] = Object.values(CLIENT_HABITS);
const CONSUMERS = LIBRARIES.map(({ softwareName, commitEpoch }) => ({ softwareName, epoch: commitEpoch }));
const APPLICATIONS: Readonly<Record<Exclude<Group, 'share'>, readonly Application[]>> = {
  prompt: CONSUMERS,
  // These libraries make the application fill in the epoch, or default to 0.
  'hand-built': [
    ...[sarama, franzGo, kafkaPython, platformatic].map(({ softwareName }) => ({
      softwareName,
      epoch: 'zero' as const,
    })),
    { softwareName: sarama.softwareName, epoch: 'stale' },
    { softwareName: 'unknown', epoch: 'stale' },
  ],
  late: CONSUMERS.filter(({ epoch }) => epoch === 'true' || epoch === 'current'),
  transactional: LIBRARIES.map(({ softwareName, transactionalCommitEpoch: epoch }) => ({ softwareName, epoch })),
  ahead: [{ softwareName: librdkafka.softwareName, epoch: 'none' }],
};
/** The libraries that validate the epoch of a fetched offset, as `compat-tests/features/groups/late-commits.test.ts` shows. */
const VALIDATING: readonly string[] = [java.softwareName, franzGo.softwareName];

/** Where a group must continue. That is a single offset, unless a loss has followed a commit ahead of the records. */
interface Position {
  least: number;
  most: number;
  /** The log end offset at the time of the commit. */
  readonly endOffset: number;
  hasLoss: boolean;
}

class Positions extends ObservedCluster {
  readonly isCluster = this.chance(0.4);
  readonly isDurable = this.isCluster || this.chance(0.5);
  readonly #replicas = this.isCluster ? [2, 3] : [1];
  /** The values in the log, by offset. */
  readonly #values: string[] = [];
  readonly #committed = new Map<Group, Position>();
  /** The positions that take effect with `commit`. */
  readonly #pending = new Map<Group, { readonly position: Position; readonly commit: () => Promise<unknown> }>();
  readonly #applications = new Map(Object.entries(APPLICATIONS).map(([group, all]) => [group, this.pick(all)!]));
  /** The epoch that each group has last fetched. */
  readonly #fetchedEpochs = new Map<Group, number>();
  readonly #isPreallocated = this.isDurable && this.chance(0.2);
  #committer: Cluster | undefined;
  #produced = 0;
  #losses = 0;

  async begin(): Promise<void> {
    const settings = { ...SETTINGS, ...(this.chance(0.5) ? SNAPSHOTS : {}), 'samsa.durable': String(this.isDurable) };
    await this.boot(this.isCluster ? [1, 2, 3, 4] : [1], [1], settings);
    const link = await this.finish(this.client.any());
    const featureUpdates = [{ feature: 'eligible.leader.replicas.version', maxVersionLevel: 0, upgradeType: 2 }];
    if (this.chance(0.25)) throwIfFailed(await this.finish(link.send(api.updateFeatures, { featureUpdates })));
    await this.createOrders(this.#replicas, this.#isPreallocated ? PREALLOCATED : {});
    if (this.chance(0.6)) await this.#append();
    this.#committed.set('share', this.#positionAt(0));
    await this.#checkShareGroup();
    if (!this.isCluster) return;

    await this.finish(link.send(api.findCoordinator, { keyType: 1, coordinatorKeys: ['id'] }));
    const topics = COORDINATOR_TOPICS.map((name) => ({ name, partitions: [{ partitionIndex: 0, replicas: [4] }] }));
    await this.finish(link.send(api.alterPartitionReassignments, { topics }));
    await this.until('broker 4 coordinates', () => COORDINATOR_TOPICS.every((name) => this.#led(name) === 4), SOON_MS);
  }

  async round(): Promise<void> {
    const staysEmpty = this.#produced === 0 && this.chance(0.7);
    if (!staysEmpty) await this.#append();
    for (const group of GROUPS) if (this.chance(0.6)) await this.#advance(group);
    for (const machine of this.machines) {
      if (this.chance(0.5)) machine.clockSkewMs = this.count(-MAX_SKEW_MS, MAX_SKEW_MS);
    }

    await (!staysEmpty && this.chance(0.6) ? this.#lose() : this.#restart());
    if (this.chance(0.25)) await this.#upgrade();
    if (this.chance(0.8)) await this.#append();
    for (const group of GROUPS) if (this.chance(0.4)) await this.#check(group);
    for (const group of GROUPS) if (this.chance(0.5)) await this.#completeCommit(group);
  }

  async end(): Promise<void> {
    await this.#append();
    await this.#settle();
    const reports = this.logged(/^warn .*(has lost at least|the group continues there)/);
    if (this.#losses === 0 && reports.length > 0) throw new Violation(`false report: ${reports[0]}`);
  }

  async #settle(): Promise<void> {
    for (const group of GROUPS) {
      await this.#completeCommit(group);
      await this.#check(group);
    }
  }

  // The workload

  async #append(): Promise<void> {
    for (let left = this.count(1, 5); left > 0; left--) {
      const value = `v${this.#produced++}`;
      await this.produce(value);
      this.#values.push(value);
    }
  }

  #positionAt(offset: number): Position {
    return { least: offset, most: offset, endOffset: this.#values.length, hasLoss: false };
  }

  async #advance(group: Group): Promise<void> {
    // A broker that does not flush cannot tell whether a commit is ahead of the records or they were lost.
    if (this.#pending.has(group) || (group === 'ahead' && !this.isDurable)) return;
    if (group === 'share' && this.chance(0.7)) return this.#checkShareGroup();
    const offset = Math.max(0, this.#values.length + (group === 'ahead' ? 1000 : -this.count(0, 1)));
    const position = this.#positionAt(offset);
    if (group === 'share') {
      await this.finish(this.#resetShareGroup(offset));
      this.#committed.set(group, position);
      return;
    }

    const { softwareName } = this.#applications.get(group)!;
    const epoch = this.#epochToCommit(group, offset);
    this.tell(`${group} (${softwareName}) is at ${offset}, with epoch ${epoch}`);
    if (group === 'transactional') {
      const options = { transactionalId: 'id', transactionTimeoutMs: 900_000, retryTimeoutMs: SOON_MS };
      const producer = new TransactionalProducer(await this.#clientOf(group), { ...options, transactionVersion: 2 });
      await this.finish(producer.init().then(() => producer.sendOffsets(group, [{ ...ORDERS, offset }], epoch)));
      this.#pending.set(group, { position, commit: () => this.finish(producer.commitOrThrow()) });
      return;
    }

    this.#pending.set(group, { position, commit: () => this.#commit(group, offset, epoch) });
    // A late commit looks like a position among the new records if it has no epoch, or one that may be a placeholder.
    const mayBePlaceholder = epoch === 0 && ![...VALIDATING, librdkafka.softwareName].includes(softwareName);
    if (group !== 'late' || epoch < 0 || mayBePlaceholder) await this.#completeCommit(group);
  }

  #epochToCommit(group: Group, offset: number): number {
    const { leader, leaderEpoch } = this.registration;
    const ofRecord = this.log(leader).epochForOffset(offset - 1) ?? -1;
    // A stale epoch goes back to a commit of another library.
    const stale = this.#fetchedEpochs.get(group) ?? ofRecord;
    return { true: ofRecord, current: leaderEpoch, none: -1, zero: 0, stale }[this.#applications.get(group)!.epoch];
  }

  /** A client whose connection to the coordinator has the software name of the group's library. */
  async #clientOf(group: Group): Promise<Cluster> {
    this.#committer ??= this.newClient({ 'bootstrap.servers': 'node1:9092' });
    const body = { clientSoftwareName: this.#applications.get(group)!.softwareName, clientSoftwareVersion: '1' };
    await this.finish(this.#committer.toCoordinator(group, api.apiVersions, body, throwIfFailed));
    return this.#committer;
  }

  async #completeCommit(group: Group): Promise<void> {
    const pending = this.#pending.get(group);
    if (pending === undefined) return;
    this.tell(`${group} commits`);
    await pending.commit();
    this.#pending.delete(group);
    this.#committed.set(group, pending.position);
  }

  async #commit(groupId: Group, committedOffset: number, committedLeaderEpoch: number): Promise<void> {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedLeaderEpoch }] }];
    const body = { groupId, generationIdOrMemberEpoch: -1, topics };
    const client = await this.#clientOf(groupId);
    await this.finish(
      client.toCoordinator(
        groupId,
        api.offsetCommit,
        body,
        (response) => throwIfFailed(response.topics[0]!.partitions[0]!),
        {
          maxVersion: 9,
        },
      ),
    );
  }

  #resetShareGroup(startOffset: number): Promise<unknown> {
    const body = {
      groupId: 'share',
      topics: [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset }] }],
    };
    return this.client.toCoordinator('share', ALTER_SHARE_GROUP_OFFSETS, body, (response) => {
      throwIfFailed(response);
      throwIfFailed(response.responses[0]!.partitions[0]!);
    });
  }

  // The checker

  async #check(group: Group): Promise<void> {
    if (group === 'share') return this.#checkShareGroup();
    if (!this.#committed.has(group)) return;
    const topics = this.chance(0.8) ? [{ name: 'orders', partitionIndexes: [0] }] : null;
    const body = { groupId: group, topics, requireStable: !this.#pending.has(group) };
    const fetching = this.client.toCoordinator(
      group,
      api.offsetFetch,
      body,
      (response) => {
        throwIfFailed(response);
        throwIfFailed(response.topics[0]!.partitions[0]!);
      },
      { maxVersion: 7, retryTimeoutMs: SOON_MS / 2 },
    );
    const response = await this.finish(fetching).catch((cause: unknown) => {
      throw new Violation(`no progress: group ${group} cannot fetch its offset: ${cause}`);
    });

    const { committedOffset, committedLeaderEpoch } = response.topics[0]!.partitions[0]!;
    this.#fetchedEpochs.set(group, committedLeaderEpoch);
    const { softwareName, epoch } = this.#applications.get(group)!;
    // With a false epoch, such a library rewinds itself, which is not the broker's doing.
    const validates = VALIDATING.includes(softwareName) && epoch === 'true';
    const end = validates ? this.log(this.registration.leader).endOffsetForEpoch(committedLeaderEpoch) : null;
    this.#judge(group, Math.min(committedOffset, end?.endOffset ?? committedOffset));
  }

  async #checkShareGroup(): Promise<void> {
    const consumer = new ShareConsumer(this.client, { groupId: 'share', topics: ['orders'], settings: {} });
    const values: string[] = [];
    const work = async (): Promise<void> => {
      for (let waitMs = 5000; ; waitMs = 200) {
        const received = await consumer.receive({ max: 100, waitMs });
        if (received.length === 0) return consumer.close();
        values.push(...received.map(({ message }) => String(message.value)));
        await Promise.all(received.map(({ lock }) => lock.settle('accept')));
      }
    };
    await this.finish(work());
    const offset = this.#values.length - values.length;
    if (values.length === 0 && offset > this.#committed.get('share')!.most) {
      throw new Violation('no progress: the share group has received nothing');
    }
    this.#judge('share', offset);
    if (String(values) !== String(this.#values.slice(offset))) throw new Violation(`the share group got ${values}`);
    this.#committed.set('share', this.#positionAt(this.#values.length));
  }

  #judge(group: Group, offset: number): void {
    const position = this.#committed.get(group)!;
    const { least, most, hasLoss } = position;
    this.tell(`${group} continues at ${offset}`);
    if (offset > most) throw new Violation(`skipped records: group ${group} continues at ${offset}, not ${most}`);
    if (offset < least) {
      const what = hasLoss ? 'rewound too far' : 'changed without a loss';
      throw new Violation(`${what}: group ${group} continues at ${offset}, not ${least}`);
    }
    position.least = offset;
    position.most = offset;
  }

  // The faults

  async #restart(): Promise<void> {
    const victims = this.chance(0.5) ? this.machines : [this.pick(this.machines)!];
    const holders = victims.filter((machine) => this.#replicas.includes(this.machines.indexOf(machine) + 1));
    const torn = this.isDurable && !this.#isPreallocated && this.#values.length > 0 && this.chance(0.3) ? holders : [];
    for (const machine of victims) this.crash(machine, this.isDurable && !torn.includes(machine) && this.chance(0.7));
    for (const machine of torn) await this.#tearWrite(machine);
    await this.#untilHealed();
    const { logEndOffset } = this.log(this.registration.leader);
    if (logEndOffset !== this.#values.length) throw new Violation(`a restart has left ${logEndOffset} records`);
  }

  /** Appends the first bytes of a batch, which no producer has had acknowledged. */
  async #tearWrite({ name, disk }: SimulatedMachine): Promise<void> {
    this.tell(`${name} has a torn write`);
    const torn = Buffer.from(batch(['torn']).subarray(0, this.count(9, 65)));
    torn.writeBigInt64BE(BigInt(this.#values.length));
    await offline(disk, `${LOG_DIR}/meta.properties`, (copy) =>
      copy.replaceFile(SEGMENT, Buffer.concat([copy.startup.readFile(SEGMENT) ?? Buffer.alloc(0), torn])),
    );
  }

  /**
   * Restarts a node on the files that an earlier version or Apache Kafka would have left. Neither checks positions, so
   * the groups are described before one of them takes over.
   */
  async #upgrade(): Promise<void> {
    await this.#settle();
    const { machine, broker } = this.chance(0.5) ? this.nodes.at(-1)! : this.pick(this.nodes)!;
    this.tell(`${machine.name} is upgraded`);
    await this.finish(broker.stop());
    machine.kill();
    await offline(machine.disk, `${LOG_DIR}/meta.properties`, async (disk) => {
      await removeTag(disk, `${LOG_DIR}/__cluster_metadata-0`, '.checkpoint', TAGS.lossEpoch);
      const offsets = `${LOG_DIR}/__consumer_offsets-0`;
      if (await disk.exists(offsets)) await removeTag(disk, offsets, '.log', TAGS.seenEpoch);
    });
    this.start(machine);
    await this.#untilHealed();
  }

  async #lose(): Promise<void> {
    const [first, , , coordinator] = this.machines;
    if (coordinator !== undefined) await this.#electStaleReplica(coordinator);
    else if (this.isDurable) await this.#loseDirectory(first!);
    else await this.#loseUnflushed(first!);
    await this.#untilHealed();

    const { logEndOffset } = this.log(this.registration.leader);
    this.tell(`the log ends at ${logEndOffset} instead of ${this.#values.length}`);
    this.#values.length = logEndOffset;
    this.#losses++;
    for (const each of [...this.#committed.values(), ...[...this.#pending.values()].map(({ position }) => position)]) {
      each.least = Math.min(each.least, each.endOffset, logEndOffset);
      each.most = Math.min(each.most, logEndOffset);
      each.hasLoss = true;
    }
  }

  async #electStaleReplica(coordinator: SimulatedMachine): Promise<void> {
    const { leader } = this.registration;
    const stale = this.#replicas.find((id) => id !== leader)!;
    await this.kill(stale);
    await this.untilIsr(1);
    await this.#append();
    for (const group of GROUPS) if (this.chance(0.6)) await this.#advance(group);

    if (this.chance(0.5)) coordinator.kill();
    await this.kill(leader);
    this.start(this.machines[stale - 1]!);
    await this.until('the stale replica is back', () => !imageOf(this.node(1)).brokers.get(stale)!.fenced, SOON_MS);
    const link = await this.finish(this.client.broker(1));
    const topicPartitions = [{ topic: 'orders', partitions: [0] }];
    await this.finish(link.send(api.electLeaders, { electionType: 1, topicPartitions, timeoutMs: SOON_MS }));
    this.start(this.machines[leader - 1]!);
    await this.untilIsr(2);
    this.start(coordinator);
  }

  async #loseDirectory(machine: SimulatedMachine): Promise<void> {
    // The inventory must list the log first.
    await this.run(6000);
    machine.kill();
    await offline(machine.disk, `${LOG_DIR}/meta.properties`, (disk) => disk.remove(`${LOG_DIR}/orders-0`));
    this.start(machine);
    await this.until('the broker is back', () => this.allKnow([1]), SOON_MS);
    await this.finish(this.client.retrying(async () => (await this.client.any()).send(ACCEPT_LOSS, ORDERS)));
  }

  /** Cuts the power after the operating system has written back everything except for the last records. */
  async #loseUnflushed(machine: SimulatedMachine): Promise<void> {
    const kept = this.count(this.log(1).recoveryPoint, this.#values.length - 1);
    machine.kill();
    const copy = new MemoryFileSystem({ now: () => 0 });
    copy.copyFrom(machine.disk);
    const batches = intactBatches(machine.disk, 'orders-0').slice(0, kept);
    await copy.writeFile(SEGMENT, Buffer.concat(batches.map((at) => at.bytes())));
    await copy.remove(`${LOG_DIR}/.disk-session`);
    machine.disk.copyFrom(copy);
    this.start(machine);
  }

  #led(topic: string): number | undefined {
    return imageOf(this.node(1)).topicsByName.get(topic)?.partitions.get(0)?.leader;
  }

  async #untilHealed(): Promise<void> {
    const ids = this.machines.map((_, at) => at + 1);
    const isHealed = (): boolean =>
      this.nodes.length === ids.length &&
      this.allKnow(ids) &&
      this.registration.leader > 0 &&
      this.registration.isr.length === this.#replicas.length;
    await this.until('the cluster has healed', isHealed, 2 * SOON_MS);
    // A connection to a machine that has lost power fails only when it is used.
    const probe = (id: number) =>
      this.client.retrying(async () =>
        (await this.client.at({ host: `node${id}`, port: 9092 })).send(api.metadata, {}),
      );
    await this.finish(Promise.all(ids.map(probe)));
    await this.run(100);
  }
}

export async function runPositions(seed: number): Promise<void> {
  const world = new Positions(seed, [1, 500]);
  await world.begin();
  for (let round = 0; round < ROUNDS; round++) await world.round();
  await world.end();
}

export const plantedPositionBugs: PlantedBugs = {
  'a position is checked against the last loss only': {
    plant: () =>
      replace(LostOffsets.prototype, 'check', (check) => {
        return async function (this: LostOffsets, position) {
          const { lossEpoch } = await check.call(this, position);
          return check.call(this, { ...position, seenEpoch: lossEpoch - 1 });
        };
      }),
    run: runPositions,
    violation: /skipped records/,
  },
  'every power failure counts as a loss': {
    plant: () => replace(UncleanRecovery.prototype, 'markLossless', () => (_, records) => [...records]),
    run: runPositions,
    violation: /changed without a loss/,
  },
  "a position is checked against its client's epoch": {
    plant: () =>
      replace(OffsetStore.prototype, 'replay', (replay) => {
        return function (this: OffsetStore, at, producerId, record) {
          const { value } = record;
          const seenEpoch = value !== null && value.leaderEpoch >= 0 ? value.leaderEpoch : (value?.seenEpoch ?? -1);
          replay.call(this, at, producerId, { ...record, value: value && { ...value, seenEpoch } });
        };
      }),
    run: runPositions,
    violation: /changed without a loss|rewound too far/,
  },
};
