/**
 * Runs the storage workload on three brokers with two disks each. Machines crash, flushes fail, and segments,
 * journals and partition directories are lost or damaged. No loss is excused, so unless the brokers are durable, one
 * disk per round may lose unflushed data.
 */

import { dirname } from 'node:path/posix';
import { KafkaError } from '../../../protocol/errors.ts';
import { batches } from '../../../protocol/records/batch.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { topicIdIn } from '../../../src/broker/log/directories/found-logs.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import type { Logger } from '../../../src/common/platform/logging/logger.ts';
import type { SimulatedMachine } from '../../../src/common/platform/simulation/simulated-machine.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import * as api from '../../support/apis.ts';
import { BrokerCluster, imageOf, type Node } from '../broker-cluster.ts';
import { watchHighWatermarks } from '../cluster/durability-watch.ts';
import { differentEnds, incomplete, SETTINGS } from '../cluster/run-cluster.ts';
import { Checker } from './check.ts';
import { type FaultCounts, loggerOf } from './crash-points.ts';
import {
  baseOffsetsIn,
  DAMAGES,
  damageFile,
  deleteBelow,
  deleteOfflineBelow,
  moveDirectory,
  removeJournal,
  segmentFiles,
} from './damage.ts';
import { existingPartitions, type Ledger, newLedger } from './ledger.ts';
import { featuresOf, LOG_DIRS, settingsFor, Workload } from './workload.ts';

const IDS = [1, 2, 3];
const CALM_MS = 60_000;
/** Long enough for a running broker to notice deleted segments. */
const HEAD_CHECK_MS = 5500;
const CLIENT = { 'request.timeout.ms': '2000', 'default.api.timeout.ms': '10000' };
const CLUSTER_SETTINGS = { 'log.cleaner.enable': 'true', 'min.insync.replicas': '2' };

const ownerOf = (salvagePath: string): string => salvagePath.split('.').slice(1, 3).join('.');

class StorageCluster extends BrokerCluster {
  readonly #story = loggerOf(this);
  /** The names of the partitions that have had an unclean election. */
  readonly #electedUncleanly = new Set<unknown>();
  /** The salvage files whose records a follower has reported as lost. */
  readonly #reported = new Set<unknown>();
  /** The partition names of those files, by topic ID and partition. */
  readonly #lostLogs = new Map<string, unknown>();
  protected override readonly logger: Logger = {
    ...this.#story,
    info: (fields, message) => {
      // The controller does not warn of an election that has compared all replicas, but followers cannot tell it apart.
      if (/after an unclean election/.test(message) && 'partition' in fields) {
        this.#electedUncleanly.add(fields.partition);
      }
      this.#story.info(fields, message);
    },
    warn: (fields, message) => {
      if (/unclean (leader )?election/.test(message) && 'partition' in fields) {
        this.#electedUncleanly.add(fields.partition);
      }
      for (const path of 'files' in fields && Array.isArray(fields.files) ? fields.files : []) {
        this.#reported.add(path);
        if ('log' in fields) this.#lostLogs.set(ownerOf(path), fields.log);
      }
      this.#story.warn(fields, message);
    },
    child: () => this.logger,
  };
  /** The machines whose current process has seen a failed flush. Only these may exit. */
  readonly #failedDisks = new Set<SimulatedMachine>();
  readonly #heals: (() => void)[] = [];
  #extraTopics = 0;
  /** The machines that may lose unflushed data. */
  fragile: readonly SimulatedMachine[] = [];

  override trouble(): void {
    const node = this.pick(this.nodes);
    if (node === undefined) return;
    const { machine } = node;
    const dice = this.random.float();
    const { controller } = this;
    if (dice < 0.15 && controller !== undefined && this.fragile.includes(controller.machine)) this.outrun(controller);
    else if (dice < 0.5) this.crash(machine);
    else if (dice < 0.6) for (const each of this.machines) this.crash(each);
    else if (dice < 0.8 || !this.fragile.includes(machine)) this.restart(node);
    else {
      const onStruck = (): void => {
        this.tell(`a flush fails on ${machine.name}`);
        this.#failedDisks.add(machine);
        this.time.after(this.between([0, 500]), () => this.crash(machine, false));
      };
      this.#heals.push(machine.disk.inject({ operation: 'sync', code: 'EIO', times: 1, onStruck }));
    }
  }

