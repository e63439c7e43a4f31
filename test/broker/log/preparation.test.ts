import crc32c from 'crc-32/crc32c.js';
import { expect, test } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { Preparation } from '../../../src/broker/log/appends/preparation.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';

/** Begins a request with 27 copies of a batch, and returns the preparations that ran on the event loop. */
function preparedInline(records: Buffer): Preparation[] {
  const input = { records, origin: 'client', config: defaultLogConfig, nowMs: 0, name: 'a-0' } as const;
  const { signal } = new AbortController();
  const options = {
    executor: { run: () => new Promise(() => {}) } as never,
    signal: () => signal,
    sender: { group: { needsWorkers: false, inlineBytes: 0 } },
  };
  const preparations = Array.from({ length: 27 }, () => Preparation.begin(input, options)!);
  return preparations.filter(({ done }) => done === undefined);
}

test('the small batches of one request expand to about 1 MiB on the event loop, and the rest go to workers', () => {
  const records = buildBatch([{ timestamp: 0, key: null, value: Buffer.alloc(200_000) }], { compression: 'gzip' });
  expect(preparedInline(records)).toHaveLength(6);
});

test('after a batch has failed to decompress on the event loop, the rest of its request goes to workers', () => {
  const records = buildBatch([{ timestamp: 0, key: null, value: Buffer.alloc(200_000) }], { compression: 'gzip' });
  // gzip's own checksum comes last, so the failure is found only after all the work.
  records[records.length - 6]! ^= 1;
  records.writeUInt32BE(crc32c.buf(records.subarray(21)) >>> 0, 17);
  expect(preparedInline(records)).toHaveLength(1);
});
