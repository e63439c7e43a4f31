/** Dumps a `.log` or `.checkpoint` file: its batches and, with deep iteration, their records. */
import { codec } from '../../../protocol/codec.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { BatchView, type Record, records } from '../../../protocol/records/batch.ts';
import { type ControlType, controlMessages, controlType, readEndTxnMarker } from '../../../protocol/records/control.ts';
import { isLegacyMessage } from '../../../protocol/records/legacy.ts';
import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import { writeInt64 } from '../../../protocol/wire/integers.ts';
import { Reader } from '../../../protocol/wire/reader.ts';
import { batchFault } from '../../broker/log/appends/batch-fault.ts';
import { count } from '../../common/text/wording.ts';
import { batchLine } from './batch-line.ts';
import { type FoundBatch, type WalkEnd, walkBatches } from './batch-walk.ts';
import type { ByteSource } from './byte-source.ts';
import type { Decoder } from './decoders.ts';
import { javaJson, javaJsonText } from './java-text.ts';
import type { KafkaReport } from './kafka-report.ts';
import { Faults, type Verdict } from './verdict.ts';

export interface LogOptions extends RecordOptions {
  readonly isDeepIteration: boolean;
  /** The maximum number of bytes to read from the start of the file; `Infinity` reads the whole file. */
  readonly maxBytes: number;
}

export interface LogFile {
  readonly source: ByteSource;
  readonly name: string;
  /** The base offset, taken from the file name. It is 0 for `.checkpoint` files. */
  readonly baseOffset: number;
  readonly isCheckpoint: boolean;
  /** Whether this is a file in which log recovery saved the records that it removed from a log. */
  readonly isKept: boolean;
}

/** Dumps a log or checkpoint file, yielding the same lines as `kafka-dump-log`. */
export function* dumpLog(file: LogFile, options: LogOptions, report: KafkaReport): Generator<string, Verdict> {
  return yield* new LogDump(file, options, report).run();
}

/** A single pass over one file, which yields the output lines and collects the counts and faults for its verdict. */
class LogDump {
  readonly #file: LogFile;
  readonly #options: LogOptions;
  readonly #report: KafkaReport;
  /** The point at which log recovery would truncate the log, just before the first invalid batch. */
  #cut: { readonly position: number; readonly nextOffset: number } | undefined;
  #hasValidBatchesAfter = false;
  #nextOffset: number;
  #lastRecordOffset = -1n;
  #batches = 0;
  #records = 0;
  #firstControl: ControlType | 'unknown' | undefined;
  #lastControl: ControlType | 'unknown' | undefined;
  readonly #faults = new Faults();

  constructor(file: LogFile, options: LogOptions, report: KafkaReport) {
    this.#file = file;
    this.#options = options;
    this.#report = report;
    this.#nextOffset = file.baseOffset;
  }

  *run(): Generator<string, Verdict> {
    const { source, name, isCheckpoint } = this.#file;
    const { maxBytes, isDeepIteration } = this.#options;
    const walk = walkBatches(source, 0, Math.min(source.size, maxBytes));
    let step = walk.next();
    for (; step.done !== true; step = walk.next()) {
      const { batch, position } = step.value;
      const isValid = batch.isValid();
      yield batchLine(batch, position, isValid);
      this.#judge(step.value, isValid);
      if (isCheckpoint) this.#noteControls(batch);
      if (isDeepIteration) yield* this.#recordsOf(batch, position);
    }
    if (maxBytes >= source.size) {
      const left = source.size - step.value.position;
      if (left > 0) yield `Found ${left} invalid bytes at the end of ${name}`;
      this.#judgeEnd(step.value);
    }
    return this.#verdict();
  }

  #judge({ batch, position, fault }: FoundBatch, isValid: boolean): void {
    this.#batches++;
    const { nextOffset } = batch;
    if (this.#cut === undefined) {
      const found = fault ?? unsafeFault(batch) ?? batchFault(batch, this.#nextOffset, this.#file.baseOffset, isValid);
      if (found === undefined) {
        if (batch.magic >= 2) this.#records += batch.count;
        else this.#records++;
        this.#nextOffset = nextOffset;
        return;
      }
      this.#cutAt(position);
      this.#faults.add(`the batch has ${found}`, position);
    } else if (isValid) {
      this.#hasValidBatchesAfter = true;
    } else {
      this.#faults.add('the batch has an invalid checksum', position);
    }
  }

