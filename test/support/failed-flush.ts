/** The broker's side of `compat-tests/faults/nemesis/failed-flush.test.ts`, which provides the disks. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { silentLogger } from '../../src/common/platform/logging/logger.ts';
import { InlineExecutor } from '../../src/common/platform/workers/executor.ts';
import * as api from './apis.ts';

const RECORDS = 1000;
const MAX_POLLS = 1200;

export async function moveAcrossFailedFlush(
  from: string,
  to: string,
  disk: Readonly<Record<'fill' | 'free' | 'remount', () => void>>,
): Promise<{ readonly written: number; readonly read: number }> {
  const start = (logDirs: readonly string[]): Promise<Broker> => {
    const { config } = loadBrokerConfig({ set: ['listeners=PLAINTEXT://127.0.0.1:0', `log.dirs=${logDirs.join()}`] });
    const clock = new SystemClock();
    return Broker.start({ config, clock, executor: new InlineExecutor({ clock }), logger: silentLogger });
  };
  let broker = await start([from]);
  await broker.localClient().createTopics([{ name: 'orders', numPartitions: 1 }]);
  const messages = Array.from({ length: RECORDS / 10 }, () => ({ partition: 0, value: 'x'.repeat(4000) }));
  for (let batch = 0; batch < 10; batch++) await broker.localClient().produce('orders', messages);
  await broker.stop();

  broker = await start([from, to]);
  disk.fill();
  const dirs = [{ path: to, topics: [{ name: 'orders', partitions: [0] }] }];
  await broker.localClient().request(api.alterReplicaLogDirs, 2, { dirs });
  await until('a flush fails', () => broker.problems().some((problem) => problem.includes('offline')));
  await broker.stop();
  disk.free();
  broker = await start([from, to]);
  await until('the move completes', () => !existsSync(join(from, 'orders-0')));
  await broker.stop();

  disk.remount();
  broker = await start([from, to]);
  let read = 0;
  for (let count = 1; count > 0; read += count) {
    const [fetched] = await broker
      .localClient()
      .fetch({ partitions: [{ topic: 'orders', partition: 0, offset: read }] });
    count = fetched!.messages.length;
  }
  await broker.stop();
  return { written: RECORDS, read };
}

async function until(what: string, isTrue: () => boolean): Promise<void> {
  for (let polls = 0; !isTrue(); polls++) {
    if (polls === MAX_POLLS) throw new Error(`timed out until ${what}`);
    await sleep(50);
  }
}
