/** Implements `samsa produce`, which reads text, JSON lines or CSV from standard input and sends them as messages. */
import { KafkaError } from '../../../protocol/errors.ts';
import type { CompressionType } from '../../../protocol/records/compression.ts';
import { isTransientFailure } from '../../client/cluster.ts';
import { parseTime } from '../../client/consume/offset-spec.ts';
import { type Message, toBytes } from '../../client/messages.ts';
import { isOriginHeader, originsOf } from '../../client/produce/dead-letter-origin.ts';
import type { ProduceOutcome } from '../../client/produce/delivery.ts';
import { PARTITIONER_NAMES, type PartitionerName } from '../../client/produce/partitioner.ts';
import { Producer } from '../../client/produce/producer.ts';
import { isRejection } from '../../client/produce/rejections.ts';
import { cancelScheduled } from '../../client/samsa/scheduling.ts';
import { withoutUnit } from '../../common/config/units.ts';
import { count } from '../../common/text/wording.ts';
import { keyFromField } from '../../services/records/files/key-field.ts';
import { type NumberedLines, needleOf, TOO_LONG } from '../../services/records/files/lines.ts';
import { toMessage } from '../../services/records/messages/messages.ts';
import { ExitCode } from '../exit-code.ts';
import { parseAssignment, UsageError } from './arguments.ts';
import { type ChangeFlags, showDryRun } from './change-command.ts';
import { type ClientFlags, clientProperties } from './client-properties.ts';
import { explain, isAbort } from './explain.ts';
import { ImportProgress } from './import-progress.ts';
import { delimiterBytes, type InputFlags, ProduceInput } from './produce-input.ts';
import { retentionCheck } from './retention-check.ts';
import { type Encoder, encoderOf, hasSchema } from './schemas.ts';
import { reportingWaits, type Session } from './session.ts';
import { isInterrupted } from './standard-output.ts';

export interface ProduceFlags extends InputFlags, ClientFlags {
  readonly partition?: number;
  readonly samePartition?: boolean;
  readonly skipRejected?: boolean;
  readonly newTimestamps?: boolean;
  readonly allowExpired?: boolean;
  readonly resume?: string;
  readonly key?: string;
  readonly header?: readonly string[];
  readonly compression?: CompressionType;
  readonly acks?: string;
  readonly delay?: string;
  readonly at?: string;
  /** `kafka-console-producer` has its own line format. */
  readonly parseLine?: (line: Buffer) => Message;
}

const METADATA_MAX_AGE_MS = 1000;
const PARTITIONER_NOTE =
  'samsa: partitioning by key as in the Java client. For a topic that librdkafka writes, use ' +
  '-X partitioner=consistent_random; to keep the partition numbers, use --same-partition.\n';

/**
 * Sends each line of standard input as a message. With `--json`, each line must be in the format that `samsa consume
 * --json` prints. Resolves to the exit code. A signal stops the command once the current batch has its outcomes, so that
 * `--resume` repeats nothing. After a second signal, it can repeat the messages that were in flight.
 */
