/** Implements `samsa produce`, which reads text or JSON lines from standard input and sends them as messages. */
import { addAbortSignal, PassThrough, pipeline, Readable } from 'node:stream';
import { KafkaError } from '../../../protocol/errors.ts';
import type { CompressionType } from '../../../protocol/records/compression.ts';
import { parseTime } from '../../client/consume/offset-spec.ts';
import type { Message } from '../../client/messages.ts';
import { Producer } from '../../client/produce/producer.ts';
import { cancelScheduled } from '../../client/samsa/scheduling.ts';
import { sleep } from '../../common/async/sleep.ts';
import { withoutUnit } from '../../common/config/units.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { parseJsonLine } from '../../services/http/messages/json-lines.ts';
import { toMessage } from '../../services/http/messages/messages.ts';
import { unescaped } from './message-format.ts';
import { type SchemaFlags, Schemas } from './schemas.ts';
import { parseAssignment, type Session, UsageError } from './session.ts';

export interface ProduceFlags extends SchemaFlags {
  readonly partition?: number;
  readonly key?: string;
  readonly keyDelimiter?: string;
  readonly delimiter?: string;
  readonly header?: readonly string[];
  readonly compression?: CompressionType;
  readonly acks?: string;
  readonly delay?: string;
  readonly at?: string;
  readonly emptyAsNull?: boolean;
  /** `kafka-console-producer` has its own line format, and sends one message at a time with `--sync`. */
  readonly parseLine?: (line: Buffer) => Message;
  readonly batchMessages?: number | undefined;
}

/** Input arrives in chunks of at most 64 KiB. Like `linger.ms`, a short wait lets several of them share a request. */
const LINGER_MS = 5;
const READ_AHEAD_BYTES = 512 * 1024;
const METADATA_MAX_AGE_MS = 1000;
const BATCH_MESSAGES = 10_000;
const BATCH_BYTES = 4 * 1024 * 1024;

/**
 * Sends each line of standard input as a message. With `--json`, each line must be in the format that `samsa consume
 * --json` prints.
 */
export async function produce(session: Session, topic: string, flags: ProduceFlags): Promise<void> {
  const { cluster, output, stdin } = session;
  const acks = parseAcks(flags.acks ?? 'all');
  const schedule = scheduleOf(flags);
  const ids: string[] = [];
  const delimiter = delimiterBytes(flags.delimiter ?? '\\n', '--delimiter');
  const producer = new Producer(cluster, {
    acks,
    compression: flags.compression ?? 'none',
    metadataMaxAgeMs: METADATA_MAX_AGE_MS,
  });
  // Look up the topic first, so that an unavailable topic is reported before the user types any input.
  await cluster.topic(topic, true);
  const parse = flags.parseLine ?? (output.isJson ? jsonMessage(flags) : textMessage(flags));
  const encode = await new Schemas(cluster, flags.schemasTopic).encoder(flags);
  let written = 0;
  for await (const lines of batchesOf(stdin, delimiter, cluster.ports.clock, session.signal(), flags.batchMessages)) {
    const parsed = lines.map((line, at) => parse(line, written + at + 1));
    const messages = await encode(parsed, written + 1);
    const outcomes = await producer.send(
      topic,
      messages.map((message) => Object.assign(message, schedule)),
    );
    for (const { id } of outcomes) {
      if (id === undefined) continue;
      if (output.isJson) ids.push(id);
      else output.line(id);
    }
    const failed = outcomes.find(({ error }) => error !== null);
    written += outcomes.filter(({ error }) => error === null).length;
    if (failed?.error) {
      throw new KafkaError(failed.error.error, `${failed.error.message}; ${written} messages were already written`);
    }
  }
  output.json({ topic, written, ...(ids.length > 0 && { ids }) });
}

