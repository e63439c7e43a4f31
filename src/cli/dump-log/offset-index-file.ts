/** Dumps `.index` and `.timeindex` files and verifies them against the segment's other files. */
import { KafkaError } from '../../../protocol/errors.ts';
import { type BatchView, records } from '../../../protocol/records/batch.ts';
import { OffsetIndex } from '../../broker/log/segments/offset-index.ts';
import { TimeIndex } from '../../broker/log/segments/time-index.ts';
import { count } from '../../common/text/wording.ts';
import { lastOffsetText } from './batch-line.ts';
import { walkBatches } from './batch-walk.ts';
import type { ByteSource } from './byte-source.ts';
import type { KafkaReport } from './kafka-report.ts';
import { Faults, type Verdict } from './verdict.ts';

const OFFSET_ENTRY_BYTES = 8;

export interface IndexOptions {
  readonly indexSanityCheck: boolean;
  readonly verifyIndexOnly: boolean;
}

export interface IndexFile {
  readonly path: string;
  readonly bytes: Buffer;
  readonly baseOffset: number;
  /** The segment's `.log` file, or undefined if that file is missing. */
  readonly log: ByteSource | undefined;
}

export const ZERO_WITHIN = 'a zeroed entry is followed by more entries';
export const NO_LOG = 'the matching .log file is missing';

/**
 * Returns the number of index entries before the trailing zeros. An index ends in zeros while it is open and after a
 * crash, and the metadata log's indexes always do. The zeros are not a sign of corruption; the index is rebuilt at the
 * next startup.
 */
export function entriesBeforeZeros(bytes: Buffer, entryBytes: number): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return Math.ceil(end / entryBytes);
}

export function entriesText(used: number, capacity: number): string {
  return `${count(used, 'entry', 'entries')}${used < capacity ? ', followed by preallocated zeros' : ''}`;
}

/**
 * Explains what the broker does with a damaged index, or how to repair it.
 * @param isSane whether the index passes the broker's sanity check, which inspects only the end of the index
 */
export function remedyFor(log: ByteSource | undefined, isSane: boolean): string {
  if (log === undefined) return 'Orphaned indexes are removed at startup.';
  if (!isSane) return 'The index is rebuilt from the log when it is first needed.';
  return 'The broker does not detect this at startup. Stop the broker and delete the file, and it will be rebuilt from the log.';
}

/** Dumps an offset index, yielding the same lines as `kafka-dump-log`. */
export function* dumpOffsetIndex(
  file: IndexFile,
  options: IndexOptions,
  report: KafkaReport,
): Generator<string, Verdict> {
  const { path, bytes, baseOffset, log } = file;
  const index = new OffsetIndex(baseOffset, bytes);
  const faults = new Faults();
  const used = entriesBeforeZeros(bytes, OFFSET_ENTRY_BYTES);
  const isSane = isWhole(bytes, used, baseOffset, log);
  const verdict = (): Verdict => ({
    faults: faults.list(),
    content: entriesText(used, index.count),
    remedy: remedyFor(log, isSane),
  });

  if (log === undefined) faults.add(NO_LOG);
  if (!isSane) faults.add('the entries are out of order or out of range, or the last entry is truncated');
  if (index.count === 0) {
    yield `${path} is empty.`;
    return verdict();
  }

  if (options.indexSanityCheck) {
    // Apply the sanity check that an Apache Kafka broker runs at startup, which is less strict than Samsa's.
    const passes = bytes.length % OFFSET_ENTRY_BYTES === 0 && index.at(index.count - 1).offset >= baseOffset;
    if (passes) yield `${path} passed sanity check.`;
    return verdict();
  }

  for (let entry = 0; entry < index.count; entry++) {
    const at = entry * OFFSET_ENTRY_BYTES;
    const note = (what: string): void => {
      if (entry < used) faults.add(what, at);
    };

    const { offset, position } = index.at(entry);
    if (entry > 0 && offset === baseOffset) {
      if (entry < used) faults.add(ZERO_WITHIN, at);
      break;
    }

    if (log !== undefined) {
      const found = position < 0 || position >= log.size ? undefined : walkBatches(log, position).next();
      if (found === undefined || found.done === true) {
        note(`the entry for offset ${offset} points to byte ${position}, where the log has no batch`);
      } else if (found.value.batch.lastOffset !== offset) {
        const logOffset = lastOffsetText(found.value.batch);
        report.add('indexMismatch', path, String(offset), logOffset);
        note(`the entry for offset ${offset} points to the batch that ends at offset ${logOffset}`);
      }
    }

    if (!options.verifyIndexOnly) yield `offset: ${offset} position: ${position}`;
  }

  return verdict();
}