export async function produce(
  given: Session,
  topic: string,
  files: readonly string[],
  flags: ProduceFlags,
): Promise<number> {
  const session = reportingWaits(given);
  const { cluster, output, stderr } = session;
  const acks = parseAcks(flags.acks ?? 'all');
  const schedule = scheduleOf(flags);
  const input = new ProduceInput(session, topic, files, flags);
  const partitioner = partitionerOf(session, flags);
  const { skipRejected = false } = flags;
  const progress = new ImportProgress(topic, flags.resume);
  let inFlight: Sending | undefined;
  const producer = new Producer(cluster, {
    acks,
    partitioner,
    ordered: true,
    failsAlone: skipRejected,
    compression: flags.compression ?? 'none',
    metadataMaxAgeMs: METADATA_MAX_AGE_MS,
    onWritten: (at, outcome) => {
      if (inFlight !== undefined) inFlight.outcomes[inFlight.indexes[at]!] = outcome;
    },
  });

  // Look up the topic first, so that an unavailable topic is reported before the user types any input.
  const { partitions } = await cluster.topic(topic, true);
  const { schemas, encode } = await encoderOf(cluster, topic, flags);
  const target = { topic, partitioner, schemas, numPartitions: partitions.length };
  const parse = flags.parseLine ?? (await lineParser(session, target, flags));
  const checkRetention = flags.allowExpired === true ? undefined : retentionCheck(cluster, topic);

  /** Converts a batch to messages. A line that cannot be sent stops the import, or is left out with its outcome. */
  const prepare = async (batch: NumberedLines): Promise<Sending> => {
    const { lines, numbers } = batch;
    const outcomes = new Array<ProduceOutcome | undefined>(lines.length);
    const reject = (at: number, { error, message }: KafkaError): void => {
      outcomes[at] = { partition: -1, offset: -1, timestamp: -1, error: new RejectedLine(error, message) };
    };
    for (let at = lines.indexOf(TOO_LONG); at >= 0; at = lines.indexOf(TOO_LONG, at + 1)) {
      reject(at, tooLong(await input.maxLineBytes(), topic));
    }
    const parsed = lines.map((line, at) => (line === TOO_LONG ? {} : parse(line, numbers[at]!)));
    const encoded = await encode(parsed, reject);

    const first = skipRejected ? -1 : outcomes.findIndex((outcome) => outcome !== undefined);
    if (first >= 0) {
      const { error, message } = outcomes[first]!.error!;
      throw new RejectedLine(error, `${input.nameOf(numbers[first]!)}: ${message}`);
    }

    const indexes = lines.map((_, at) => at).filter((at) => outcomes[at] === undefined);
    const messages = indexes.map((at) => Object.assign(encoded[at]!, schedule));
    await checkRetention?.(messages, (at) => numbers[indexes[at]!]!);
    return { batch, messages, indexes, outcomes };
  };

  const totals: Totals = { written: 0, skipped: 0, hasUnconfirmed: false, ids: [] };
  const isDone = (outcome: ProduceOutcome | undefined): outcome is ProduceOutcome =>
    outcome !== undefined &&
    (outcome.error === null || (skipRejected && isSkippable(outcome.error) && !outcome.mayBeWritten));
  /** Counts the lines, and prints their IDs or errors. After a second signal, some have no outcome yet. */
  const account = ({ batch, outcomes }: Sending): void => {
    progress.record(batch, (at) => isDone(outcomes[at]));
    batch.numbers.forEach((number, at) => {
      const outcome = outcomes[at];
      if (outcome === undefined || outcome.mayBeWritten) totals.hasUnconfirmed = true;
      if (!isDone(outcome)) return;

      const { id, error } = outcome;
      totals[error === null ? 'written' : 'skipped'] += 1;
      if (error !== null) stderr.write(`samsa: skipped ${input.nameOf(number)}: ${error.error}: ${error.message}\n`);
      else if (id !== undefined && output.isJson) totals.ids.push(id);
      else if (id !== undefined) output.line(id);
    });
  };

  const signal = session.signal(() => {
    if (inFlight !== undefined) account(inFlight);
    reportFailure(session, signal.reason, totals, progress, flags);
  });
  signal.addEventListener('abort', () => {
    if (inFlight === undefined || !isInterrupted(signal)) return;
    stderr.write('samsa: stopping once the current batch is acknowledged. Press Ctrl-C again to exit immediately.\n');
  });

  try {
    for await (const batch of progress.remaining(input.batches(signal))) {
      const sending = await prepare(batch);
      const { messages, indexes, outcomes } = sending;
      inFlight = sending;
      const sent = await producer.send(topic, messages).finally(() => {
        inFlight = undefined;
      });
      for (const [at, outcome] of sent.entries()) outcomes[indexes[at]!] = outcome;
      account(sending);

      // An unknown outcome takes precedence, because the user must learn of the risk.
      const failed = sent.find((outcome) => outcome.mayBeWritten) ?? sent.find((outcome) => !isDone(outcome));
      if (failed === undefined) continue;
      const cause = failed.error!;
      const name = input.nameOf(batch.numbers[outcomes.indexOf(failed)]!);
      throw new KafkaError(cause.error, `${name}: ${cause.message}`, { cause });
    }
  } catch (failure) {
    const cause = failure instanceof SyntaxError ? new UsageError(failure.message, { cause: failure }) : failure;
    return reportFailure(session, cause, totals, progress, flags);
  }

  const { written, skipped, ids } = totals;
  output.json({ topic, written, ...(skipped > 0 && { skipped }), ...(ids.length > 0 && { ids }) });
  return ExitCode.OK;
}

