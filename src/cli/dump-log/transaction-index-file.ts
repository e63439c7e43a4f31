/** Dumps a `.txnindex` file: the aborted transactions of a segment. */
import { TransactionIndex } from '../../broker/log/segments/transaction-index.ts';
import { count } from '../../common/text/wording.ts';
import { int64Text } from './java-text.ts';
import { Faults, type Verdict } from './verdict.ts';

const ENTRY_BYTES = 34;
const VERSION = 0;

/** Dumps a transaction index, yielding the same lines as `kafka-dump-log`. */
export function* dumpTransactionIndex(bytes: Buffer, baseOffset: number): Generator<string, Verdict> {
  const index = new TransactionIndex(bytes);
  const faults = new Faults();
  for (let entry = 0; entry < index.count; entry++) {
    const at = entry * ENTRY_BYTES;
    const version = bytes.readInt16BE(at);
    if (version !== VERSION) faults.add(`the entry has version ${version}, expected ${VERSION}`, at);
    // Like Kafka's tool, treat the first byte as the version.
    const shown = bytes.readInt8(at);
    if (shown > VERSION) break;
    yield `version: ${shown} producerId: ${int64Text(bytes, at + 2)} firstOffset: ${int64Text(bytes, at + 10)}` +
      ` lastOffset: ${int64Text(bytes, at + 18)} lastStableOffset: ${int64Text(bytes, at + 26)}`;
    const { firstOffset, lastOffset } = index.at(entry);
    if (lastOffset < baseOffset) faults.add(`the transaction ended at ${lastOffset}, below the segment's start`, at);
    if (firstOffset > lastOffset) faults.add(`the transaction starts at ${firstOffset}, after its last offset`, at);
  }
  const rest = bytes.length % ENTRY_BYTES;
  if (rest > 0) faults.add(`the entry has ${rest} bytes, expected ${ENTRY_BYTES}`, bytes.length - rest);
  return {
    faults: faults.list(),
    content: count(index.count, 'aborted transaction'),
    remedy:
      'The index is rebuilt if crash recovery covers this part of the log. Otherwise consumers with read_committed may get wrong records.',
  };
}
