/** Tests the background flush, and how much of a log it saves recovery (ADR 0221). */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { crc32c } from '../../../protocol/records/crc32c.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { Segment } from '../../../src/broker/log/segments/segment.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { abortedBetween } from '../../support/aborted.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, DIRECTORY, drain, marker, NOW, produced, searcher, TOPIC_ID, valuesIn } from './fixture.ts';
import { commit, start, TP } from './restarts.ts';

const CHECKPOINT = `${DIRECTORY}/.samsa-checkpoint`;
const SEGMENT = `${DIRECTORY}/00000000000000000000.log`;
/** Values for 2 MB of batches. */
const BULK: string[] = Array(50).fill('x'.repeat(20_000));

async function running(fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(1) })) {
  const clock = new SimulatedClock(NOW);
  const twoMinutes = async (): Promise<void> => {
    for (let left = 12; left > 0; left--) await clock.advance(10_000).then(() => drain(30));
  };
  return { fs, clock, twoMinutes, ...(await start(fs, {}, { clock })) };
}

/** Starts again, and returns which fraction of the log that has read or written. */
async function recovered(fs: MemoryFileSystem): Promise<{ log: Log; handled: number }> {
  const reads = vi.spyOn(Segment.prototype, 'readInto');
  const writes = vi.spyOn(Segment.prototype, 'write');
  onTestFinished(() => void vi.restoreAllMocks());
  const { log } = await start(fs);
  const buffers = [...reads.mock.calls, ...writes.mock.calls].flatMap(([buffer]) => buffer);
  return { log, handled: Buffer.concat(buffers).length / log.sizeInBytes };
}

/** Prefixes the contents of a checkpoint with their checksum. */
function withChecksum(contents: Buffer): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(4), contents]);
  bytes.writeUInt32BE(crc32c(contents));
  return bytes;
}

/** Replaces the last batch with a valid one that differs only at its start. */
function replaceLastBatch(bytes: Buffer): Buffer {
  const fromMagic = batch(BULK.slice(-1), { timestamp: NOW + 1 }).subarray(16);
  return Buffer.concat([bytes.subarray(0, -fromMagic.length), fromMagic]);
}

describe('the background flush', () => {
  it('makes records durable within two minutes', async () => {
    const { fs, log, twoMinutes } = await running();
    await commit(log, ['a', 'b']);
    await twoMinutes();
    expect(log.recoveryPoint).toBe(2);
    fs.crash();
    expect(await valuesIn((await start(fs)).log)).toEqual(['a', 'b']);
  });

  it('writes a busy log back within seconds, and leaves a quiet one to the next flush', async () => {
    const { clock, logs, log } = await running();
    await commit(await logs.getOrCreate({ ...TP, partition: 1 }, TOPIC_ID), ['a']);
    await commit(log, [...BULK, ...BULK]);
    const syncs = vi.spyOn(Segment.prototype, 'sync');
    onTestFinished(() => syncs.mockRestore());
    for (let left = 5; left > 0; left--) await clock.advance(1000).then(() => drain(30));
    expect(syncs.mock.contexts).toMatchObject([{ sizeInBytes: log.sizeInBytes }]);
  });

  it('pauses between logs, without delaying a shutdown', async () => {
    const { clock, logs, log } = await running();
    const other = await logs.getOrCreate({ ...TP, partition: 1 }, TOPIC_ID);
    for (const each of [log, other]) await commit(each, ['a']);
    await clock.advance(60_000);
    await drain();
    expect([log.recoveryPoint, other.recoveryPoint]).toEqual([1, 0]);
    await logs.close();
  });

  it('writes version 0 of the checkpoint format', async () => {
    const fs = new MemoryFileSystem();
    const { log } = await start(fs, {}, { minCheckpointBytes: 1 });
    const records = produced(7, 0, ['a', 'b']);
    const latest = NOW + 1;
    await append(log, records);
    await log.backgroundFlush.run();
    const int = (bits: number, ...values: number[]): string[] =>
      values.map((value) =>
        BigInt.asUintN(bits, BigInt(value))
          .toString(16)
          .padStart(bits / 4, '0'),
      );
    const fields = {
      version: int(16, 0),
      log: [Buffer.from(TOPIC_ID, 'base64url').toString('hex'), int(32, 0)],
      range: [int(64, 0, 2, records.length), int(32, 0)],
      lastBatch: int(32, records.length, records.readUInt32BE(17)),
      timestamps: int(64, latest, latest, 1),
      emptyIndexes: int(32, 0, 0, 0),
      producers: [int(32, 1), int(64, 7), int(16, 0), int(32, -1), int(64, latest, -1)],
      batches: [int(32, 1, 1), int(64, 1), int(32, 1), int(64, latest)],
      previousLeaderBatches: int(32, 0),
    };
    expect(await fs.readFile(CHECKPOINT)).toEqual(
      withChecksum(Buffer.from(Object.values(fields).flat(2).join(''), 'hex')),
    );
  });

  it('flushes a log whose last batch is corrupt, without a checkpoint', async () => {
    const { fs, log, twoMinutes } = await running();
    await commit(log, BULK);
    const file = await fs.open(SEGMENT);
    await file.write([Buffer.alloc(12)], log.sizeInBytes - batch(BULK.slice(-1)).length);
    await twoMinutes();
    expect([log.isOffline, log.recoveryPoint, await fs.exists(CHECKPOINT)]).toEqual([false, 50, false]);
  });

  it('waits until a full disk has space again', async () => {
    const { fs, log, twoMinutes } = await running();
    await commit(log, BULK);
    const freeSpace = fs.inject({ operation: 'write', path: /leader-epoch-checkpoint/, code: 'ENOSPC' });
    await twoMinutes();
    expect(log.recoveryPoint).toBe(0);
    freeSpace();
    await twoMinutes();
    expect([log.isOffline, log.recoveryPoint]).toEqual([false, 50]);
    expect(String(await fs.readFile(`${DIRECTORY}/leader-epoch-checkpoint`))).toBe('0\n1\n0 0\n');
  });

  it('does not take a removed partition directory for a failed disk', async () => {
    const { fs, logs, log, twoMinutes } = await running();
    await commit(log, ['a']);
    await log.dropDeletedSegments();
    await fs.remove(DIRECTORY);
    await twoMinutes();
    expect(logs.directories()).toMatchObject([{ isOffline: false }]);
  });
});