interface Sending {
  readonly batch: NumberedLines;
  readonly messages: readonly Message[];
  /** For each message, the index of its line in the batch. */
  readonly indexes: readonly number[];
  /** The outcomes that are known, by the index of their line. */
  readonly outcomes: (ProduceOutcome | undefined)[];
}

/** A line that this command rejects itself, because it is too long or does not fit the schema. */
class RejectedLine extends KafkaError {}

function isSkippable(error: KafkaError): boolean {
  return error instanceof RejectedLine || isRejection(error.error);
}

function tooLong(maxBytes: number, topic: string): RejectedLine {
  const fix = `Put one record on each line, or raise max.message.bytes of ${topic}`;
  return new RejectedLine('MESSAGE_TOO_LARGE', `it is longer than the limit of ${count(maxBytes, 'byte')}. ${fix}`);
}

interface Totals {
  written: number;
  skipped: number;
  /** Whether the outcome of a message is unknown. */
  hasUnconfirmed: boolean;
  /** The IDs of delayed messages. */
  readonly ids: string[];
}

/** Prints why the import stopped, how far it got and how to resume it. Returns the exit code. */
function reportFailure(
  { stdin, stderr }: Session,
  failure: unknown,
  totals: Totals,
  progress: ImportProgress,
  flags: ProduceFlags,
): number {
  const { text, code } = explain(failure);
  stderr.write(`samsa: ${text}\nThis run wrote ${count(totals.written, 'record')}.\n`);
  if (totals.hasUnconfirmed || mayBeWritten(failure)) {
    stderr.write('Unacknowledged records may have been written too, and another run would repeat them.\n');
  }

  // Typed input cannot be replayed, and `kafka-console-producer` lacks the flags.
  if (stdin.isTTY === true || flags.parseLine !== undefined) return code;
  if (progress.hasBegun) {
    const fix = isAbort(failure) ? '' : 'fix the cause and ';
    stderr.write(`To send the rest, ${fix}repeat the command on the same input with --resume "${progress.save()}"\n`);
  }
  if (flags.skipRejected !== true && failure instanceof KafkaError && isSkippable(failure)) {
    stderr.write(
      `To leave out the lines that the topic rejects, ${progress.hasBegun ? 'also ' : ''}add --skip-rejected\n`,
    );
  }
  return code;
}

function mayBeWritten(failure: unknown): boolean {
  const name = failure instanceof KafkaError ? failure.error : undefined;
  return name === 'UNKNOWN_SERVER_ERROR' || (isTransientFailure(failure) && name !== 'UNKNOWN_TOPIC_OR_PARTITION');
}

/** Checks the flags that choose partitions, and returns the partitioner that the user has configured, if any. */
function partitionerOf({ env, output }: Session, flags: ProduceFlags): PartitionerName | undefined {
  if (flags.samePartition === true && (!output.isJson || flags.csv === true || flags.partition !== undefined)) {
    throw new UsageError('--same-partition needs --json, and cannot be used with --partition or --csv');
  }

  const properties = clientProperties(flags, env);
  // kcat accepts librdkafka's topic properties with or without the prefix.
  const given = properties.get('topic.partitioner') ?? properties.get('partitioner');
  const name = PARTITIONER_NAMES.find((each) => each === given);
  if (given !== undefined && name === undefined) {
    throw new UsageError(`partitioner=${given} is invalid: expected one of ${PARTITIONER_NAMES.join(', ')}`);
  }
  return name;
}