  #judgeEnd({ position, fault }: WalkEnd): void {
    if (fault === undefined) return;
    this.#cutAt(position);
    this.#faults.add(`there is ${fault}`, position);
  }

  #cutAt(position: number): void {
    this.#cut ??= { position, nextOffset: this.#nextOffset };
  }

  *#recordsOf(batch: BatchView, position: number): Generator<string> {
    const { source } = this.#file;
    try {
      for (const [record, offset] of recordsAtOffsets(batch)) {
        if (offset !== BigInt.asIntN(64, this.#lastRecordOffset + 1n)) {
          this.#report.add('gap', source.path, String(this.#lastRecordOffset), String(offset));
        }
        this.#lastRecordOffset = offset;
        yield recordLine(batch, record, String(offset), this.#options);
      }
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof DecodeError)) throw error;
      this.#faults.add(`the batch cannot be read: ${error.message}`, position);
    }
  }

  #noteControls(batch: BatchView): void {
    this.#lastControl = undefined;
    if (!batch.isControl) return;
    try {
      for (const record of records(batch)) {
        this.#lastControl = controlType(record);
        if (this.#batches === 1) this.#firstControl ??= this.#lastControl;
      }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
    }
  }

  #verdict(): Verdict {
    const { isCheckpoint, baseOffset } = this.#file;
    const isWhole = this.#options.maxBytes >= this.#file.source.size;
    if (isCheckpoint && isWhole && this.#faults.count === 0) {
      if (this.#firstControl !== 'snapshotHeader') this.#faults.add('the snapshot header is missing', 0);
      if (this.#lastControl !== 'snapshotFooter') {
        this.#faults.add('the snapshot footer is missing', this.#file.source.size);
      }
    }
    const last = this.#nextOffset - 1;
    const range = this.#batches === 0 ? `the next offset is ${baseOffset}` : `up to offset ${last}`;
    const seen = isWhole ? '' : ', as far as it was read';
    return {
      faults: this.#faults.list(),
      content: `${count(this.#records, 'record')} in ${count(this.#batches, 'batch', 'batches')}, ${range}${seen}`,
      remedy: this.#remedy(),
    };
  }

  #remedy(): string {
    if (this.#file.isCheckpoint) {
      return 'A broker that needs this file cannot start. Replace it with a copy from another node or a backup.';
    }
    if (this.#file.isKept) return 'No broker uses this file. Delete it once you no longer need its records.';
    if (this.#cut === undefined) {
      return 'Startup does not validate records, so consumers will receive them and fail.';
    }
    const { position, nextOffset } = this.#cut;
    const result = this.#hasValidBatchesAfter
      ? `moves the damaged part at byte ${position} to a .log.salvage file and serves the valid batches after it`
      : `truncates it to ${position} bytes and continues at offset ${nextOffset}`;
    return (
      `Log recovery, which checks segments from the recovery point after a crash, ${result}. After a clean shutdown ` +
      'the segment is not checked: to force recovery, remove its .index file while the broker is stopped.'
    );
  }
}

/** Yields the records with their exact 64-bit offsets, which wrap around on overflow as in Java. */
function* recordsAtOffsets(batch: BatchView): Generator<[Record, bigint]> {
  if (Number.isSafeInteger(batch.lastOffset) || batch.magic < 2) {
    for (const record of records(batch)) yield [record, BigInt(record.offset)];
    return;
  }
  const atZero = new BatchView(Buffer.from(batch.buffer.subarray(batch.start)));
  const baseOffset = atZero.buffer.readBigInt64BE(0);
  writeInt64(atZero.buffer, 0, 0);
  for (const record of records(atZero)) yield [record, BigInt.asIntN(64, baseOffset + BigInt(record.offset))];
}

/**
 * Describes the fault if the batch has an offset or producer ID that is not a safe JavaScript integer. The broker
 * rejects such batches.
 */
function unsafeFault({ lastOffset, baseOffset, producerId }: BatchView): string | undefined {
  if (!Number.isSafeInteger(baseOffset) || !Number.isSafeInteger(lastOffset)) return 'an offset outside ±(2^53 − 1)';
  return Number.isSafeInteger(producerId) ? undefined : 'a producer ID outside ±(2^53 − 1)';
}

interface RecordOptions {
  readonly skipRecordMetadata: boolean;
  /** The decoder that formats keys and values. If undefined, keys and values are not printed. */
  readonly decoder: Decoder | undefined;
}

const INDENT = '| ';

/**
 * Formats a record as `kafka-dump-log` does. The offset is passed as a string, so that it stays exact above 2^53.
 * Throws `KafkaError` or `DecodeError` for an unreadable control record.
 */
function recordLine(
  batch: BatchView,
  record: Record,
  offset: string,
  { skipRecordMetadata, decoder }: RecordOptions,
): string {
  let line = skipRecordMetadata ? '' : INDENT + metadataOf(batch, record, offset);
  if (decoder === undefined || batch.isControl) return line;
  const { key, payload } = decoder(record);
  let prefix = skipRecordMetadata ? INDENT : ' ';
  if (key !== undefined) {
    line += `${prefix}key: ${key}`;
    prefix = ' ';
  }
  return payload === undefined ? line : `${line}${prefix}payload: ${payload}`;
}

function metadataOf(batch: BatchView, record: Record, offset: string): string {
  let text =
    `offset: ${offset} ${batch.timestampType}: ${record.exactTimestamp ?? record.timestamp}` +
    ` keySize: ${record.key?.length ?? -1} valueSize: ${record.value?.length ?? -1}`;
  if (batch.magic >= 2) {
    text += ` sequence: ${record.sequence} headerKeys: [${record.headers.map(({ key }) => key).join(',')}]`;
  }
  if (isLegacyMessage(record)) text += ` isValid: ${record.isValid} crc: ${record.checksum}`;
  return batch.isControl ? text + controlText(record) : text;
}

const KRAFT_NAMES = {
  // `kafka-dump-log` prints a colon after this control record name, but not after the others.
  leaderChange: 'LeaderChange:',
  snapshotHeader: 'SnapshotHeader',
  snapshotFooter: 'SnapshotFooter',
  kraftVersion: 'KRaftVersion',
  kraftVoters: 'KRaftVoters',
} as const;

function controlText(record: Record): string {
  const type = controlType(record);
  if (type === 'unknown') return ` controlType: UNKNOWN(${record.key!.readInt16BE(2)})`;
  if (type === 'abort' || type === 'commit') {
    const { coordinatorEpoch } = readEndTxnMarker(record);
    return ` endTxnMarker: ${type.toUpperCase()} coordinatorEpoch: ${coordinatorEpoch}`;
  }
  const message = controlMessages[type];
  // Like Kafka, decode the value as version 0 but print it using the version it declares.
  const value = codec(message, 0, { exact: true }).decode(new Reader(record.value ?? Buffer.alloc(0)));
  const json = javaJson(message, value.version, value);
  return ` ${KRAFT_NAMES[type]} ${javaJsonText(json)}`;
}
