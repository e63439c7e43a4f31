/** A broker with two log directories, for testing replica moves between them. */
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { LogDirMoves } from '../../../src/broker/replication/log-dir-moves.ts';
import type { ReplicaManager } from '../../../src/broker/replication/replica-manager.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, NOW, readAll, TOPIC_ID } from '../log/fixture.ts';

export const ORDERS = { topic: 'orders', partition: 0 };
export const IDS = new Map([
  ['/a', 'AAAAAAAAAAAAAAAAAAAAAA1'],
  ['/b', 'AAAAAAAAAAAAAAAAAAAAAA2'],
]);
export const config = { ...defaultLogConfig, segmentBytes: 500, flushMessages: 1, fileDeleteDelayMs: 1000 };

export const turn = () => new Promise((resolve) => setImmediate(resolve));

/**
 * A broker that can be restarted on the same disk. Its directory assignments are part of the cluster metadata, so they
 * survive restarts.
 */
export class Lives {
  readonly clock = new SimulatedClock(NOW);
  readonly fs: MemoryFileSystem;
  assigned = IDS.get('/a');
  logs!: LogManager;
  moves!: LogDirMoves;
  bytesPerSecond = Number.POSITIVE_INFINITY;
  onAssign: () => void = () => {};
  onReplaced: (log: Log) => void = () => {};

  constructor(tracksDurability: boolean, seed: number) {
    this.fs = new MemoryFileSystem({ tracksDurability, random: seededRandom(seed), now: () => this.clock.now() });
  }

  async begin(): Promise<void> {
    const { clock, fs } = this;
    this.logs = await LogManager.open({
      dirs: [...IDS.keys()],
      directoryIds: IDS,
      fs,
      clock,
      logger: silentLogger,
      configFor: () => config,
      assignedDirectory: () => this.assigned,
    });
    const replica = { topicId: TOPIC_ID, checkOnline: () => {}, replaceLog: (log: Log) => this.onReplaced(log) };
    this.moves = new LogDirMoves({
      logs: this.logs,
      // A stub is enough, because a replica move calls only `get` and `find`. A real replica manager would need
      // metadata and a controller.
      replicas: { get: () => replica, find: () => replica } as unknown as ReplicaManager,
      clock,
      logger: silentLogger,
      maxBytesPerSecond: () => this.bytesPerSecond,
      assign: async ({ directoryId }) => {
        if (fs.isPoweredOff) throw new Error('no power');
        this.assigned = directoryId;
        this.onAssign();
      },
    });
  }

  /** Kills and restarts the broker. */
  async crash(): Promise<void> {
    this.fs.kill();
    await this.begin();
  }

  get log(): Log {
    return this.logs.get(ORDERS)!;
  }

  async names(dir: string): Promise<string[]> {
    return (await this.fs.list(dir)).filter(({ isDirectory }) => isDirectory).map(({ name }) => name);
  }

  async moved(): Promise<void> {
    while (this.logs.futures.get(ORDERS) !== undefined && !this.fs.isPoweredOff) await turn();
  }
}

/** Appends `count` records, and adds the value of each acknowledged record to `acknowledged`. */
export async function write(log: Log, acknowledged: string[], count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const value = `v${acknowledged.length}`;
    await append(log, batch([value]));
    acknowledged.push(value);
  }
}

/** Starts moving a log from `/a` to `/b`, with a throttle that stalls the move. */
export async function beginSlowly(lives: Lives): Promise<{ readonly log: Log; readonly acknowledged: string[] }> {
  await lives.begin();
  const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
  const acknowledged: string[] = [];
  await write(log, acknowledged, 40);
  lives.bytesPerSecond = 1;
  await lives.moves.begin(ORDERS, '/b');
  for (let i = 0; i < 50; i++) await turn();
  return { log, acknowledged };
}

export const valuesOf = async (log: Log): Promise<string[]> => (await readAll(log)).map(([, value]) => value);
