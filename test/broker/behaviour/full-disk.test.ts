import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { createFacade } from '../../../src/broker/node/create-facade.ts';
import { urlOf } from '../../../src/common/net/address.ts';
import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { type Logger, silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { HttpServer } from '../../../src/services/http/server/http-server.ts';
import { cli } from '../../cli/commands/support.ts';
import * as api from '../../support/apis.ts';
import { RawClient } from '../../support/raw-client.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const MIB = 1024 * 1024;
const SETTINGS = {
  listeners: 'PLAINTEXT://127.0.0.1:0',
  'offsets.topic.num.partitions': '1',
  'samsa.log.dir.reserve.bytes': String(MIB),
  'log.segment.delete.delay.ms': '0',
};

async function start(fs: FileSystem, settings: Record<string, string> = {}) {
  const { config } = loadBrokerConfig({
    set: Object.entries({ 'log.dirs': '/data', ...SETTINGS, ...settings }).map(([key, value]) => `${key}=${value}`),
  });
  const errors: string[] = [];
  const logger: Logger = {
    debug: () => {},
    info: () => {},
    warn: () => {},
    child: () => logger,
    error: (_, message) => void errors.push(message),
  };
  const broker = await Broker.start({ config, logger, fs });
  const { port } = broker.boundListeners[0]!;
  const client = await RawClient.connect(port);
  const stop = async (): Promise<void> => {
    client.close();
    await broker.stop();
  };
  onTestFinished(stop);
  return { client, port, stop, errors, broker, config };
}

async function create(client: RawClient, name: string): Promise<number> {
  const { topics } = await client.request(api.createTopics, 7, {
    topics: [{ name, numPartitions: 1, replicationFactor: 1 }],
  });
  return topics[0]!.errorCode;
}

async function produce(client: RawClient, name: string, bytes: number): Promise<number> {
  const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.alloc(bytes) }]);
  const { responses } = await client.request(api.produce, 9, {
    acks: -1,
    timeoutMs: NEVER_MS,
    topicData: [{ name, partitionData: [{ index: 0, records }] }],
  });
  return responses[0]!.partitionResponses[0]!.errorCode;
}

/** Produces until the disk is full, and returns the number of accepted records. */
async function fill(client: RawClient, name: string): Promise<number> {
  for (let count = 0; count < 1_000; count++) {
    const errorCode = await produce(client, name, 100_000);
    if (errorCode === 0) continue;
    expect(errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
    return count;
  }
  throw new Error('the disk never becomes full');
}

async function endOffset(client: RawClient, name: string): Promise<number> {
  const { topics } = await client.request(api.listOffsets, 7, {
    topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: -1n }] }],
  });
  return Number(topics[0]!.partitions[0]!.offset);
}

async function remove(client: RawClient, name: string): Promise<number> {
  const { responses } = await client.request(api.deleteTopics, 6, { topics: [{ name }], timeoutMs: NEVER_MS });
  return responses[0]!.errorCode;
}

