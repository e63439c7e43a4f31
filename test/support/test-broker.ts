import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { Broker, type BrokerOptions } from '../../src/broker/node/broker.ts';
import { BufferPool } from '../../src/common/collections/buffer-pool.ts';
import { type Clock, SystemClock } from '../../src/common/platform/clock.ts';
import { linesLogger } from './lines-logger.ts';
import { RawClient } from './raw-client.ts';
import { type Finish, shared } from './shared.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from './timeouts.ts';

export interface TestBroker {
  readonly broker: Broker;
  readonly port: number;
  readonly directory: string;
  /**
   * Connects to the named listener, or to the first listener if no name is given. The connection is closed when the
   * test ends.
   */
  connect(listener?: string): Promise<RawClient>;
  stop(): Promise<void>;
  /** Restarts the broker on the same directory. Resolves when its coordinators have loaded their state. */
  restart(settings?: Record<string, string>): Promise<TestBroker>;
}

/** Test brokers overwrite freed buffers with this byte, to expose use-after-free bugs. */
export const FREED_BYTE = 0xdd;

const USUAL = {
  listeners: 'PLAINTEXT://127.0.0.1:0',
  // Use fewer partitions, because creating the default 50 would take longer than most consumer group tests take to run.
  'offsets.topic.num.partitions': '5',
  // Let a new transaction wait indefinitely for the markers of the previous one. With the default setting, it would
  // fail with CONCURRENT_TRANSACTIONS after 100 ms.
  'add.partitions.to.txn.retry.backoff.max.ms': String(NEVER_MS),
};

/** Settings for a broker with a separate controller listener. */
export const WITH_CONTROLLER = {
  listeners: 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
  'controller.listener.names': 'CONTROLLER',
};

/**
 * Starts a broker on a free port with a temporary directory. When the test ends, the broker is stopped and the
 * directory is removed. The broker's log messages are appended to `lines`.
 */
export async function startTestBroker(
  settings: Record<string, string> = {},
  directory?: string,
  lines?: string[],
  ports: Partial<Pick<BrokerOptions, 'clock' | 'tracing' | 'observers' | 'logger'>> = {},
  finish: Finish = onTestFinished,
): Promise<TestBroker> {
  const dir = directory ?? (await mkdtemp(join(tmpdir(), 'samsa-test-')));
  const { config } = loadBrokerConfig({
    set: Object.entries({ ...USUAL, 'log.dirs': dir, ...settings }).map(([key, value]) => `${key}=${value}`),
  });
  const buffers = new BufferPool({ overwriteFreed: FREED_BYTE });
  const logged = lines ?? [];
  const watchdog = new SystemClock().after(POLL_TIMEOUT_MS, () =>
    console.error('the broker has not started', { logged, waitingFor: process.getActiveResourcesInfo() }),
  );
  const broker = await Broker.start({ config, logger: linesLogger(logged), buffers, ...ports }).finally(() =>
    watchdog.cancel(),
  );
  const clients: RawClient[] = [];
  const stop = async (): Promise<void> => {
    for (const client of clients) client.close();
    await broker.stop();
  };
  finish(async () => {
    await stop();
    await rm(dir, { recursive: true, force: true });
  });
  // FindCoordinator waits only briefly for a coordinator that is loading, and raw clients do not retry.
  await broker.coordinatorsLoaded();
  const { port } = broker.boundListeners[0]!;
  return {
    broker,
    port,
    directory: dir,
    connect: async (listener) => {
      const bound = broker.boundListeners.find(({ name }) => name === listener);
      const client = await RawClient.connect(bound?.port ?? port);
      clients.push(client);
      return client;
    },
    stop,
    restart: async (changed = settings) => {
      await stop();
      return startTestBroker(changed, dir);
    },
  };
}

/**
 * Like `startTestBroker`, but with the given clock. For example, pass a `StoppedClock` so that no timeout expires on
 * its own.
 */
export function startTestBrokerOn(clock: Clock, settings?: Record<string, string>): Promise<TestBroker> {
  return startTestBroker(settings, undefined, undefined, { clock });
}

/** Returns a `startTestBroker` variant whose brokers are shared between tests (see `shared`). */
export function sharedBrokers(): (settings?: Record<string, string>) => Promise<TestBroker> {
  return shared(
    (settings, finish) => startTestBroker(settings, undefined, undefined, undefined, finish),
    async ({ broker }) => void (await broker.reset()),
  );
}
