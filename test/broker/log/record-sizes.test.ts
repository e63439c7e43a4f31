/**
 * Checks that `max.decompressed.message.bytes` is enforced as in Apache Kafka 4.4.0. The expected results were verified
 * against a running Kafka broker.
 */
import { describe, expect, it } from 'vitest';
import { type BatchOptions, buildBatch } from '../../../protocol/records/builder.ts';
import { compact } from './compaction/fixture.ts';
import { append, NOW, openLog, searcher } from './fixture.ts';

/** A batch of two records whose sizes are 19 and 118 bytes, excluding the length prefix. */
function withLarge(options: BatchOptions = { compression: 'gzip' }): Buffer {
  const record = (size: number) => ({ timestamp: NOW, key: Buffer.from('k'), value: Buffer.alloc(size) });
  return buildBatch([record(12), record(110)], options);
}

const tooLarge = {
  error: 'INVALID_RECORD',
  message: expect.stringMatching(/118 bytes .* max\.decompressed\.message\.bytes is 117/),
};

describe('a record above max.decompressed.message.bytes', () => {
  it.each([
    ['is rejected in a compressed batch', {}],
    ['is rejected even if compressed records are not otherwise validated', { checkCompressedRecords: false }],
    ['is rejected in a batch that is recompressed', { compressionType: 'uncompressed' as const }],
  ])('%s', async (_, config) => {
    const { log } = await openLog({ maxDecompressedMessageBytes: 117, ...config });
    await expect(append(log, withLarge())).rejects.toMatchObject(tooLarge);
    log.updateConfig({ ...log.config, maxDecompressedMessageBytes: 118 });
    expect(await append(log, withLarge())).toMatchObject({ lastOffset: 1 });
  });

  it.each(['producer', 'gzip'] as const)(
    'is accepted in an uncompressed batch with compression.type=%s',
    async (compressionType) => {
      const { log } = await openLog({ maxDecompressedMessageBytes: 10, compressionType });
      expect(await append(log, withLarge({}))).toMatchObject({ lastOffset: 1 });
    },
  );

  it('that is already in the log makes timestamp lookups and compaction fail until the limit is raised', async () => {
    const { log, clock } = await openLog({ cleanupPolicy: new Set(['compact']) });
    await append(log, withLarge());
    const { config } = log;
    log.updateConfig({ ...config, segmentBytes: 1 });
    await log.appendAsFollower(buildBatch([], { baseOffset: 2, lastOffsetDelta: 0 }));
    log.updateHighWatermark(log.logEndOffset);
    const uses = [
      () => log.offsetForTimestamp(NOW, searcher),
      () => log.offsetOfMaxTimestamp(searcher),
      () => compact(log, clock, {}),
    ];
    log.updateConfig({ ...config, maxDecompressedMessageBytes: 117 });
    for (const use of uses) await expect(use()).rejects.toMatchObject(tooLarge);
    log.updateConfig(config);
    for (const use of uses) await expect(use()).resolves.toBeDefined();
  });
});