  /** Makes the controller lose power after its followers have committed a change that it has not flushed itself. */
  outrun(controller: Node): void {
    const { machine } = controller;
    if (machine.hangingFlushes !== undefined) return;
    this.tell(`the metadata flushes of ${machine.name} hang`);
    machine.hangingFlushes = /__cluster_metadata-0\/\d+\.log$/;
    this.createTopic(controller, `extra${++this.#extraTopics}`, IDS.length, {}, 1).catch(() => {});
    // Leave time for a high watermark checkpoint, but end before `recover` does.
    this.time.after(900, () => void (machine.hangingFlushes && this.crash(machine, true)));
  }

  override crash(machine: SimulatedMachine, losesPower = this.chance(0.5)): void {
    super.crash(machine, losesPower && this.fragile.includes(machine));
  }

  override start(machine: SimulatedMachine): void {
    if (!machine.isRunning) this.#failedDisks.delete(machine);
    super.start(machine);
  }

  protected override nodeServes(node: Node): void {
    watchHighWatermarks(node, (violation) => this.fail(violation));
  }

  protected override nodeFailed(machine: SimulatedMachine, failure: unknown): void {
    if (!this.#failedDisks.has(machine)) super.nodeFailed(machine, failure);
  }

  /** Ends all faults, and waits until every replica is in sync. */
  async recover(): Promise<void> {
    for (const heal of this.#heals.splice(0)) heal();
    await this.run(1000);
    this.calm();
    const isWhole = () => this.allKnow(IDS) && incomplete(this).length + differentEnds(this).length === 0;
    await this.until('all replicas are in sync', isWhole, CALM_MS).catch((failure) => {
      throw new Violation(`${failure.message}: ${[...incomplete(this), ...differentEnds(this)].join('; ')}`);
    });
  }

  /** Stops the preferred leader of a partition, damages one of its segments, starts it and elects it. */
  async damageOne(ledger: Ledger): Promise<void> {
    const place = this.pick(existingPartitions(ledger));
    if (place === undefined) return;
    const { topic, partition } = place;
    const { replicas } = imageOf(this.nodes[0]!).topicsByName.get(topic)!.partitions.get(partition)!;
    const { broker, machine } = this.nodes.find(({ id }) => id === replicas[0])!;
    const damage = this.pick(DAMAGES)!;
    // Startup finds a flipped byte only in the active segment of a killed broker. tier/bit-rot.test.ts covers the scrub.
    const isKilled = damage.startsWith('flip');
    if (!isKilled) await this.finish(broker.stop());
    machine.kill();
    const files = segmentFiles(machine.disk).filter(
      (file) => file.partition === partitionName(place) && (file.isActive || !isKilled),
    );
    const file = this.chance(0.5) ? files[0] : this.pick(files);
    this.tell(`${machine.name}: ${damage} ${file?.path}`);
    if (file !== undefined) await damageFile(machine.disk, file.path, damage);
    await this.recover();
    const body = { electionType: 0, topicPartitions: [{ topic, partitions: [partition] }], timeoutMs: 1000 };
    await this.finish((await this.finish(this.newClient().any())).send(api.electLeaders, body));
    await this.recover();
  }

  /**
   * Cuts one replica's power right after some appends. It then starts without its journal, or once without the
   * partition's directory.
   */
  async startWithout(what: 'journal' | 'directory', ledger: Ledger, workload: Workload): Promise<void> {
    const place = this.pick(existingPartitions(ledger));
    if (place === undefined) return;
    // Let the moves end.
    await this.run(1000);
    for (let left = this.count(1, 4); left > 0; left--) await this.finish(workload.produce(place));
    // A checkpoint of the high watermark may or may not include those appends.
    await this.run(this.between([0, 500]));
    const { machine, broker } = this.pick(this.nodes)!;
    const { directory } = broker.replicas.get(place).log;
    machine.losePower();
    this.tell(`${machine.name} starts without the ${what} of ${directory}`);
    if (what === 'journal') await removeJournal(machine.disk, dirname(directory));
    else {
      const aside = `${dirname(directory)}/aside`;
      await moveDirectory(machine.disk, directory, aside);
      await this.recover();
      const restarted = this.nodes.find((node) => node.machine === machine)!.broker;
      const refetched = restarted.replicas.get(place).log.directory;
      await this.finish(restarted.stop());
      machine.kill();
      this.tell(`the old directory replaces ${refetched}`);
      await moveDirectory(machine.disk, aside, refetched);
    }
    await this.recover();
  }

  /** Deletes the oldest segment under one running replica, which must refetch it. */
  async deleteOnOne(ledger: Ledger): Promise<void> {
    const place = this.pick(existingPartitions(ledger).filter(({ topic }) => topic === 'plain'));
    if (place === undefined) return;
    // Let the moves end.
    await this.run(1000);
    const { machine, broker } = this.pick(this.nodes)!;
    const log = () => broker.replicas.get(place).log;
    const [, kept = 0] = baseOffsetsIn(machine.disk, log().directory);
    this.tell(`${machine.name} loses the segments of ${partitionName(place)} below ${kept}`);
    await this.finish(deleteBelow(machine.disk, log().directory, kept));
    await this.run(HEAD_CHECK_MS);
    await this.until('the replica refetches', () => log().missingHead === undefined, CALM_MS);
    await this.recover();
  }

  /**
   * Deletes the oldest segments of a partition on all replicas, which are stopped or running. Only the records that no
   * replica has may be gone afterwards.
   */
  async deleteOnAll(ledger: Ledger): Promise<void> {
    const place = this.pick(existingPartitions(ledger).filter(({ topic }) => topic === 'plain' || topic === 'keyed'));
    if (place === undefined) return;
    const { nodes } = this;
    // Let the followers learn the high watermark, and the moves end.
    await this.run(1000);
    const logs = nodes.map(({ machine: { disk }, broker }) => ({
      disk,
      directory: broker.replicas.get(place).log.directory,
    }));
    const how = this.pick(['running', 'kill', 'shutdown'] as const)!;
    if (how === 'shutdown') for (const { broker } of nodes) await this.finish(broker.stop());
    if (how !== 'running') for (const { machine } of nodes) machine.kill();
    const segments = this.count(1, 3);
    const kept = logs.map(
      ({ disk, directory }) =>
        baseOffsetsIn(disk, directory)
          .slice(0, segments + 1)
          .at(-1) ?? 0,
    );
    this.tell(`${how}: the operator deletes the segments of ${partitionName(place)} below ${kept}`);
    place.mayStartAt = Math.max(place.mayStartAt, Math.min(...kept));
    for (const [at, { disk, directory }] of logs.entries()) {
      await (how === 'running'
        ? this.finish(deleteBelow(disk, directory, kept[at]!))
        : deleteOfflineBelow(disk, directory, kept[at]!));
    }
    if (how === 'running') await this.run(HEAD_CHECK_MS);
    await this.recover();
    await this.settled('the check ends', new Checker(this, ledger, this.newClient()).check(), CALM_MS);
    await this.recover();
    const problems = this.nodes.flatMap(({ broker }) => broker.problems());
    if (problems.length > 0) throw new Violation(`unhealthy: ${problems}`);
  }

  /** Removes the second segment of a partition from all replicas. Consumers must not skip its records afterwards. */
  async damageAll(ledger: Ledger): Promise<void> {
    const damaged = 'plain-0';
    const { nodes } = this;
    const secondOf = ({ disk }: SimulatedMachine) =>
      segmentFiles(disk).filter(({ partition }) => partition === damaged)[1];
    // Let the followers learn the high watermark.
    await this.run(1000);
    for (const { machine } of nodes) machine.kill();
    if (nodes.some(({ machine }) => secondOf(machine)?.isActive !== false)) return;
    this.tell(`all replicas lose the second segment of ${damaged}`);
    for (const { machine } of nodes) await damageFile(machine.disk, secondOf(machine)!.path, 'lose');
    this.calm();
    await this.until('all brokers serve', () => this.allKnow(IDS), CALM_MS);
    await this.run(3000);
    await this.settled('the check ends', new Checker(this, ledger, this.newClient(), { damaged }).check(), CALM_MS);
  }

  /**
   * After an unclean election, a follower cannot know whether the records that it truncates were acknowledged, and
   * reports them (ADR 0085). Call this once the checker has shown that none was: it deletes those files, as an operator
   * would. A file whose batches are still part of the log is a false alarm, and stays.
   */
  async dismissDivergedRecords({ machine: { disk }, broker }: Node): Promise<void> {
    const paths = LOG_DIRS.flatMap((logDir) => disk.startup.list(logDir).map(({ name }) => `${logDir}/${name}`));
    let hasDeleted = false;
    for (const path of paths.filter((each) => each.includes('.lost.log.salvage'))) {
      const { name, log } =
        [...broker.replicas.all()].find((each) => each.log.salvageFiles.some((file) => file.path === path)) ?? {};
      // Such files stay behind when their log is moved or deleted.
      if (!this.#electedUncleanly.has(name ?? this.#lostLogs.get(ownerOf(path)))) continue;
      // A loss also marks the partition's earlier salvage files, which no follower has reported.
      if (log !== undefined && this.#reported.has(path) && this.#isInLog(disk.startup.readFile(path)!, log)) continue;
      this.tell(`the operator deletes ${path}`);
      await this.finish(disk.remove(path));
      hasDeleted = true;
    }
    // Health notices the deletion within 10 seconds.
    if (hasDeleted) await this.run(11_000);
  }

  #isInLog(saved: Buffer, log: Log): boolean {
    const [first] = batches(saved);
    const { baseOffset, partitionLeaderEpoch } = first!;
    // Use the highest epoch among the replicas. Compaction can remove the first batches of an epoch before a follower
    // fetches them, so that the follower takes their offsets for the previous epoch.
    const epochs = this.nodes.map((node) =>
      node.broker.replicas.get(log.topicPartition).log.epochForOffset(baseOffset),
    );
    return baseOffset < log.logEndOffset && Math.max(...epochs.map((epoch) => epoch ?? -1)) === partitionLeaderEpoch;
  }

  /**
   * A broker that was down reports the log of a deleted topic if its metadata log no longer goes back to the deletion.
   * This deletes such logs, as an operator would.
   */
  async dismissDeletedTopics({ machine: { disk } }: Node, ledger: Ledger): Promise<void> {
    if (baseOffsetsIn(disk, `${LOG_DIRS[0]}/__cluster_metadata-0`)[0] === 0) return;
    const existing = [...ledger.topics.values()].flatMap(({ state, topicId }) => (state === 'exists' ? topicId : []));
    const strays = LOG_DIRS.flatMap((logDir) =>
      disk.startup.list(logDir).map(({ name }) => `${logDir}/${name}`),
    ).filter((path) => path.endsWith('-stray') && !existing.includes(topicIdIn(disk, path).topicId));
    for (const path of strays) await this.finish(disk.remove(path));
    if (strays.length > 0) await this.run(11_000);
  }

  /** Checks that every replica of an uncompacted topic has all offsets, so that none depends on the leader's copy. */
  async checkReplicas(ledger: Ledger): Promise<void> {
    for (const { id, broker } of this.nodes) {
      if (broker.problems().length > 0) throw new Violation(`unhealthy: broker ${id}: ${broker.problems()}`);
      for (const place of existingPartitions(ledger).filter(({ topic }) => topic === 'plain')) {
        const { log } = broker.replicas.get(place);
        for (let offset = log.logStartOffset; offset < log.logEndOffset;) {
          const read = log.read(offset, { maxBytes: 1, minOneMessage: true, isolation: 'logEnd' });
          const [batch] = batches(Buffer.concat((await this.finish(read)).records));
          if (batch === undefined || batch.baseOffset > offset || batch.count === 0 || !batch.isValid()) {
            throw new Violation(`incomplete replica: broker ${id} lacks ${partitionName(place)}:${offset}`);
          }
          offset = batch.nextOffset;
        }
      }
    }
  }
}

/** @param rounds each round has five seconds of faults, and then damages a file */
export async function runStorageCluster(seed: number, rounds = 4): Promise<FaultCounts> {
  const world = new StorageCluster(seed, [1, 1000]);
  const features = featuresOf(seed);
  await world.boot(IDS, IDS, { ...SETTINGS, ...settingsFor(features), ...CLUSTER_SETTINGS });
  const ledger = newLedger();
  const client = world.newClient(CLIENT);
  const workload = new Workload(world, ledger, () => client, IDS.length);
  await world.finish(workload.begin(features));
  let isCalm = true;
  world.repeat([300, 2500], () => void (isCalm || world.trouble()));
  const work = async (): Promise<void> => {
    while (!isCalm) {
      await workload.step().catch(async (failure) => {
        if (!(failure instanceof KafkaError || failure instanceof ConnectionError)) throw failure;
        world.tell(failure.message);
        await world.sleep(100);
      });
    }
  };
  const check = async (): Promise<void> => {
    await world.settled('the check ends', new Checker(world, ledger, world.newClient()).check(), CALM_MS);
    await world.recover();
    for (const node of world.nodes) await world.dismissDivergedRecords(node);
    for (const node of world.nodes) await world.dismissDeletedTopics(node, ledger);
    await world.checkReplicas(ledger);
  };
  for (let round = 0; round < rounds; round++) {
    isCalm = false;
    world.fragile = features.isDurable ? world.machines : [world.pick(world.machines)!];
    const working = work();
    working.catch((failure) => world.fail(failure));
    await world.run(5000);
    isCalm = true;
    await world.settled('the last operation ends', working, CALM_MS);
    await world.recover();
    await world.damageOne(ledger);
    await check();
  }
  await world.startWithout(features.isDurable && world.chance(0.5) ? 'journal' : 'directory', ledger, workload);
  await check();
  if (world.chance(0.5)) {
    await world.deleteOnOne(ledger);
    await check();
  }
  await (world.chance(0.6) ? world.deleteOnAll(ledger) : world.damageAll(ledger));
  return { faults: { 'damaged files': rounds } };
}