/** `samsa cancel`: cancels delayed messages by ID. */
export async function cancel(session: Session, ids: readonly string[], flags: ChangeFlags): Promise<void> {
  const { cluster, output } = session;
  if (flags.dryRun) return showDryRun(session, [`Cancel those that are still delayed: ${ids.join(', ')}`]);

  const producer = new Producer(cluster);
  for (const id of ids) {
    const cancelled = await cancelScheduled(cluster, id, (topic, messages) => producer.send(topic, messages)).catch(
      (failure: unknown) => {
        throw failure instanceof TypeError ? new UsageError(failure.message) : failure;
      },
    );
    if (output.isJson) output.json({ id, cancelled });
    else output.line(cancelled ? `cancelled ${id}` : `${id} was already delivered or cancelled`);
  }
}

function scheduleOf({ delay, at }: ProduceFlags): Pick<Message, 'delayMs' | 'at'> {
  if (delay !== undefined && at !== undefined) throw new UsageError('--delay and --at cannot be used together');
  if (delay !== undefined) {
    const ms = withoutUnit(delay, 'ms');
    if (ms !== delay && /^\d{1,15}$/.test(ms)) return { delayMs: Number(ms) };
    throw new UsageError(`--delay ${delay} is invalid: expected a duration such as 500ms, 90s or 2h`);
  }
  if (at === undefined) return {};
  const atMs = at.includes('-') ? parseTime(at, 0) : undefined;
  if (atMs !== undefined) return { at: atMs };
  throw new UsageError(`--at ${at} is invalid: expected a date such as 2030-01-31T09:00Z`);
}

function parseAcks(text: string): 1 | -1 {
  if (text === 'all' || text === '-1') return -1;
  if (text === '1') return 1;
  throw new UsageError(`--acks ${text} is invalid: expected all or 1`);
}

type LineParser = (line: Buffer, number: number) => Message;

async function lineParser(session: Session, target: Target, flags: ProduceFlags): Promise<LineParser> {
  const { keyField, key, keyDelimiter } = flags;
  const isJson = session.output.isJson && flags.csv !== true;
  const parse = isJson ? await jsonMessage(session, target, flags) : textMessage(flags);
  if (keyField === undefined) return parse;
  if (key !== undefined || keyDelimiter !== undefined) {
    throw new UsageError('--key-field cannot be used with --key or --key-delimiter');
  }

  const schemas = { key: hasSchema(flags, 'key'), value: hasSchema(flags, 'value') };
  return (line, number) => {
    const message = parse(line, number);
    const value = toBytes('value', message.value);
    // A tombstone keeps its own key.
    if (value === null) return message;
    return { ...message, key: keyFromField(value, keyField, schemas, `line ${number}`) };
  };
}

function headersOf({ header = [] }: ProduceFlags): { key: string; value: Buffer }[] {
  return header.map(parseAssignment).map(([key, value]) => ({ key, value: Buffer.from(value) }));
}

function textMessage(flags: ProduceFlags): (line: Buffer) => Message {
  const { partition, key, emptyAsNull = false } = flags;
  const keyDelimiter =
    flags.keyDelimiter === undefined ? undefined : delimiterBytes(flags.keyDelimiter, '--key-delimiter');
  const headers = headersOf(flags);
  const orNull = (bytes: Buffer): Buffer | null => (emptyAsNull && bytes.length === 0 ? null : bytes);
  const needle = keyDelimiter && needleOf(keyDelimiter);
  return (line) => {
    const at = needle === undefined ? -1 : line.indexOf(needle);
    if (at < 0) return { key: key ?? null, value: orNull(line), headers, partition };
    return {
      key: orNull(line.subarray(0, at)),
      value: orNull(line.subarray(at + keyDelimiter!.length)),
      headers,
      partition,
    };
  };
}

