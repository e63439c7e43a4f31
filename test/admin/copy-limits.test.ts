/** What the replay of a scheduler log and the verification of an archive may cost. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { BatchView } from '../../protocol/records/batch.ts';
import { buildBatch } from '../../protocol/records/builder.ts';
import { verifiedBatches } from '../../protocol/records/verified-batches.ts';
import { Archive, type Backup, backupId } from '../../src/admin/backup/archive.ts';
import { verify } from '../../src/admin/backup/maintenance.ts';
import { copyPending, findPending } from '../../src/admin/copy/pending-messages.ts';
import type { Cluster } from '../../src/client/cluster.ts';
import type { Store } from '../../src/common/storage/store.ts';
import { buildLegacy } from '../support/legacy-messages.ts';

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return process.memoryUsage().heapUsed;
}

/** Replays `count` messages with large IDs, each with a delivery whose base sequence is its index. */
function replay(count: number, offsetOf: (index: number) => number, has: (index: number) => boolean) {
  const deliveryKey = Buffer.alloc(23);
  deliveryKey[1] = 2;
  function* batches() {
    for (let index = 0; index < count; index++) {
      const key = Buffer.alloc(11);
      const delivery = Buffer.alloc(24);
      const id = 2n ** 51n + BigInt(index);
      key.writeBigInt64BE(id, 2);
      delivery.writeBigInt64BE(id, 2);
      delivery.writeInt32BE(index, 10);
      delivery[14] = 2;
      delivery.writeBigInt64BE(id, 15);
      const records = [
        { timestamp: 0, key, value: Buffer.alloc(22) },
        { timestamp: 0, key: deliveryKey, value: delivery },
      ];
      yield [new BatchView(buildBatch(records, { baseOffset: offsetOf(index) }))];
    }
  }
  async function* read() {
    yield* batches();
  }
  const copy = { has: ({ baseSequence }: { baseSequence: number }) => has(baseSequence) };
  return findPending({ read, isBeforeCut: () => true }, Object.assign(new Map(), { has: () => true, get: () => copy }));
}

const record = { timestamp: 0, key: null, value: null };
const legacy = buildLegacy([record], { magic: 0, compression: 'gzip' });
const legacyLog = {
  async *read() {
    yield [new BatchView(legacy)];
  },
  isBeforeCut: ({ baseOffset }: BatchView) => baseOffset < 1,
};

test.each([
  ['finding pending messages', () => findPending(legacyLog, new Map()), /no scheduler has written/],
  [
    'copying them',
    () => copyPending({ ports: {} } as Cluster, legacyLog, new Map(), Float64Array.of(0)),
    /no scheduler has written/,
  ],
  [
    'the check for overlapping batches',
    async () => [...verifiedBatches(Buffer.concat([legacy, buildBatch([record])]), 'data-0', 0)],
    /unexpected base offset 0/,
  ],
])('%s does not decompress a legacy message to find its offset', async (_, read, error) => {
  const decompressing = vi.spyOn(BatchView.prototype, 'legacyMessages');
  onTestFinished(() => decompressing.mockRestore());
  await expect(read()).rejects.toThrow(error);
  expect(decompressing).not.toHaveBeenCalled();
});

test('a pending message with a delivery takes at most 150 bytes', { tags: ['long'] }, async () => {
  const count = 2 ** 17 - 1;
  const before = heapBytes();
  let used: number | undefined;
  const measure = () => {
    used ??= heapBytes() - before;
    return false;
  };
  await replay(count, (index) => 2 ** 39 + 2 * index, measure);
  expect(used! / count).toBeLessThan(150);
});

test('verify does not need memory for each backup that shares a segment', { tags: ['long'] }, async () => {
  const ids = Array.from({ length: 1000 }, (_, at) => backupId(at));
  const segments = ids.map((_, at) => ({
    id: 'B'.repeat(22),
    startOffset: at,
    nextOffset: at + 1,
    sizeBytes: 1,
    sha256: '',
  }));
  const partitions = [{ startOffset: 0, endOffset: 1000, segments }];
  const topics = [{ name: 't', topicId: 'A'.repeat(22), role: 'data', configs: {}, partitions }];
  // The cast leaves out the fields of a manifest that `verify` does not read.
  const backup = { topics, acls: [], quotas: [], offsets: [], groupConfigs: [], omissions: [] } as unknown as Backup;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(Archive.prototype, 'contents').mockResolvedValue({ ids, clusterId: 'c', damagedIndex: undefined });
  vi.spyOn(Archive.prototype, 'readBackup').mockResolvedValue(backup);
  vi.spyOn(Archive.prototype, 'isPruning').mockResolvedValue(false);
  const before = heapBytes();
  let used: number | undefined;
  vi.spyOn(Archive.prototype, 'readSegment').mockImplementation(async () => {
    used ??= heapBytes() - before;
    return Buffer.alloc(0);
  });
  expect(await verify({} as Store, { signal: new AbortController().signal })).toMatchObject({ segments: 1000 });
  // One pointer for each of the million references would take 8 MB.
  expect(used).toBeLessThan(4_000_000);
});
