import { afterAll, describe, expect, it } from 'vitest';
import { BatchView, batches, records } from '../../../protocol/records/batch.ts';
import { InvalidRecordError } from '../../../src/broker/log/appends/invalid-record-error.ts';
import { preparation } from '../../../src/broker/log/appends/preparation.ts';
import { jobErrors } from '../../../src/broker/log/jobs.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { packageFile } from '../../../src/common/platform/files/package-file.ts';
import { WorkerExecutor } from '../../../src/common/platform/workers/worker-executor.ts';
import { batch, NOW, values } from './fixture.ts';

const executor = new WorkerExecutor({ file: packageFile('dist/samsa-worker.js')!, errors: jobErrors });
afterAll(() => executor.close());

const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const;

async function converted(sent: Buffer, compressionType: (typeof CODECS)[number], maxMessageBytes = 1e6) {
  const config = { ...defaultLogConfig, compressionType, maxMessageBytes };
  const input = { records: sent, origin: 'client', config, nowMs: NOW, name: 'orders-0' } as const;
  const made = await executor.run(preparation.job, { input, maxBytes: 1e6 });
  return made === 'unchanged' ? sent : Buffer.from(made!.records);
}

describe('the built worker', () => {
  it('recompresses a batch between every pair of codecs', async () => {
    const sent = values('a value that comes again ', 100);
    for (const from of CODECS) {
      for (const to of CODECS) {
        const original = batch(sent, { compression: from === 'uncompressed' ? 'none' : from });
        const [made] = [...batches(await converted(original, to))];
        expect(made!.isValid()).toBe(true);
        expect(made!.compression).toBe(to === 'uncompressed' ? 'none' : to);
        expect([...records(made!)].map(({ value }) => String(value))).toEqual(sent);
      }
    }
  });

  it('returns a validated batch to the main thread only if it had to be modified', async () => {
    const sent = batch(values('v', 50), { compression: 'lz4' });
    expect(await converted(sent, 'lz4')).toBe(sent);
    const right = Buffer.from(sent);
    new BatchView(sent).setMaxTimestamp('CreateTime', NOW);
    expect(await converted(sent, 'lz4')).toEqual(right);
  });

  it('propagates Kafka errors to the main thread, including errors for individual records', async () => {
    await expect(converted(batch(values('v', 50)), 'lz4', 100)).rejects.toMatchObject({
      name: 'KafkaError',
      error: 'MESSAGE_TOO_LARGE',
      message: expect.stringContaining('max.message.bytes is 100'),
    });
    const torn = batch(values('v', 50), { compression: 'gzip' });
    torn.fill(0, 100);
    // The timestamp does not matter; setting it recomputes the batch's checksum.
    new BatchView(torn).setMaxTimestamp('CreateTime', NOW);
    await expect(converted(torn, 'lz4')).rejects.toMatchObject({ error: 'INVALID_RECORD', errorCode: 87 });
  });

  it.each([
    new InvalidRecordError('INVALID_TIMESTAMP', [{ batchIndex: 3, message: 'too old' }]),
    new InvalidRecordError('INVALID_RECORD', [{ batchIndex: 0, message: 'no key' }]),
  ])('preserves an InvalidRecordError across threads', (error) => {
    const passed = jobErrors.decode(structuredClone(jobErrors.encode(error)));
    expect(passed).toBeInstanceOf(InvalidRecordError);
    expect(passed).toMatchObject({ error: error.error, recordErrors: error.recordErrors, message: error.message });
  });
});
