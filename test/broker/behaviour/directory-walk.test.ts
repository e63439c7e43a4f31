/**
 * Runs a node with two disks through random sequences of restarts. Each time, the node starts either with the correct
 * disks or with disks that are swapped, missing, empty or stale copies, and is then shut down cleanly or killed. Each
 * run writes to every partition that is served. Set `SEEDS=1-1000` to run more seeds.
 */
import { expect, it } from 'vitest';
import { Broker } from '../../../src/broker/node/broker.ts';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import {
  type Disk,
  diskAt,
  machineWith,
  type PartitionContents,
  recordsOn,
  served,
  startOn,
} from '../../support/disks.ts';

const PLACES = ['/first', '/second', '/third'];
const STEPS = 7;
const TOPICS = 4;
const PARTITIONS = 2;
const [FIRST = 1, LAST = 20] = (process.env.SEEDS ?? '').split('-').filter(Boolean).map(Number);

const seeds = Array.from({ length: LAST - FIRST + 1 }, (_, index) => FIRST + index);

it.each(seeds)('random changes to the log directories lose no records: seed %i', { tags: 'long' }, async (seed) => {
  const life = new Life(seededRandom(seed));
  await life.startRight();
  for (let step = 0; step < STEPS; step++) await life.go();
  await life.startRight();
});

function withoutMarks(disk: Disk): Disk {
  return new Map(
    [...disk].filter(([path]) => !['.kafka_cleanshutdown', 'replication-offset-checkpoint'].includes(path)),
  );
}

class Life {
  readonly #random: Random;
  /** The current contents of the node's own disks. Changes to the stale copies are discarded. */
  readonly #disks = new Map<string, Disk>([
    ['metadata', new Map()],
    ['data', new Map()],
  ]);
  readonly #copies = new Map<string, Disk>([['empty', new Map()]]);
  /** Records acknowledged while the correct disks were mounted. */
  readonly #written = new Map<string, Set<string>>();
  /** The steps taken so far, for failure messages. */
  readonly #steps: string[] = [];
  #count = 0;
  /** Whether the broker has ever been started with a stale copy of the metadata log during this sequence. */
  #hasForked = false;

  constructor(random: Random) {
    this.#random = random;
  }

  async go(): Promise<void> {
    if (this.#isLucky(0.4)) for (const [name, disk] of this.#disks) this.#copies.set(`old ${name}`, disk);
    if (this.#isLucky(0.3)) return this.startRight();
    const own = [...this.#disks.keys()];
    const names = new Set(PLACES.map(() => this.#pick([...own, ...own, ...this.#copies.keys()])));
    const metadataLogDir = this.#isLucky(0.3) ? { 'metadata.log.dir': this.#pick(PLACES.slice(0, names.size)) } : {};
    const now = await this.#start([...names], metadataLogDir);
    for (const [partition, values] of now ?? []) {
      if (this.#written.has(partition)) expect([partition, values], this.#story).not.toEqual([partition, new Set()]);
    }
  }

  async startRight(): Promise<void> {
    // The broker has run with its real data but a stale copy of the metadata. To go back to the original metadata, do
    // what the broker's error message advises.
    if (this.#hasForked) for (const [name, disk] of this.#disks) this.#disks.set(name, withoutMarks(disk));
    this.#hasForked = false;
    const before = Array.from(this.#written, ([partition, values]): [string, string[]] => [partition, [...values]]);
    const now = await this.#start([...this.#disks.keys()], {}, this.#written);
    for (const [partition, values] of before) {
      // Records written by a run with stale metadata may be present as well.
      expect([...(now?.get(partition) ?? [])], `${partition}${this.#story}`).toEqual(expect.arrayContaining(values));
    }
  }

  /**
   * Starts the broker with the named disks. Returns undefined if the broker refuses to start. Records produced during
   * the run are added to `written`.
   */
  async #start(
    names: readonly string[],
    settings: Record<string, string>,
    written = new Map<string, Set<string>>(),
  ): Promise<PartitionContents | undefined> {
    const disks = names.map((name) => this.#disks.get(name) ?? this.#copies.get(name)!);
    const fs = await machineWith(new Map(disks.map((disk, index) => [PLACES[index]!, disk])));
    const dirs = PLACES.slice(0, names.length);
    const broker = await startOn(fs, { 'log.dirs': dirs.join(), ...settings }).catch((failure: Error) => failure);
    const isRunning = broker instanceof Broker;
    const now = isRunning ? await served(broker) : undefined;
    if (isRunning && names.includes('old metadata')) this.#hasForked = true;
    const isKilled = this.#isLucky(0.4);
    this.#steps.push(
      `${names.join(' + ')} ${JSON.stringify(settings)}: ${isRunning ? `then ${isKilled ? 'killed' : 'stopped'}` : broker.message}`,
    );
    if (isRunning) await this.#write(broker, new Map(now), written);
    if (isRunning && !isKilled) await broker.stop();
    for (const [index, name] of names.entries()) {
      const disk = diskAt(fs, dirs[index]!);
      expect([...recordsOn(disk)], name + this.#story).toEqual(expect.arrayContaining([...recordsOn(disks[index]!)]));
      if (this.#disks.has(name)) this.#disks.set(name, disk);
    }
    if (isRunning) await broker.stop();
    return now;
  }

  async #write(broker: Broker, partitions: PartitionContents, written: Map<string, Set<string>>): Promise<void> {
    const client = broker.localClient();
    const topic = `t${Math.floor(this.#random.float() * TOPICS)}`;
    if (!partitions.has(`${topic}-0`)) {
      await client.createTopics([{ name: topic, numPartitions: PARTITIONS }]);
      for (let partition = 0; partition < PARTITIONS; partition++) partitions.set(`${topic}-${partition}`, new Set());
    }
    for (const [name, values] of partitions) {
      const [, at, partition] = /^(t\d)-(\d)$/.exec(name) ?? [];
      if (at === undefined || values === 'offline') continue;
      const value = `record ${this.#count++}`;
      await client.produce(at, [{ partition: Number(partition), value }]);
      written.set(name, (written.get(name) ?? new Set()).add(value));
    }
  }

  get #story(): string {
    return `\n${this.#steps.join('\n')}\n`;
  }

  #isLucky(chance: number): boolean {
    return this.#random.float() < chance;
  }

  #pick<T>(all: readonly T[]): T {
    return all[Math.floor(this.#random.float() * all.length)]!;
  }
}
