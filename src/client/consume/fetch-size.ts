/**
 * Sizes the fetches of a reader that wants a page of messages. Kafka limits a fetch only by bytes, so a page of 100
 * messages would otherwise read, copy and verify megabytes that the next page reads again.
 */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { batches } from '../../../protocol/records/batch.ts';
import type { FetchedRecords } from '../messages.ts';

/** The first fetch assumes records of this size. Most are smaller, which leaves room for the rest of their batches. */
const EXPECTED_RECORD_BYTES = 1024;
const MIN_BYTES = 64 * 1024;

/** What a fetch has returned for one partition. */
export interface PartitionSample {
  readonly position: { readonly offset: number };
  readonly errorCode: number;
  readonly records: Buffer;
  readonly abortedTransactions: FetchedRecords['abortedTransactions'];
  /** The high watermark or last stable offset, depending on the isolation level. */
  readonly endOffset: number;
}

export function firstFetchBytes(pageMessages: number, maxBytes: number): number {
  return Math.min(maxBytes, Math.max(MIN_BYTES, pageMessages * EXPECTED_RECORD_BYTES));
}

/** Returns the fetch size that the page needs according to the batch headers, or 0 if this response will do. */
export function neededFetchBytes(samples: readonly PartitionSample[], pageMessages: number, maxBytes: number): number {
  let bytes = 0;
  let messages = 0;
  let fetchedOffsets = 0;
  let remainingOffsets = 0;
  for (const sample of samples) {
    if (sample.errorCode !== ErrorCode.NONE) return 0;
    const { count, nextOffset } = contentsOf(sample);
    bytes += sample.records.length;
    messages += count;
    fetchedOffsets += nextOffset - sample.position.offset;
    remainingOffsets += Math.max(0, sample.endOffset - nextOffset);
  }

  if (bytes === 0 || remainingOffsets === 0) return 0;
  if (messages < pageMessages) return Math.ceil((2 * bytes * pageMessages) / messages);

  // The broker fills a response with the first partitions. A backlog that fits the limit is fetched as a whole, so that
  // every partition gets its share of the page.
  const backlogBytes = (bytes * (fetchedOffsets + remainingOffsets)) / fetchedOffsets;
  const busy = samples.filter(({ position, endOffset }) => position.offset < endOffset);
  return busy.length > 1 && backlogBytes <= maxBytes ? maxBytes : 0;
}

/** `count` is the least number of messages that a consumer gets from the batches. */
function contentsOf({ records, abortedTransactions, position }: PartitionSample) {
  const fetchOffset = position.offset;
  let count = 0;
  let nextOffset = fetchOffset;
  try {
    for (const batch of batches(records)) {
      nextOffset = Math.max(nextOffset, batch.nextOffset);
      const mayBeAborted = batch.isTransactional && (abortedTransactions?.length ?? 0) > 0;
      if (batch.magic < 2 || batch.isControl || mayBeAborted) continue;
      count += Math.max(0, batch.count - Math.max(0, fetchOffset - batch.baseOffset));
    }
  } catch (failure) {
    // The batches are verified when they are read, which reports the damage at its offset.
    if (!(failure instanceof KafkaError)) throw failure;
  }
  return { count, nextOffset };
}
