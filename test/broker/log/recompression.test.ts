import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { batches, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { compress } from '../../../protocol/records/compression.ts';
import { BATCH_HEADER_BYTES } from '../../../protocol/records/layout.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { append, batch, marker, NOW, openLog, valuesIn } from './fixture.ts';

const VALUES = Array.from({ length: 50 }, (_, index) => `a value that comes again and again ${index % 5}`);

async function stored(log: Log) {
  log.updateHighWatermark(log.logEndOffset);
  const data = await log.read(0, { maxBytes: 1 << 20, minOneMessage: true, isolation: 'logEnd' });
  return [...batches(Buffer.concat(data.records))];
}

describe('a topic with compression.type set to', () => {
  it.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)(
    '%s recompresses batches that use another codec',
    async (type) => {
      const { log } = await openLog({ compressionType: type });
      await append(log, batch(VALUES, { producerId: 7, producerEpoch: 2, baseSequence: 40, isTransactional: true }));
      await append(log, batch(['other'], { compression: type === 'gzip' ? 'snappy' : 'gzip' }));
      const [first, second] = await stored(log);
      expect(first).toMatchObject({ compression: type, baseOffset: 0, lastOffset: 49, count: 50 });
      expect(first).toMatchObject({ producerId: 7, producerEpoch: 2, baseSequence: 40, isTransactional: true });
      expect(first).toMatchObject({ baseTimestamp: NOW, maxTimestamp: NOW + 49, timestampType: 'CreateTime' });
      expect(first!.isValid()).toBe(true);
      expect([...records(first!)].map(({ value, timestamp }) => [String(value), timestamp])).toEqual(
        VALUES.map((value, index) => [value, NOW + index]),
      );
      expect(second).toMatchObject({ compression: type, baseOffset: 50, count: 1 });
      expect(first!.sizeInBytes).toBeLessThan(batch(VALUES).length);
    },
  );

  it('a specific codec keeps all batches of an append in order if only some need recompression', async () => {
    const { log } = await openLog({ compressionType: 'gzip' });
    await append(
      log,
      Buffer.concat([batch(['a']), batch(['b'], { compression: 'gzip' }), batch(['c'])]),
      'coordinator',
    );
    expect((await stored(log)).map(({ compression }) => compression)).toEqual(['gzip', 'gzip', 'gzip']);
    expect(await valuesIn(log)).toEqual(['a', 'b', 'c']);
  });

  it('`uncompressed` decompresses compressed batches, and leaves the others unchanged', async () => {
    const { log } = await openLog({ compressionType: 'uncompressed' });
    await append(log, batch(VALUES, { compression: 'gzip' }));
    await append(log, batch(['plain']));
    const found = await stored(log);
    expect(found.map(({ compression }) => compression)).toEqual(['none', 'none']);
    expect(found[0]!.sizeInBytes).toBe(batch(VALUES).length);
  });

  it('a specific codec does not recompress batches that already use that codec, and does not compress transaction markers', async () => {
    const { log } = await openLog({ compressionType: 'gzip', compressionLevels: { gzip: 9 } });
    const sent = batch(VALUES, { compression: 'gzip', level: 1, producerId: 1, producerEpoch: 0, baseSequence: 0 });
    const body = Buffer.from(sent.subarray(BATCH_HEADER_BYTES));
    await append(log, sent);
    await append(log, marker('commit', 1), 'coordinator');
    const [kept, control] = await stored(log);
    expect(kept!.bytes().subarray(BATCH_HEADER_BYTES).equals(body)).toBe(true);
    expect(control).toMatchObject({ isControl: true, compression: 'none' });
  });

  it('gzip uses its configured compression level', async () => {
    const sizes = [];
    for (const level of [1, 9]) {
      const { log } = await openLog({ compressionType: 'gzip', compressionLevels: { gzip: level } });
      const varied = Array.from({ length: 2000 }, (_, index) => `${(index * 7919) % 1013} and ${(index * 31) % 17}`);
      await append(log, batch(varied));
      const [made] = await stored(log);
      expect(gunzipSync(made!.bytes().subarray(BATCH_HEADER_BYTES)).length).toBeGreaterThan(10_000);
      sizes.push(made!.sizeInBytes);
    }
    expect(sizes[1]).toBeLessThan(sizes[0]!);
  });

  it.each([
    ['zstd', 19, 0.1, 19],
    ['zstd', 22, 1, 9],
    ['zstd', 1, 1, 1],
    ['zstd', 22, 16, 3],
    ['gzip', 9, 1, 6],
    ['gzip', -1, 16, 4],
  ] as const)('%s at level %i compresses just over %d MiB at level %i', async (type, level, mebibytes, used) => {
    const { log } = await openLog({
      compressionType: type,
      compressionLevels: { [type]: level },
      maxMessageBytes: 2 ** 25,
    });
    const varied = Array.from({ length: 5000 }, (_, index) => `${(index * 7919) % 1013} and ${(index * 31) % 17}`);
    const value = Buffer.from(varied.join().padEnd(mebibytes * 1024 ** 2, '.'));
    const sent = buildBatch([{ timestamp: NOW, key: null, value }]);
    const expected = compress(type, sent.subarray(BATCH_HEADER_BYTES), { level: used });
    await append(log, sent);
    const [made] = await stored(log);
    expect(made!.bytes().subarray(BATCH_HEADER_BYTES).equals(expected)).toBe(true);
  });

  it('a specific codec preserves the LogAppendTime timestamp, both in the recompressed batch and in the append result', async () => {
    const { log } = await openLog({ compressionType: 'zstd', messageTimestampType: 'LogAppendTime' });
    const info = await append(log, batch(VALUES, { timestamp: 5 }));
    expect(info.logAppendTimeMs).toBe(NOW);
    const [made] = await stored(log);
    expect(made).toMatchObject({ timestampType: 'LogAppendTime', maxTimestamp: NOW, compression: 'zstd' });
  });

  it('a specific codec rejects a batch that exceeds max.message.bytes after recompression', async () => {
    const sent = batch(VALUES, { compression: 'gzip' });
    const { log } = await openLog({ compressionType: 'uncompressed', maxMessageBytes: sent.length });
    await expect(append(log, sent)).rejects.toMatchObject({ error: 'MESSAGE_TOO_LARGE' });
    expect(log.logEndOffset).toBe(0);
    expect((await append(log, batch(['fits']))).baseOffset).toBe(0);
  });
});
