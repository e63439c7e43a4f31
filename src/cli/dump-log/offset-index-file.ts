/** Dumps an `.index` file and compares it with the `.log` beside it. */
import { OffsetIndex } from '../../broker/log/segments/offset-index.ts';
import { lastOffsetText } from './batch-line.ts';
import { walkBatches } from './batch-walk.ts';
import type { ByteSource } from './byte-source.ts';
import type { KafkaReport } from './kafka-report.ts';
import { counted, Faults, type Verdict } from './verdict.ts';

const OFFSET_ENTRY_BYTES = 8;

export interface IndexOptions {
  readonly indexSanityCheck: boolean;
  readonly verifyIndexOnly: boolean;
}

export interface IndexFile {
  readonly path: string;
  /** The file's whole content. */
  readonly bytes: Buffer;
  readonly baseOffset: number;
  /** The segment's `.log`; undefined if it is missing. */
  readonly log: ByteSource | undefined;
}

export const ZERO_WITHIN = 'there is an entry of zeros, and others follow';
export const NO_LOG = 'no .log of its name is beside it';

/**
 * The number of entries before the zeros at the end. An index has such zeros while it is open, after a crash, and in the
 * metadata log always. They are no fault: the next start rebuilds the index.
 */
export function entriesBeforeZeros(bytes: Buffer, entryBytes: number): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return Math.ceil(end / entryBytes);
}

export function entriesText(used: number, count: number): string {
  return `${counted(used, 'entry', 'entries')}${used < count ? ', and preallocated zeros behind them' : ''}`;
}

/** `isSane`: whether the broker's own check accepts the index. That check looks only at its end. */
export function remedyFor(log: ByteSource | undefined, isSane: boolean): string {
  if (log === undefined) return 'A start removes an index without a log.';
  if (!isSane) return 'The index is rebuilt from the log when it is first needed.';
  return 'A start does not notice: stop the broker and delete the file, and the next start rebuilds it from the log.';
}

/** Yields Kafka's lines. */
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
  if (!isSane) faults.add('the entries do not ascend within the log, or the last is cut');
  if (index.count === 0) {
    yield `${path} is empty.`;
    return verdict();
  }
  if (options.indexSanityCheck) {
    // Kafka's check at the start, which is weaker than ours.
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
        note(`the entry of offset ${offset} leads to byte ${position}, where the log has no batch`);
      } else if (found.value.batch.lastOffset !== offset) {
        const logOffset = lastOffsetText(found.value.batch);
        report.indexMismatch(path, String(offset), logOffset);
        note(`the entry of offset ${offset} leads to the batch that ends at offset ${logOffset}`);
      }
    }
    if (!options.verifyIndexOnly) yield `offset: ${offset} position: ${position}`;
  }
  return verdict();
}

/** Whether the broker can use the index as it is, apart from zeros at the end. */
function isWhole(bytes: Buffer, used: number, baseOffset: number, log: ByteSource | undefined): boolean {
  if (bytes.length % OFFSET_ENTRY_BYTES !== 0) return false;
  const index = new OffsetIndex(baseOffset, bytes.subarray(0, used * OFFSET_ENTRY_BYTES));
  return log === undefined || index.isSane(log.size);
}
