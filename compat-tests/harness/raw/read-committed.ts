/** Reads a partition like a read_committed consumer, using raw requests. */
import { batches, records } from 'samsa-kafka/protocol';
import type { Requester } from './connection.ts';

const ABORT = 0;

/** Returns the committed record values that precede the partition's first open transaction. */
export async function committedValues(request: Requester, topic: string, partition: number): Promise<string[]> {
  return (await committedRecords(request, topic, partition)).map(({ value }) => value);
}

/** Like `committedValues`, with each record's offset. */
export async function committedRecords(request: Requester, topic: string, partition: number) {
  const committed: { offset: number; value: string }[] = [];
  for (let fetchOffset = 0; ;) {
    const response = await request('Fetch', 12, {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: 1 << 24,
      isolationLevel: 1,
      sessionEpoch: -1,
      topics: [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 24 }] }],
    });
    const { errorCode, records: bytes, abortedTransactions } = response.responses[0]!.partitions[0]!;
    if (errorCode !== 0) throw new Error(`${topic}-${partition}: error ${errorCode}`);
    if (!bytes?.length) return committed;
    const aborted = new Set();
    const coming = (abortedTransactions ?? []).sort((one, other) => one.firstOffset - other.firstOffset);
    for (const batch of batches(bytes)) {
      while (coming[0] !== undefined && coming[0].firstOffset <= batch.lastOffset) {
        aborted.add(coming.shift()!.producerId);
      }
      fetchOffset = batch.nextOffset;
      const all = [...records(batch)];
      if (batch.isControl) {
        if (all[0]!.key!.readInt16BE(2) === ABORT) aborted.delete(batch.producerId);
      } else if (!(batch.isTransactional && aborted.has(batch.producerId))) {
        committed.push(...all.map(({ offset, value }) => ({ offset, value: String(value) })));
      }
    }
  }
}
