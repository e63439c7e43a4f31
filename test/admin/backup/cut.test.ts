import { expect, test } from 'vitest';
import { encodeWhole } from '../../../protocol/codec.ts';
import { allBatches } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import { transactionLogValue } from '../../../protocol/schema/records/transaction-log.ts';
import { type CutOptions, findCut } from '../../../src/admin/backup/cut.ts';
import type { SourcePartition } from '../../../src/admin/backup/restore-source.ts';

const producer = { producerId: 7, isTransactional: true, baseSequence: 0 };
const data = (producerEpoch: number) =>
  buildBatch([{ timestamp: 1, key: null, value: null }], { ...producer, producerEpoch });
const commit = (producerEpoch: number, timestamp: number) =>
  buildEndTxnMarker({ type: 'commit', coordinatorEpoch: 0, producerId: 7, producerEpoch, timestamp });

function prepareCommit(transactionStartTimestampMs: number, transactionLastUpdateTimestampMs: number): Buffer {
  const state = { producerId: 7, transactionStatus: 2, transactionStartTimestampMs, transactionLastUpdateTimestampMs };
  const value = Buffer.concat([Buffer.alloc(2), encodeWhole(transactionLogValue, 0, state)]);
  return buildBatch([{ timestamp: 1, key: Buffer.alloc(4), value }]);
}

function log(...parts: Buffer[]): SourcePartition {
  const bytes = Buffer.concat(parts);
  for (const [offset, batch] of allBatches(bytes).entries()) batch.setBaseOffset(offset);
  const end = parts.length;
  async function* read() {
    yield bytes;
  }
  const segments = [{ nextOffset: end, sizeBytes: bytes.length, read }];
  return { topic: 't', partition: 0, startOffset: 0, earlierOffset: 0, cutOffset: end, endOffset: end, segments };
}

async function endsOf(partitions: SourcePartition[], options: Partial<CutOptions>) {
  const { signal } = new AbortController();
  const { scans, warnings } = await findCut(partitions, {
    signal,
    transactionLog: [],
    hasUnevenEnds: false,
    ...options,
  });
  return { ends: partitions.map((each) => scans.get(each)!.endOffset), warnings };
}

test('a KIP-890 transaction is backed up in all of its partitions even if the cutoff falls between its markers', async () => {
  const partitions = [
    log(data(0), commit(1, 100), data(1), commit(2, 200)),
    log(data(0), commit(1, 190), data(1), commit(2, 201)),
  ];
  expect(await endsOf(partitions, { atMs: 99 })).toEqual({ ends: [0, 0], warnings: [] });
  expect(await endsOf(partitions, { atMs: 100 })).toEqual({ ends: [2, 2], warnings: [] });
});

test('the transaction log distinguishes transactions that share a producer epoch, even if a marker is written late', async () => {
  const partitions = [
    log(data(0), commit(0, 100), data(0), commit(0, 200)),
    log(data(0), commit(0, 190), data(0), commit(0, 400)),
  ];
  const transactionLog = [log(prepareCommit(90, 99), prepareCommit(191, 199))];
  expect(await endsOf(partitions, { atMs: 150, transactionLog })).toEqual({ ends: [2, 2], warnings: [] });
  expect(await endsOf(partitions, { atMs: 200, transactionLog })).toEqual({ ends: [4, 4], warnings: [] });
  expect((await endsOf(partitions, { atMs: 200 })).warnings).toEqual([expect.stringContaining('may be incomplete')]);
});

test('a transaction with markers on both sides of the backup cutoff is included in full', async () => {
  const partitions = [
    log(data(0), commit(1, 100), data(1)),
    { ...log(data(0), commit(1, 101), data(1), commit(2, 105)), cutOffset: 1 },
  ];
  expect((await endsOf(partitions, {})).ends).toEqual([2, 2]);
});

test('a transaction is excluded if its records have been uploaded from only some of its partitions', async () => {
  const ahead = log(data(0), commit(1, 100), data(1), commit(2, 200), data(2), commit(3, 300));
  const behind = log(data(0), commit(1, 101), data(1), commit(2, 201));
  expect(await endsOf([ahead, behind], { hasUnevenEnds: true })).toEqual({
    ends: [4, 4],
    warnings: [expect.stringContaining('--partial-transactions')],
  });
});

test('a transaction is excluded if the upload of any partition lags behind, even a partition that has none of its records', async () => {
  const ahead = log(data(0), commit(1, 100), data(1), commit(2, 200));
  const plain = log(buildBatch([{ timestamp: 150, key: null, value: null }]));
  expect((await endsOf([ahead, plain], { hasUnevenEnds: true })).ends).toEqual([2, 1]);
  expect(await endsOf([ahead, { ...log(), partition: 1 }], { hasUnevenEnds: true })).toEqual({
    ends: [0, 0],
    warnings: [expect.stringContaining('t-1')],
  });
  expect(await endsOf([ahead], { hasUnevenEnds: true })).toEqual({ ends: [4], warnings: [] });
});