/** Whether the broker can use the index as is, ignoring trailing zeros. */
function isWhole(bytes: Buffer, used: number, baseOffset: number, log: ByteSource | undefined): boolean {
  if (bytes.length % OFFSET_ENTRY_BYTES !== 0) return false;
  const index = new OffsetIndex(baseOffset, bytes.subarray(0, used * OFFSET_ENTRY_BYTES));
  return log === undefined || index.isSane(log.size);
}

const ENTRY_BYTES = 12;

interface TimeIndexFile extends IndexFile {
  /**
   * The contents of the segment's `.index` file. The buffer is empty if that file is missing, in which case the log is
   * scanned from the start.
   */
  readonly offsetIndexBytes: Buffer;
}

/** Dumps a time index, yielding the same lines as `kafka-dump-log`. */
export function* dumpTimeIndex(
  file: TimeIndexFile,
  options: IndexOptions,
  report: KafkaReport,
): Generator<string, Verdict> {
  const { path, bytes, baseOffset, log } = file;
  const index = new TimeIndex(baseOffset, bytes);
  const offsets = new OffsetIndex(baseOffset, file.offsetIndexBytes);

  const faults = new Faults();
  const used = entriesBeforeZeros(bytes, ENTRY_BYTES);
  const isWhole = bytes.length % ENTRY_BYTES === 0;
  const isSane = isWhole && new TimeIndex(baseOffset, bytes.subarray(0, used * ENTRY_BYTES)).isSane();
  if (log === undefined) faults.add(NO_LOG);
  if (!isSane) faults.add('the entries are out of order, or the last entry is truncated');

  const verdict = (): Verdict => ({
    faults: faults.list(),
    content: entriesText(used, index.count),
    remedy: remedyFor(log, isSane),
  });

  if (options.indexSanityCheck) {
    if (passesKafkasCheck(bytes, index, baseOffset)) yield `${path} passed sanity check.`;
    return verdict();
  }

  let before = -1n;
  for (let entry = 0; entry < index.count; entry++) {
    const at = entry * ENTRY_BYTES;
    const note = (what: string): void => {
      if (entry < used) faults.add(what, at);
    };

    const { offset } = index.at(entry);
    const timestamp = bytes.readBigInt64BE(at);
    if (entry > 0 && offset === baseOffset) {
      if (entry < used) faults.add(ZERO_WITHIN, at);
      break;
    }

    if (log !== undefined) {
      const entries = offsets.countUpTo(offset);
      const found = batchAt(log, entries === 0 ? 0 : offsets.at(entries - 1).position, offset);
      if (found === undefined || found.lastOffset !== offset) {
        const logOffset = found === undefined ? '-1' : lastOffsetText(found);
        report.add('notFound', path, String(offset), logOffset);
        note(`the entry for offset ${offset} matches no batch ending at that offset`);
      } else {
        const largest = largestTimestamp(found);
        if (largest !== timestamp) {
          report.add('timeMismatch', path, String(timestamp), String(largest));
          note(`the entry for offset ${offset} has timestamp ${timestamp}, but its batch has ${largest}`);
        }
        if (before >= timestamp) {
          report.add('outOfOrder', path, String(timestamp), String(before));
          note(`the entry for offset ${offset} has timestamp ${timestamp}, not greater than the previous ${before}`);
        }
      }
    }

    if (!options.verifyIndexOnly) yield `timestamp: ${timestamp} offset: ${offset}`;
    before = timestamp;
  }

  return verdict();
}

/** The sanity check that a Kafka broker runs at startup. */
function passesKafkasCheck(bytes: Buffer, index: TimeIndex, baseOffset: number): boolean {
  if (bytes.length % ENTRY_BYTES !== 0) return false;
  if (index.count === 0) return true;
  const last = index.last();
  return last.timestamp >= index.at(0).timestamp && last.offset >= baseOffset;
}

/** The first batch at or after `position` whose last offset is at least `offset`. */
function batchAt(log: ByteSource, position: number, offset: number): BatchView | undefined {
  if (position < 0 || position >= log.size) return undefined;
  for (const { batch } of walkBatches(log, position)) if (batch.lastOffset >= offset) return batch;
  return undefined;
}

/** The largest timestamp of the batch's records; −1 if there are none or they cannot be read. */
function largestTimestamp(batch: BatchView): bigint {
  let largest = -1n;
  try {
    for (const { timestamp, exactTimestamp } of records(batch)) {
      const exact = exactTimestamp ?? BigInt(timestamp);
      if (exact > largest) largest = exact;
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return -1n;
  }
  return largest;
}
