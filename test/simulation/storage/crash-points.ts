/**
 * Enumerates the faults of one whole broker with two disks, as SQLite's tests do: a crash before every file operation,
 * an error in every file operation, and damage to every segment. The seed selects the workload and its
 * `Features`. Startup, recovery and shutdown are part of the workload.
 */

import { basename, dirname } from 'node:path/posix';
import { crc32 } from 'node:zlib';
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ACCEPT_LOSS } from '../../../protocol/samsa/schema/accept-loss.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { BrokerConfig } from '../../../src/broker/config/broker-config.ts';
import { topicIdIn } from '../../../src/broker/log/directories/found-logs.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import type { TierFactory } from '../../../src/broker/node/open-tier.ts';
import { Tier } from '../../../src/broker/tier/tier.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { listOffsets } from '../../../src/client/consume/offsets.ts';
import { commitOffsets, committedOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { readReport } from '../../../src/client/samsa/reports.ts';
import { getOrInsert } from '../../../src/common/collections/get-or-insert.ts';
import {
  type FileOperation,
  MemoryFileSystem,
  MUTATIONS,
} from '../../../src/common/platform/files/memory-file-system.ts';
import { PortableFileSystem } from '../../../src/common/platform/files/portable-file-system.ts';
import { type Logger, silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import type { SimulatedMachine } from '../../../src/common/platform/simulation/simulated-machine.ts';
import { InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { waitsOn } from '../../support/disk-profiles/profiles.ts';
import { SimulatedStore } from '../../support/simulated-store.ts';
import { brokerConfig } from '../one-broker.ts';
import { World } from '../world.ts';
import { Checker, type Excuses } from './check.ts';
import {
  baseOffsetsIn,
  copyLog,
  DAMAGES,
  damageFile,
  deleteBelow,
  deleteOfflineBelow,
  derivedFiles,
  moveDirectory,
  offline,
  removeJournal,
  restoreSegment,
  segmentFiles,
  spoilTransactionIndex,
  tearFile,
} from './damage.ts';
import { ownFiles, returnFromKafka } from './hand-over.ts';
import { copyLedger, existingPartitions, type Ledger, markFlushed, newLedger } from './ledger.ts';
import { RefusingDisk } from './refusing-disk.ts';
import { type Features, featuresOf, LOG_DIRS, settingsFor, Workload } from './workload.ts';

/** The number of distinct faults that a run has checked, by kind. */
export interface FaultCounts {
  readonly faults: Readonly<Record<string, number>>;
  /** The digests of the crash states. Different seeds share a few, such as the empty disk. */
  readonly states?: ReadonlySet<number>;
}

const STEPS = 30;
const HAND_OVER_STEPS = 12;
const SOON_MS = 20_000;
/** Long enough for a resumed move to finish, and for each periodic task to run. */
const SETTLE_MS = 800;
/** Long enough for a checkpoint of the high watermarks. */
const CHECKPOINT_MS = 450;
/** A group that has read every record. */
const CAUGHT_UP = 'caught up';
/** Long enough for a running broker to notice deleted segments. */
const HEAD_CHECK_MS = 5500;
/** One in this many recoveries is itself crashed at every point. */
const NESTING = 100;
/** `FAULT` is a regular expression that restricts a run to some faults, by the names in its report. */
const SELECTED = new RegExp(process.env.FAULT ?? '');
/** `STRIDE` samples one in this many faults, to try more workloads in the same time. */
const STRIDE = Number(process.env.STRIDE ?? 1);
const configs = new Map<string, BrokerConfig>();

/** Everything that outlives a broker process. */
interface State {
  readonly features: Features;
  readonly disk: MemoryFileSystem;
  readonly objects: ReadonlyMap<string, Buffer>;
  readonly ledger: Ledger;
  /** The machine's wall-clock time. */
  readonly nowMs: number;
}

/** One machine, whose broker the caller starts and stops. */
class Bench extends World {
  readonly machine: SimulatedMachine;
  readonly features: Features;
  readonly ledger: Ledger;
  readonly store = new SimulatedStore(this.random);
  readonly workload: Workload;
  /** The error that made the broker exit, if any. */
  exit: unknown;
  #isWanted = false;
  #broker: Broker | undefined;
  #client: Cluster | undefined;

  /** @param state continues from a copy of this state; by default, the machine is empty */
  constructor(seed: number, state?: State, features = state?.features ?? featuresOf(seed)) {
    super(seed);
    this.features = features;
    this.ledger = state === undefined ? newLedger() : copyLedger(state.ledger);
    this.workload = new Workload(this, this.ledger, () => this.client, 1);
    for (const [key, bytes] of state?.objects ?? []) this.store.objects.set(key, bytes);
    const config = getOrInsert(configs, JSON.stringify(this.features), () => brokerConfig(settingsFor(this.features)));
    const onFatal = (failure: unknown): void => {
      this.exit ??= failure;
    };
    this.machine = this.add('node1', async (ports) => {
      if (!this.#isWanted) return;
      const { refusals } = features;
      const refusing = refusals && new RefusingDisk(ports.fs, refusals, ports.random);
      const fs = refusing === undefined ? ports.fs : new PortableFileSystem(refusing, waitsOn(ports.clock));
      const options = { ...ports, fs, config, logger: loggerOf(this), executor: new InlineExecutor(ports), onFatal };
      const makeTier: TierFactory = (tier) => Tier.open({ ...tier, store: this.store.connect(ports.clock) });
      this.#broker = await Broker.start({ ...options, makeTier }).catch((failure) => void onFatal(failure));
    });
    this.machine.kill();
    if (state !== undefined) {
      this.machine.disk.forkFrom(state.disk);
      this.machine.clockSkewMs = state.nowMs - this.time.now();
    }
    this.#isWanted = true;
  }

  /** Captures the state, as if the broker were killed now. */
  capture(): State {
    const disk = new MemoryFileSystem({ tracksDurability: true });
    disk.forkFrom(this.machine.disk);
    const nowMs = this.time.now() + this.machine.clockSkewMs;
    return {
      features: this.features,
      disk,
      objects: new Map(this.store.objects),
      ledger: copyLedger(this.ledger),
      nowMs,
    };
  }

  /** Lets the partition start at `offset`, because an operator has deleted the earlier segments. */
  allowStartAt(partition: string, offset: number): void {
    const place = existingPartitions(this.ledger).find((each) => partitionName(each) === partition)!;
    place.mayStartAt = Math.max(place.mayStartAt, offset);
  }

  /** Takes a log offline as a bug in the broker would. */
  failLog(place: TopicPartition): void {
    this.#broker!.replicas.get(place).log.compactable.fail(new TypeError('a simulated bug'));
  }

  get client(): Cluster {
    this.#client ??= this.#broker!.localClient().cluster;
    return this.#client;
  }

  /** Kills the broker if it is running, and starts it. */
  async boot(): Promise<void> {
    this.machine.kill();
    this.exit = this.#broker = this.#client = undefined;
    this.start(this.machine);
    await this.#untilOrExit('the broker starts', () => this.#broker !== undefined);
  }

  async stop(): Promise<void> {
    this.tell('graceful shutdown');
    if (this.#broker !== undefined) await this.perform('the broker stops', this.#broker.stop());
  }

  /** Runs until `work` settles. Rejects if it does, or if the broker exits. */
  async perform(what: string, work: Promise<unknown>): Promise<void> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    work.then(settled, settled);
    await this.#untilOrExit(what, () => isSettled);
    await work;
  }

  /**
   * Starts the broker and runs the workload.
   * @param afterStep returns true to end the workload early
   * @param firstStep 0 on an empty machine
   */
  async work(afterStep: () => Promise<boolean> | boolean, firstStep = 0): Promise<void> {
    let step: number | undefined = firstStep;
    while (step !== undefined) step = await this.workUntilRestart(afterStep, step);
  }

  /** Like `work`, but returns the next step as soon as the workload wants a restart, or undefined at its end. */
  async workUntilRestart(afterStep: () => Promise<boolean> | boolean, firstStep: number): Promise<number | undefined> {
    const { workload } = this;
    await this.boot();
    if (firstStep === 0) await this.perform('topics are created', workload.begin(this.features));
    for (let step = firstStep; step < STEPS && !(await afterStep()); step++) {
      const dice = this.random.float();
      if (dice < 0.06) {
        await this.stop();
        markFlushed(this.ledger);
      }
      if (dice < 0.12) return step + 1;
      await this.perform('an operation ends', workload.step());
    }
    return undefined;
  }

  /** Runs until the broker is healthy, or until it is not. */
  untilHealthy(isHealthy: boolean): Promise<void> {
    const what = `the broker is ${isHealthy ? 'healthy' : 'unhealthy'}`;
    return this.#untilOrExit(what, () => (this.#broker!.problems().length === 0) === isHealthy);
  }

  /** Checks the running broker against the ledger. */
  async check(excuses: Excuses = {}): Promise<void> {
    const checker = new Checker(this, this.ledger, this.client, excuses);
    await this.perform('the check ends', checker.check());
    const problems = this.#broker!.problems();
    if (excuses.lostJournal === true) {
      const report = readReport(this.client, 1, 'losses');
      await this.perform('the losses are reported', report);
      const reported = new Set((await report)?.map(partitionName));
      const silent = [...checker.withLoss].find((name) => !reported.has(name));
      if (silent !== undefined) throw new Violation(`silent loss: the broker reports none in ${silent}`);
      return;
    }
    if (excuses.damaged === undefined && problems.length > 0) throw new Violation(`unhealthy: ${problems}`);
    const isReported = problems.length > 0 || checker.hasSeenCorruption || excuses.isSalvaged === true;
    if (checker.withLoss.size > 0 && !isReported) throw new Violation('silent loss: the broker reports no problem');
  }

  /** Commits the end offsets for a group. */
  async catchUp(): Promise<void> {
    const places = existingPartitions(this.ledger);
    const commit = async (): Promise<void> => {
      const ends = await listOffsets(this.client, places, LATEST_TIMESTAMP);
      const offsets = places.map((place) => ({
        topic: place.topic,
        partition: place.partition,
        offset: ends.get(partitionName(place))!,
      }));
      await commitOffsets(this.client, CAUGHT_UP, offsets);
    };
    await this.perform('a group catches up', commit());
  }

  /** That group must not be left beyond the end of a partition, where it would skip new records. */
  async checkNotAhead(name: string): Promise<void> {
    // A mirror's groups may be ahead of its records.
    const places = existingPartitions(this.ledger).filter(
      (each) => partitionName(each) === name && each.topic !== 'mirrored',
    );
    const check = async (): Promise<void> => {
      const end = (await listOffsets(this.client, places, LATEST_TIMESTAMP)).get(name) ?? 0;
      const { offset = -1 } = (await committedOffsets(this.client, CAUGHT_UP, places)).get(name) ?? {};
      if (offset > end) {
        throw new Violation(`a group would skip records: it is at ${name}:${offset}, beyond the end ${end}`);
      }
    };
    await this.run(50);
    await this.perform('the group is checked', check());
  }

  async #untilOrExit(what: string, isTrue: () => boolean): Promise<void> {
    await this.until(what, () => this.exit !== undefined || isTrue(), SOON_MS);
    if (this.exit !== undefined) throw new Violation(`the broker exits: ${this.exit}`, { cause: this.exit });
  }
}

interface CrashPoint extends State {
  readonly name: string;
}

/** Collects the failures of a run, so that one failure does not hide others. */
class Findings {
  readonly #byKind = new Map<string, { count: number; readonly example: string }>();

  async note(fault: string, run: () => Promise<void>): Promise<void> {
    if (!SELECTED.test(fault)) return;
    try {
      await run();
    } catch (failure) {
      const message = failure instanceof Error ? failure.message : String(failure);
      const kind = message.replace(/\d+/g, '').slice(0, 30);
      const found = this.#byKind.get(kind) ?? { count: 0, example: `${message} [${fault}]` };
      this.#byKind.set(kind, { ...found, count: found.count + 1 });
    }
  }

  throwIfAny(): void {
    const lines = [...this.#byKind.values()].map(({ count, example }) => `${count} × ${example}`);
    if (lines.length > 0) throw new Violation(lines.join('\n'));
  }
}

/**
 * Kills the broker, and separately cuts its power, before each operation that changes a disk.
 * @param stride checks only one in this many crash points
 */
export async function runCrashPoints(seed: number, stride = STRIDE, features = featuresOf(seed)): Promise<FaultCounts> {
  const { isDurable } = features;
  const findings = new Findings();
  const states = new Set<number>();
  let recoveries = 0;

  const watch = (bench: Bench, prefix: string): CrashPoint[] => {
    const points: CrashPoint[] = [];
    let count = 0;
    bench.machine.disk.onOperation = (operation, path) => {
      if (!mayChangeDisk(operation) || (++count + seed) % stride !== 0) return;
      points.push({ name: `${prefix}${count} ${operation} ${path}`, ...bench.capture() });
    };
    return points;
  };

  const crashAt = async (point: CrashPoint, lostPowerBefore?: boolean): Promise<void> => {
    for (const losesPower of [false, true]) {
      const name = `${point.name}, ${losesPower ? 'power cut' : 'kill'}`;
      if (!SELECTED.test(name) && !process.env.FAULT?.includes('then')) continue;
      const disk = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(crc32(name)) });
      disk.forkFrom(point.disk);
      if (losesPower) disk.crash();
      const digest = digestOf(disk, '/', point.ledger.counter);
      if (states.has(digest)) continue;
      states.add(digest);
      const hasLostPower = losesPower || lostPowerBefore === true;
      const isNested = lostPowerBefore === undefined && ++recoveries % NESTING === 0;
      const newBench = () => new Bench(seedFor(name), { ...point, disk });
      await findings.note(name, async () => {
        const bench = newBench();
        await bench.boot();
        await bench.check({ lostUnflushed: hasLostPower && !isDurable });
      });
      if (!isNested) continue;
      const bench = newBench();
      const nested = watch(bench, `${name}, then `);
      // The check above has reported any failure to start.
      await bench.boot().catch(() => {});
      for (const each of nested) await crashAt(each, hasLostPower);
    }
  };

  const bench = new Bench(seed, undefined, features);
  const points = watch(bench, '');
  const drain = async (): Promise<boolean> => {
    for (const point of points.splice(0)) await crashAt(point);
    return false;
  };
  await bench.work(drain);
  if (features.refusals !== undefined) {
    // Few workloads delete a topic by chance.
    for (const name of [...bench.ledger.topics.keys()]) {
      await bench.perform('the topic is re-created', bench.workload.recreate(name));
    }
    await drain();
    bench.machine.disk.onOperation = undefined;
    await bench.check();
  }
  await bench.stop();
  await drain();
  findings.throwIfAny();
  return { faults: { 'crash states': states.size }, states };
}

/** Like `runCrashPoints`, on disks whose renames and removals fail for a while, or with EXDEV. */
export function runRefusals(seed: number, stride = STRIDE): Promise<FaultCounts> {
  return runCrashPoints(seed, stride, { ...featuresOf(seed), refusals: seed % 3 === 0 ? 'busy' : 'image' });
}

/** A start of the broker during a workload. Every bench that continues from it performs the same operations. */
interface Restart {
  readonly seed: number;
  readonly step: number;
  readonly state?: State;
}

interface Operation {
  readonly operation: FileOperation;
  readonly path: string;
  readonly restart: Restart;
  /** The number of operations between the restart and this one. */
  readonly index: number;
}

/** Runs a workload without faults. Each process gets a new bench, so that a replay can skip the earlier processes. */
async function recordOperations(seed: number): Promise<{ operations: Operation[]; end: State }> {
  const operations: Operation[] = [];
  for (let next: Restart = { seed, step: 0 }; ;) {
    const restart = next;
    const bench = new Bench(restart.seed, restart.state);
    let index = 0;
    bench.machine.disk.onOperation = (operation, path) => {
      operations.push({ operation, path, restart, index: index++ });
    };
    const step = await bench.workUntilRestart(() => false, restart.step);
    if (step === undefined) {
      await bench.stop();
      return { operations, end: bench.capture() };
    }
    next = { seed: seedFor(`${seed} ${step}`), step, state: bench.capture() };
  }
}

/**
 * Fails each file operation once. The operator then repairs the disk and restarts the broker, and later reboots.
 * @param stride fails only one in this many operations
 */
export async function runDiskErrors(seed: number, stride = STRIDE): Promise<FaultCounts> {
  const { isDurable } = featuresOf(seed);
  const { operations, end } = await recordOperations(seed);
  const findings = new Findings();
  const random = seededRandom(seed);
  let errors = 0;
  for (const [at, { operation, path, restart, index: target }] of operations.entries()) {
    const dice = random.float();
    const code = random.float() < 0.5 ? 'EIO' : 'ENOSPC';
    const isKilled = random.float() < 0.5;
    if (dice * stride >= 1) continue;
    await findings.note(`${at} ${operation} ${path}`, async () => {
      const bench = new Bench(restart.seed, restart.state);
      const { disk } = bench.machine;
      let count = 0;
      let failed: string | undefined;
      disk.onOperation = (actual, actualPath) => {
        if (count++ !== target) return;
        failed = `${actual} of ${actualPath}`;
        bench.tell(`${failed} fails`);
        disk.inject({ operation, code: mayChangeDisk(operation) ? code : 'EIO', times: 1 });
      };
      let stepsLeft = 2;
      // Anything may fail until the restart, but whatever is acknowledged must last.
      const tell = (failure: unknown) => bench.tell(String(failure));
      await bench.work(() => count > target && stepsLeft-- === 0, restart.step).catch(tell);
      if (!isKilled || count <= target) {
        bench.exit = undefined;
        await bench.stop().catch(tell);
      }
      disk.onOperation = undefined;
      if (failed !== `${operation} of ${path}`) throw new Error(`the replay diverged: it reached ${failed}`);
      errors++;
      await bench.boot();
      await bench.run(SETTLE_MS);
      await bench.check();
      if (!isKilled) await bench.stop();
      bench.machine.kill();
      if (isDurable || !isKilled) disk.crash();
      else disk.remount();
      await bench.boot();
      await bench.check();
    });
  }
  await failLogs(seed, end, findings, stride);
  findings.throwIfAny();
  return { faults: { 'injected errors': errors } };
}

/** Fails each log for a reason other than its disk. Its topic is then re-created, or the machine is rebooted. */
async function failLogs(seed: number, state: State, findings: Findings, stride: number): Promise<void> {
  const places = existingPartitions(state.ledger);
  for (const at of places.keys()) {
    for (const isRecreated of at % stride === 0 ? [true, false] : []) {
      await findings.note(
        `a bug in ${partitionName(places[at]!)}, ${isRecreated ? 're-create' : 'reboot'}`,
        async () => {
          const bench = new Bench(seedFor(`${seed} bug ${at}`), state);
          const place = existingPartitions(bench.ledger)[at]!;
          await bench.boot();
          // The first append is flushed to the segment, and the next ones go to the journal.
          for (const _ of [1, 2]) await bench.perform('a produce ends', bench.workload.produce(place));
          bench.failLog(place);
          if (isRecreated) {
            await bench.perform('the topic is re-created', bench.workload.recreate(place.topic));
            await bench.check();
          } else await bench.stop();
          bench.machine.losePower();
          await bench.boot();
          await bench.check({ lostUnflushed: !state.features.isDurable });
        },
      );
    }
  }
}

/** A removed partition directory keeps the broker unhealthy, until it is put back or its loss is accepted. */
async function removeLog(seed: number, state: State, directory: string): Promise<void> {
  const aside = `${dirname(directory)}/aside`;
  const removed = new Bench(seed, state);
  await moveDirectory(removed.machine.disk, directory, aside);
  for (const _ of [1, 2]) {
    await removed.boot();
    await removed.run(SETTLE_MS);
    await removed.untilHealthy(false);
  }
  const restored = new Bench(seed, removed.capture());
  await moveDirectory(restored.machine.disk, aside, directory);
  await restored.boot();
  await restored.check();
  const [topic, partition] = basename(directory).split('-');
  await acceptLoss(removed, { topic: topic!, partition: Number(partition) });
  await removed.untilHealthy(true);
  await removed.checkNotAhead(basename(directory));
}

/** Removes a journal after a power failure that follows a checkpoint of the high watermarks, but precedes a flush. */
async function loseJournal(seed: number, state: State, logDir: string): Promise<void> {
  const bench = new Bench(seedFor(`${seed} journal ${logDir}`), state, { ...state.features, journalsAll: true });
  await bench.boot();
  const checkpointedMs = bench.time.monotonic() + CHECKPOINT_MS;
  for (const place of existingPartitions(bench.ledger)) {
    for (const _ of [1, 2, 3]) await bench.perform('a produce ends', bench.workload.produce(place));
  }
  await bench.until('the checkpoint is written', () => bench.time.monotonic() >= checkpointedMs, SOON_MS);
  bench.machine.losePower();
  await removeJournal(bench.machine.disk, logDir);
  for (const _ of [1, 2]) {
    await bench.boot();
    await bench.check({ lostJournal: true });
  }
}

async function acceptLoss(bench: Bench, { topic, partition }: TopicPartition): Promise<void> {
  const accepted = bench.client.any().then((link) => link.send(ACCEPT_LOSS, { topic, partition }));
  await bench.perform('the loss is accepted', accepted);
}

/**
 * Loses, shortens and corrupts each segment: after a kill, after a kill and a reboot, after both once the broker was
 * idle, after a graceful shutdown, and while the other disk has a copy of the log. Hides each partition's directory, and
 * removes each journal after a power failure. Tearing any other file must have no effect, and neither must losing or
 * changing a transaction index.
 */
export async function runDamagedFiles(seed: number, stride = STRIDE): Promise<FaultCounts> {
  const bench = new Bench(seed);
  let step = 0;
  await bench.work(() => {
    // Leave the tiered topic with segments that are not uploaded.
    if (++step === STEPS / 2) bench.store.faults.capacityBytes = 0;
    return false;
  });
  await bench.run(SETTLE_MS);
  await bench.catchUp();
  // Leave the logs unflushed, or in the middle of a roll or a compaction.
  for (const place of existingPartitions(bench.ledger)) {
    for (const _ of [1, 2]) await bench.perform('a produce ends', bench.workload.produce(place));
  }
  const kill = bench.capture();
  const reboot = bench.capture();
  reboot.disk.remount();
  const powerCut = bench.capture();
  powerCut.disk.crash();
  await bench.catchUp();
  await bench.run(CHECKPOINT_MS);
  const idleKill = bench.capture();
  const idlePowerCut = bench.capture();
  idlePowerCut.disk.crash();
  await bench.stop();
  const shutdown = bench.capture();
  const findings = new Findings();
  const { isDurable } = bench.features;
  let count = 0;
  let checked = 0;
  const idle = { 'idle kill': idleKill, ...(isDurable && { 'idle power cut': idlePowerCut }) };
  for (const [how, state] of Object.entries({
    kill,
    reboot,
    ...idle,
    shutdown,
    duplicate: shutdown,
    future: shutdown,
  })) {
    const copy = how === 'duplicate' || how === 'future' ? how : undefined;
    for (const { partition, path, isActive, batchCount } of segmentFiles(state.disk)) {
      for (const damage of DAMAGES) {
        // Until the high watermark is checkpointed, nothing records where the log of a killed broker ended, and after a
        // reboot, a corrupt last batch may be a torn write (docs/maintainers/storage.md).
        const movesEnd =
          !damage.includes('flip') || (damage.includes('base offset') && (damage.includes('last') || batchCount === 1));
        if ((state === kill || state === reboot) && isActive && movesEnd) continue;
        if (state === reboot && (!damage.includes('flip') || damage.includes('the last base') || batchCount === 1)) {
          continue;
        }
        if (how in idle && !isActive) continue;
        // Startup chooses between the copies without reading them.
        if (copy !== undefined && damage.startsWith('flip')) continue;
        if ((++count + seed) % stride !== 0) continue;
        checked++;
        await findings.note(`${how}, ${damage} ${path}`, async () => {
          const damaged = new Bench(seed + count, state);
          const { disk } = damaged.machine;
          const copied = copy === undefined ? path : await copyLog(disk, path, copy);
          const isDeletion = copy === undefined && damage.startsWith('lose') && !isActive && isOldest(disk, path);
          if (isDeletion) damaged.allowStartAt(partition, baseOffsetsIn(disk, dirname(path))[1]!);
          await damageFile(disk, copy === 'future' ? copied : path, damage);
          // A second restart must not forget the damage.
          for (const _ of [1, 2]) {
            await damaged.boot();
            if (copy !== undefined) await damaged.run(SETTLE_MS);
            // After a reboot, damage to an unflushed batch cannot be told from a lost write.
            const isSalvaged = state === reboot && !isDurable && hasSalvageFile(disk, dirname(path));
            const excuses = { damaged: partition, ...(isSalvaged && { isSalvaged, lostUnflushed: true }) };
            await damaged.check(copy === undefined && !isDeletion ? excuses : {});
            if (isActive) await damaged.checkNotAhead(partition);
          }
        });
      }
    }
  }
  for (const { path, isActive } of segmentFiles(shutdown.disk)) {
    if (isActive || isOldest(shutdown.disk, path) || (++count + seed) % stride !== 0) continue;
    checked++;
    await findings.note(`lose and later restore ${path}`, async () => {
      const damaged = new Bench(seed + count, shutdown);
      await damageFile(damaged.machine.disk, path, 'lose');
      await damaged.boot();
      await damaged.stop();
      const restored = new Bench(seedFor(`${seed} restore ${count}`), damaged.capture());
      await restoreSegment(restored.machine.disk, path, shutdown.disk.startup.readFile(path)!);
      await restored.boot();
      await restored.check();
    });
  }
  for (const logDir of isDurable ? LOG_DIRS : []) {
    checked++;
    await findings.note(`remove the journal of ${logDir}`, () => loseJournal(seed, shutdown, logDir));
  }
  for (const [how, state] of Object.entries({ kill, ...(isDurable && { 'power cut': powerCut }), shutdown })) {
    for (const { partition, path, isActive } of segmentFiles(state.disk)) {
      if (!isActive || (++count + seed) % Math.ceil(stride / 4) !== 0) continue;
      checked++;
      await findings.note(`${how}, remove the directory of ${partition}`, () =>
        removeLog(seed + count, state, dirname(path)),
      );
    }
  }
  for (const [how, state] of Object.entries({ kill, reboot, shutdown, running: kill })) {
    for (const { partition, path } of segmentFiles(state.disk)) {
      const offset = Number.parseInt(path.slice(-24), 10);
      const isFirst = offset === baseOffsetsIn(state.disk, dirname(path))[0];
      if (isFirst || partition.startsWith('tiered') || (++count + seed) % stride !== 0) continue;
      checked++;
      await findings.note(`${how}, delete the segments before ${path}`, async () => {
        const freed = new Bench(seed + count, state);
        const { disk } = freed.machine;
        freed.allowStartAt(partition, offset);
        if (how === 'running') {
          await freed.boot();
          await freed.perform('the files are deleted', deleteBelow(disk, dirname(path), offset));
          await freed.run(HEAD_CHECK_MS);
          await freed.check();
        } else await deleteOfflineBelow(disk, dirname(path), offset);
        await freed.boot();
        await freed.check();
      });
    }
  }
  for (const path of derivedFiles(shutdown.disk)) {
    // There are few such files, so a sample needs more of them.
    if ((++count + seed) % Math.ceil(stride / 4) !== 0) continue;
    for (const damage of path.endsWith('.txnindex') ? ['tear', 'lose', 'change'] : ['tear']) {
      checked++;
      await findings.note(`${damage} ${path}`, async () => {
        const damaged = new Bench(seed + count, shutdown);
        const { disk } = damaged.machine;
        if (damage === 'tear') await tearFile(disk, path);
        else await offline(disk, path, (copy) => spoilTransactionIndex(copy, path, damage === 'lose'));
        await damaged.boot();
        await damaged.check();
      });
    }
  }
  findings.throwIfAny();
  return { faults: { 'damaged files': checked } };
}

function hasSalvageFile(disk: MemoryFileSystem, directory: string): boolean {
  const owner = `.${topicIdIn(disk, directory).topicId}.${directory.split('-').at(-1)}.`;
  return disk.startup.list(dirname(directory)).some(({ name }) => name.includes(owner));
}

/** Whether losing a segment counts as a deletion. A tiered log's oldest records are not in its first segment. */
function isOldest(disk: MemoryFileSystem, path: string): boolean {
  return !path.includes('/tiered-') && Number.parseInt(path.slice(-24), 10) === baseOffsetsIn(disk, dirname(path))[0];
}

/**
 * Pretends that Apache Kafka, which ignores Samsa's own files, has run the later part of the workload. No damage may be
 * reported afterwards.
 */
export async function runHandOvers(seed: number): Promise<FaultCounts> {
  const bench = new Bench(seed);
  const earlier: ReturnType<typeof ownFiles>[] = [];
  let step = 0;
  await bench.work(() => {
    if (++step % HAND_OVER_STEPS === 0) earlier.push(ownFiles(bench.machine.disk));
    return false;
  });
  await bench.run(SETTLE_MS);
  await bench.stop();
  const findings = new Findings();
  for (const [at, files] of earlier.entries()) {
    await findings.note(`Apache Kafka from step ${(at + 1) * HAND_OVER_STEPS}`, async () => {
      const back = new Bench(seedFor(`${seed} hand-over ${at}`), bench.capture());
      await returnFromKafka(back.machine.disk, files);
      // The second startup follows a kill, and trusts Samsa's own files again.
      for (const _ of [1, 2]) {
        await back.boot();
        await back.check();
      }
    });
  }
  findings.throwIfAny();
  return { faults: { 'hand-overs': earlier.length } };
}

/**
 * A seed for a bench that continues another one. With the same seed, it would generate the same topic IDs again, and
 * the same incarnation ID, so the controller would take the new broker for the one that has shut down.
 */
function seedFor(name: string): number {
  return crc32(name) % 2 ** 30;
}

/** Opening a file may create or truncate it. */
function mayChangeDisk(operation: FileOperation): boolean {
  return operation === 'open' || MUTATIONS.has(operation);
}

function digestOf(disk: MemoryFileSystem, directory: string, digest: number): number {
  return disk.startup.list(directory).reduce(
    (sum, { name, isDirectory }) => {
      const path = `${directory}/${name}`;
      const named = crc32(path, sum);
      if (isDirectory) return digestOf(disk, path, named);
      const bytes = disk.startup.readFile(path)!;
      return bytes.length === 0 ? named : crc32(bytes, named);
    },
    crc32(disk.session(), digest),
  );
}

/** Adds the broker's log to the story when a seed is replayed. */
export function loggerOf(world: World): Logger {
  if (process.env.SEED === undefined) return silentLogger;
  const tell = (fields: object, message: string): void =>
    world.tell(`  ${message} ${JSON.stringify(fields, (_, value) => (value instanceof Error ? `${value}` : value))}`);
  const logger: Logger = { debug() {}, info: tell, warn: tell, error: tell, child: () => logger };
  return logger;
}