interface Target extends Pick<Encoder, 'schemas'> {
  readonly topic: string;
  readonly numPartitions: number;
  readonly partitioner: PartitionerName | undefined;
}

/**
 * Returns a parser for JSON input lines. A line's `partition` refers to the topic that it was consumed from, so it
 * applies only with `--same-partition`. Unless the user has chosen otherwise, a dead letter returns to its partition,
 * or is partitioned by key if the topic has no such partition.
 */
async function jsonMessage({ stderr }: Session, target: Target, flags: ProduceFlags): Promise<LineParser> {
  const { samePartition = false, key: givenKey, keyDelimiter, emptyAsNull } = flags;
  if ([givenKey, keyDelimiter, emptyAsNull].some((flag) => flag !== undefined)) {
    throw new UsageError(
      '--key, --key-delimiter and --empty-as-null cannot be used with --json: set these fields on each line',
    );
  }

  // It imports Ajv, which would slow down the start of every command.
  const { parseJsonLine } = await import('../../services/records/messages/json-lines.ts');
  const givenHeaders = headersOf(flags);
  const { numPartitions } = target;
  let needsNote = numPartitions > 1;
  let hasReportedOrigin = false;
  return (line, number) => {
    const where = `line ${number}`;
    const json = parseJsonLine(line, where);
    const { topic, partition: sourcePartition, key, value, headers, keySchema, valueSchema } = json;
    if (keySchema) checkEncoding(target, where, 'key', keySchema);
    if (valueSchema) checkEncoding(target, where, 'value', valueSchema);
    if (samePartition && sourcePartition === undefined) {
      throw new UsageError(`${where} has no "partition", which --same-partition needs`);
    }

    const partition = samePartition ? sourcePartition : flags.partition;
    const timestamp = flags.newTimestamps === true ? undefined : json.timestamp;
    const message = toMessage({ key, value, headers, timestamp, partition }, `${where}: `);
    const kept = message.headers.filter((header) => !givenHeaders.some((given) => given.key === header.key));
    message.headers = [...kept, ...givenHeaders];
    if (partition !== undefined || target.partitioner !== undefined) {
      return message;
    }

    // In a copy of the original topic, the headers are left over from an earlier redrive.
    if (topic !== target.topic && message.headers.some(isOriginHeader)) {
      const origin = originsOf(message.headers).find((each) => each.topic === target.topic)?.partition;
      if (origin === undefined || origin < numPartitions) {
        message.partition = origin;
      } else if (!hasReportedOrigin) {
        hasReportedOrigin = true;
        stderr.write(
          `samsa: the header of ${where} names partition ${origin}, but ${target.topic} has ${count(numPartitions, 'partition')}. ` +
            'Such dead letters are partitioned by key, as in the Java client.\n',
        );
      }
    }
    if (needsNote && sourcePartition !== undefined && message.key !== null && message.partition === undefined) {
      needsNote = false;
      stderr.write(PARTITIONER_NOTE);
    }
    return message;
  };
}

/**
 * Throws unless it is known how to encode a line that was decoded with a schema. Otherwise it would be written as JSON
 * text, or without the framing that its consumers expect.
 */
function checkEncoding(
  { schemas }: Target,
  where: string,
  part: 'key' | 'value',
  { id, plain, framing }: { id: number; plain?: boolean | undefined; framing?: string | undefined },
): void {
  const prefix = part === 'key' ? 'key-' : '';
  const written = schemas[`${part}Schema`];
  if (framing !== undefined && written?.plain === true && written.framing === undefined) {
    throw new UsageError(`${where} has a ${part} that had a framing: add --${prefix}framing ${framing}, or none`);
  }
  if (written !== undefined) return;

  const flag = plain === true ? `--plain-${prefix}schema ${id > 0 ? id : 'FILE'}` : `--${prefix}schema ${id}`;
  const advice = `add ${flag} to encode it again, or copy the bytes with samsa consume --json, without --decode`;
  throw new UsageError(`${where} has a ${part} that was decoded with a schema: ${advice}`);
}