describe('when the disk is full', () => {
  it('`samsa cluster` and `samsa doctor` report the problem as soon as records are rejected', {
    tags: 'long',
  }, async () => {
    const fs = new MemoryFileSystem();
    fs.capacityBytes = 40 * MIB;
    const { client, port } = await start(fs, { 'samsa.log.dir.reserve.bytes': String(32 * MIB) });
    await create(client, 'large');
    await fill(client, 'large');
    for (const command of ['cluster', 'doctor']) {
      expect((await cli(port, [command])).stdout).toContain(
        `✗ the disk of ${resolve('/data')} on broker 1 is nearly full`,
      );
    }
  });

  it('/health reports the problem but returns a success status, so that liveness probes do not restart the broker', {
    tags: 'long',
  }, async () => {
    const fs = new MemoryFileSystem();
    fs.capacityBytes = 40 * MIB;
    const { client, broker, config } = await start(fs, { 'http.listeners': 'http://127.0.0.1:0' });
    const http = await HttpServer.start({ config, broker: createFacade(broker, config), logger: silentLogger });
    onTestFinished(() => http.stop());
    const health = async () => {
      const response = await fetch(`${urlOf(http.listeners[0]!)}/health`);
      return [response.status, await response.json()];
    };
    await create(client, 'large');
    expect(await health()).toEqual([200, { status: 'ok' }]);
    await fill(client, 'large');
    const problems = [expect.stringMatching(/^a disk is nearly full, so new records are rejected: delete topics/)];
    await expect.poll(health).toEqual([200, { status: 'degraded', problems }]);
    await remove(client, 'large');
    await expect.poll(health).toEqual([200, { status: 'ok' }]);
  });

  it.each([
    [10, 40],
    [200_000, 40],
    [200_000, 4000],
  ])('all at once, during a write of %i bytes to %i MiB, writes resume without a restart', async (bytes, sizeMib) => {
    const fs = new MemoryFileSystem();
    fs.capacityBytes = sizeMib * MIB;
    const { client, errors } = await start(fs);
    expect([await create(client, 'orders'), await produce(client, 'orders', 10)]).toEqual([0, 0]);
    fs.capacityBytes -= (await fs.space('/data')).usableBytes;

    // The first append was admitted before the broker could know.
    const first = await produce(client, 'orders', bytes);
    expect([0, ErrorCode.KAFKA_STORAGE_ERROR]).toContain(first);
    expect(await produce(client, 'orders', bytes)).toBe(ErrorCode.KAFKA_STORAGE_ERROR);

    fs.capacityBytes = sizeMib * MIB;
    await expect.poll(() => produce(client, 'orders', bytes)).toBe(0);
    expect(await endOffset(client, 'orders')).toBe(first === 0 ? 3 : 2);
    expect(errors).toEqual([expect.stringContaining('is nearly full')]);
  });

  it('causes no data loss, and the broker recovers when a topic is deleted', async () => {
    const fs = new MemoryFileSystem();
    fs.capacityBytes = 40 * MIB;
    const { client, errors } = await start(fs);
    expect([await create(client, 'large'), await create(client, 'small')]).toEqual([0, 0]);
    expect(await produce(client, 'small', 10)).toBe(0);
    const accepted = await fill(client, 'large');
    expect(accepted).toBeGreaterThan(300);
    expect(await endOffset(client, 'large')).toBe(accepted);
    await expect.poll(() => produce(client, 'small', 10)).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
    await expect.poll(() => errors).toEqual([expect.stringContaining('delete topics or records')]);

    expect(await remove(client, 'large')).toBe(0);
    await expect.poll(() => produce(client, 'small', 10)).toBe(0);
    expect(await endOffset(client, 'small')).toBeGreaterThan(1);
  });

  it('the broker can still start, serve reads and delete data, even with no free bytes at all', {
    tags: 'long',
  }, async () => {
    const fs = new MemoryFileSystem();
    fs.capacityBytes = 40 * MIB;
    const first = await start(fs);
    expect([await create(first.client, 'large'), await create(first.client, 'small')]).toEqual([0, 0]);
    await expect.poll(() => fs.exists('/data/.samsa-reserve')).toBe(true);
    const accepted = await fill(first.client, 'large');
    await first.stop();
    // Other programs use up the remaining space.
    await fs.writeFile('/other', Buffer.alloc((await fs.space('/')).usableBytes));

    const { client, errors } = await start(fs);
    expect(errors).toEqual([expect.stringContaining('delete topics or records')]);
    expect(await endOffset(client, 'large')).toBe(accepted);
    expect(await produce(client, 'small', 10)).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
    expect(await remove(client, 'large')).toBe(0);
    await expect.poll(() => produce(client, 'small', 10)).toBe(0);
    await expect.poll(() => fs.exists('/data/.samsa-reserve')).toBe(true);
  });

  it('the broker accepts writes again after a topic is deleted, on a real file system', {
    tags: 'long',
  }, async (context) => {
    const disk = mkdtempSync(join(tmpdir(), 'full-disk-'));
    const hasMounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', disk]).status === 0;
    onTestFinished(() => {
      if (hasMounted) spawnSync('umount', ['--lazy', disk]);
      rmSync(disk, { recursive: true, force: true });
    });
    // Skip the test if the file system could not be mounted: mounting requires root, and some containers forbid it. The
    // tests above cover the same behaviour with a simulated disk.
    if (!hasMounted) return context.skip();
    const settings = { 'log.dirs': join(disk, 'data') };
    const first = await start(new NodeFileSystem(), settings);
    expect([await create(first.client, 'large'), await create(first.client, 'small')]).toEqual([0, 0]);
    await expect.poll(() => existsSync(join(disk, 'data', '.samsa-reserve'))).toBe(true);
    const accepted = await fill(first.client, 'large');
    await first.stop();
    for (const pieceBytes of [MIB, 4_096, 1]) {
      // Other programs use up the remaining space.
      const take = (): void => writeFileSync(join(disk, 'other'), Buffer.alloc(pieceBytes), { flag: 'a' });
      expect(() => {
        for (;;) take();
      }).toThrow('ENOSPC');
    }

    const { client, errors } = await start(new NodeFileSystem(), settings);
    expect(errors).toEqual([expect.stringContaining('delete topics or records')]);
    expect(await endOffset(client, 'large')).toBe(accepted);
    expect(await produce(client, 'small', 10)).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
    expect(await remove(client, 'large')).toBe(0);
    await expect.poll(() => produce(client, 'small', 10)).toBe(0);
  });

  it('the broker accepts writes again after records are deleted', { tags: 'long' }, async () => {
    const fs = new MemoryFileSystem();
    fs.capacityBytes = 40 * MIB;
    const { client } = await start(fs, { 'log.segment.bytes': String(MIB) });
    expect(await create(client, 'large')).toBe(0);
    const offset = await fill(client, 'large');
    const { topics } = await client.request(api.deleteRecords, 2, {
      topics: [{ name: 'large', partitions: [{ partitionIndex: 0, offset }] }],
      timeoutMs: NEVER_MS,
    });
    expect(topics[0]!.partitions[0]!.errorCode).toBe(0);
    await expect.poll(() => produce(client, 'large', 10)).toBe(0);
  });
});

it('a disk that reports no size takes records', async () => {
  const fs = new MemoryFileSystem();
  vi.spyOn(fs, 'space').mockResolvedValue({ totalBytes: -1, usableBytes: -1 });
  const { client, broker } = await start(fs);
  expect(await create(client, 'orders')).toBe(0);
  expect(await produce(client, 'orders', 100)).toBe(0);
  expect(broker.problems()).toEqual([]);
});

it('samsa cluster fails while writes are rejected, even if the disk reports free space', async () => {
  const fs = new MemoryFileSystem();
  fs.inject({ operation: 'write', path: /\.samsa-probe$/, code: 'EDQUOT' });
  const { client, port } = await start(fs);
  await create(client, 'orders');
  expect(await produce(client, 'orders', 100)).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
  const { code, stdout } = await cli(port, ['cluster']);
  expect(stdout).toContain('the disk of /data on broker 1 is nearly full');
  expect(code).toBe(1);
});