describe('recovery', () => {
  it.each(['kill', 'crash'] as const)('after a %s skips old records, but knows their state', async (end) => {
    const { fs, log: before, twoMinutes } = await running();
    await append(before, produced(1, 0, ['aborted'], { isTransactional: true }));
    await append(before, marker('abort', 1), 'coordinator');
    await append(before, batch(['latest'], { timestamp: NOW + 9 }));
    await append(before, produced(2, 0, ['open'], { isTransactional: true }));
    for (const sequence of [0, 1, 2]) await append(before, produced(3, sequence, ['retried']));
    await commit(before, BULK);
    await twoMinutes();
    await commit(before, ['recent']);
    await before.flush();
    fs[end]();
    const { log, handled } = await recovered(fs);
    expect(handled).toBeLessThan(0.1);
    expect(log).toMatchObject({ logEndOffset: 58, lastStableOffset: 3 });
    expect(await abortedBetween(log.tiered, 0, 58)).toMatchObject([{ producerId: 1, firstOffset: 0 }]);
    expect(await log.offsetForTimestamp(NOW + 5, searcher)).toMatchObject({ offset: 2 });
    expect(await append(log, produced(3, 0, ['retried']))).toMatchObject({ baseOffset: 4, isDuplicate: true });
  });

  it('skips the records from before a graceful restart', async () => {
    const { fs, logs, log } = await running();
    await commit(log, BULK);
    await logs.close();
    await (await running(fs)).twoMinutes();
    fs.kill();
    expect((await recovered(fs)).handled).toBeLessThan(0.1);
  });

  it('forgets the state of records that were truncated', async () => {
    const { fs, log, twoMinutes } = await running();
    await append(log, produced(1, 0, ['a']));
    await commit(log, BULK);
    await twoMinutes();
    await log.truncateTo(0);
    await append(log, produced(2, 0, ['a']));
    await commit(log, BULK);
    fs.kill();
    expect([...(await start(fs)).log.producers.entries()]).toMatchObject([{ producerId: 2 }]);
  });

  it.each([
    ['the checkpoint is torn', CHECKPOINT, (bytes: Buffer) => bytes.subarray(0, -1)],
    ['the segment has other records', SEGMENT, (bytes: Buffer) => bytes.fill('y', bytes.length - 9)],
    [
      'the checkpoint has an unknown version',
      CHECKPOINT,
      (bytes: Buffer) => withChecksum(bytes.subarray(4).fill(1, 1, 2)),
    ],
    ['the segment ends with another batch', SEGMENT, replaceLastBatch],
    ['the topic has another ID', `${DIRECTORY}/partition.metadata`, () => `version: 0\ntopic_id: ${'Q'.repeat(22)}`],
    ['the leader epochs are lost', `${DIRECTORY}/leader-epoch-checkpoint`, () => '0\n0\n'],
    ['Apache Kafka has used the directory', '/data/replication-offset-checkpoint', () => '0\n1\norders 0 50\n'],
  ])('validates the whole segment if %s', async (_, path, change) => {
    const { fs, log, twoMinutes } = await running();
    await commit(log, BULK);
    await twoMinutes();
    fs.kill();
    await fs.writeFile(path, change(await fs.readFile(path)));
    expect((await recovered(fs)).handled).toBeGreaterThanOrEqual(1);
    expect(await fs.exists(CHECKPOINT)).toBe(false);
  });
});
