/** Checks that deleting many topics neither delays other changes nor rewrites files repeatedly. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import * as api from '../../support/apis.ts';
import { RawClient } from '../../support/raw-client.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, NOW, TOPIC_ID } from '../log/fixture.ts';

const TOPICS = Array.from({ length: 100 }, (_, i) => `deleted-${i}`);
const OTHER_ID = '55dNGOzVT6ijysFoMnMvDQ';

/**
 * A file system that counts how often each file is replaced, and can block the renaming of deleted logs until it is
 * released.
 */
class WatchedFileSystem extends MemoryFileSystem {
  readonly replaced = new Map<string, number>();
  readonly released: Promise<void>;
  release = (): void => {};
  isHolding = false;

  constructor() {
    super();
    this.released = new Promise((resolve) => {
      this.release = resolve;
    });
  }

  override async replaceFile(path: string, data: Buffer | string): Promise<void> {
    this.replaced.set(path, (this.replaced.get(path) ?? 0) + 1);
    await super.replaceFile(path, data);
  }

  override async rename(from: string, to: string): Promise<void> {
    if (this.isHolding && to.endsWith('-delete')) await this.released;
    await super.rename(from, to);
  }
}

async function startBroker(fs: MemoryFileSystem): Promise<RawClient> {
  const { config } = loadBrokerConfig({ set: ['listeners=PLAINTEXT://127.0.0.1:0', 'log.dirs=/data'] });
  const broker = await Broker.start({ config, logger: silentLogger, fs });
  const client = await RawClient.connect(broker.boundListeners[0]!.port);
  onTestFinished(async () => {
    client.close();
    await broker.stop();
  });
  return client;
}

async function create(client: RawClient, names: readonly string[]): Promise<void> {
  const topics = names.map((name) => ({ name, numPartitions: 2, replicationFactor: 1 }));
  const response = await client.request(api.createTopics, 7, { topics });
  expect(response.topics.map(({ errorCode }) => errorCode)).toEqual(names.map(() => ErrorCode.NONE));
}

async function openLogs(fs: MemoryFileSystem): Promise<LogManager> {
  const clock = new SimulatedClock(NOW);
  const configFor = () => defaultLogConfig;
  return LogManager.open({ dirs: ['/data'], fs, clock, logger: silentLogger, configFor });
}

describe('deleting many topics', () => {
  it('does not delay unrelated metadata changes, such as creating another topic', async () => {
    const fs = new WatchedFileSystem();
    const client = await startBroker(fs);
    await create(client, TOPICS);
    fs.isHolding = true;
    const topics = TOPICS.map((name) => ({ name }));
    const { responses } = await client.request(api.deleteTopics, 6, { topics });
    expect(responses.map(({ errorCode }) => errorCode)).toEqual(TOPICS.map(() => ErrorCode.NONE));
    // Creating a topic must succeed even though the deleted logs are still waiting to be renamed.
    await create(client, ['another']);
    const again = create(client, [TOPICS[99]!]);
    fs.release();
    await again;
  });

  it('writes each checkpoint file only once', async () => {
    const fs = new WatchedFileSystem();
    const logs = await openLogs(fs);
    const partitions = TOPICS.map((topic) => ({ topic, partition: 0 }));
    for (const tp of [...partitions, { topic: 'kept', partition: 0 }]) {
      const log = await logs.getOrCreate(tp, TOPIC_ID);
      await append(log, batch(['a', 'b']));
      await log.flush();
      log.updateHighWatermark(2);
      log.incrementLogStartOffset(1);
    }
    await logs.checkpointOffsets();
    await logs.checkpointHighWatermarks();
    fs.replaced.clear();
    await logs.delete(partitions);
    expect(Object.fromEntries(fs.replaced)).toEqual({
      '/data/.samsa-logs': 1,
      '/data/recovery-point-offset-checkpoint': 1,
      '/data/replication-offset-checkpoint': 1,
      '/data/log-start-offset-checkpoint': 1,
    });
    const text = String(await fs.readFile('/data/log-start-offset-checkpoint'));
    expect(text).toMatch(/^0\n2\nkept 0 1\n#crc32c 0 \d+\n$/);
    await logs.close();
  });

  it('makes new topics with the same names wait until the old logs have been deleted', async () => {
    const fs = new WatchedFileSystem();
    const logs = await openLogs(fs);
    const partitions = TOPICS.map((topic) => ({ topic, partition: 0 }));
    for (const tp of partitions) await append(await logs.getOrCreate(tp, TOPIC_ID), batch(['old']));
    const deleted = logs.delete(partitions);
    const created = await Promise.all(partitions.map((tp) => logs.getOrCreate(tp, OTHER_ID)));
    await deleted;
    expect(created.map(({ topicId, logEndOffset }) => [topicId, logEndOffset])).toEqual(
      TOPICS.map(() => [OTHER_ID, 0]),
    );
    // On a disk with sharing violations, the logs are created in any order.
    expect([...logs.all()].map((log) => created.indexOf(log)).sort((a, b) => a - b)).toEqual([...created.keys()]);
    await logs.close();
  });
});