/** `samsa cancel`: cancels delayed messages by ID. */
export async function cancel({ cluster, output }: Session, ids: readonly string[]): Promise<void> {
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

function delimiterBytes(text: string, flag: string): Buffer {
  if (text === '') throw new UsageError(`${flag} must not be empty`);
  return unescaped(text);
}

function textMessage(flags: ProduceFlags): (line: Buffer) => Message {
  const { partition, key, emptyAsNull = false } = flags;
  const keyDelimiter =
    flags.keyDelimiter === undefined ? undefined : delimiterBytes(flags.keyDelimiter, '--key-delimiter');
  const headers = (flags.header ?? []).map(parseAssignment).map(([name, value]) => ({ key: name, value }));
  const orNull = (bytes: Buffer): Buffer | null => (emptyAsNull && bytes.length === 0 ? null : bytes);
  return (line) => {
    const at = keyDelimiter === undefined ? -1 : line.indexOf(keyDelimiter);
    if (at < 0) return { key: key ?? null, value: orNull(line), headers, partition };
    return {
      key: orNull(line.subarray(0, at)),
      value: orNull(line.subarray(at + keyDelimiter!.length)),
      headers,
      partition,
    };
  };
}

/**
 * Returns a parser for JSON input lines. The parser ignores each line's `partition` and `offset`, which refer to the
 * cluster that the message was consumed from.
 */
function jsonMessage(flags: ProduceFlags): (line: Buffer, number: number) => Message {
  const { partition, key: givenKey, keyDelimiter, header, emptyAsNull } = flags;
  if ([givenKey, keyDelimiter, header, emptyAsNull].some((flag) => flag !== undefined)) {
    throw new UsageError(
      '--key, --key-delimiter, --header and --empty-as-null cannot be used with --json: set these fields on each line',
    );
  }
  return (line, number) => {
    const where = `line ${number}`;
    const { key, value, headers, timestamp, keySchema, valueSchema } = parseJson(line, where);
    if (keySchema && flags.keySchema === undefined) throw lacksSchema(where, 'key', `--key-schema ${keySchema.id}`);
    if (valueSchema && flags.schema === undefined) throw lacksSchema(where, 'value', `--schema ${valueSchema.id}`);
    return toMessage({ key, value, headers, timestamp, partition }, `${where}: `);
  };
}

/**
 * Creates the error for an input line that was decoded with a schema, when no `--schema` or `--key-schema` option was
 * given to encode it again. Sending the line unchanged would write JSON text instead of Avro or Protobuf.
 */
function lacksSchema(where: string, part: string, flag: string): UsageError {
  const advice = `add ${flag} to encode it again, or copy the bytes with samsa consume --json, without --decode`;
  return new UsageError(`${where} has a ${part} that was decoded with a schema: ${advice}`);
}

function parseJson(line: Buffer, where: string) {
  try {
    return parseJsonLine(line, where);
  } catch (cause) {
    throw cause instanceof SyntaxError ? new UsageError(cause.message, { cause }) : cause;
  }
}

/**
 * Splits the input at the delimiter and yields the complete messages received so far. The final message needs no
 * trailing delimiter.
 */
async function* batchesOf(
  stdin: NodeJS.ReadableStream,
  delimiter: Buffer,
  clock: Clock,
  signal: AbortSignal,
  maxMessages = BATCH_MESSAGES,
): AsyncGenerator<Buffer[]> {
  // Close standard input when the signal is aborted, even if the user is in the middle of typing a line.
  if (stdin instanceof Readable) addAbortSignal(signal, stdin);
  let rest: Buffer = Buffer.alloc(0);
  // A failure of standard input also fails the iteration, so the callback has nothing to do.
  for await (const chunk of pipeline(stdin, new PassThrough({ readableHighWaterMark: READ_AHEAD_BYTES }), () => {})) {
    if (signal.aborted) return;
    rest = Buffer.concat([rest, chunk]);
    let lines: Buffer[] = [];
    let bytes = 0;
    let start = 0;
    for (let end = rest.indexOf(delimiter); end >= 0; end = rest.indexOf(delimiter, start)) {
      lines.push(rest.subarray(start, end));
      bytes += end - start;
      start = end + delimiter.length;
      if (lines.length < maxMessages && bytes < BATCH_BYTES) continue;
      yield lines;
      lines = [];
      bytes = 0;
    }
    rest = rest.subarray(start);
    if (lines.length > 0) yield lines;
    if (chunk.length < READ_AHEAD_BYTES) await sleep(clock, LINGER_MS);
  }
  if (rest.length > 0 && !signal.aborted) yield [rest];
}
