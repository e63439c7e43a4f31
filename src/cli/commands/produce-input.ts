/** Reads the standard input of `samsa produce` as batches of numbered lines. */
import { addAbortSignal, PassThrough, pipeline, Readable } from 'node:stream';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { requestError } from '../../client/errors.ts';
import { describeConfigs } from '../../client/resources/configs.ts';
import { joinedChunks } from '../../common/async/joined-chunks.ts';
import { nextIteration, sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { utf8Chunks } from '../../common/platform/decode-text.ts';
import { MAX_LINE_BYTES, type NumberedLines, splitLines } from '../../services/records/files/lines.ts';
import { UsageError } from './arguments.ts';
import { unescaped } from './message-format.ts';
import type { SchemaFlags } from './schemas.ts';
import type { Session } from './session.ts';
import { isInterrupted } from './standard-output.ts';

export interface InputFlags extends SchemaFlags {
  readonly json?: boolean;
  readonly csv?: boolean;
  readonly headerLine?: number;
  readonly nullText?: string;
  readonly timeZone?: string;
  readonly keyField?: string;
  readonly keyDelimiter?: string;
  readonly delimiter?: string;
  readonly emptyAsNull?: boolean;
  readonly compression?: string;
  /** `kafka-console-producer` sends one message at a time with `--sync`. */
  readonly batchMessages?: number | undefined;
}

/** Input arrives in chunks of at most 64 KiB. Like `linger.ms`, a short wait lets several of them share a request. */
const LINGER_MS = 5;
const READ_AHEAD_BYTES = 512 * 1024;
const BATCH_MESSAGES = 10_000;
const BATCH_BYTES = 4 * 1024 * 1024;
/** JSON takes up to six characters for a byte, as in `\u0000`. */
const MAX_JSON_GROWTH = 6;
const INPUT = 'standard input';

export class ProduceInput {
  readonly #session: Session;
  readonly #topic: string;
  readonly #flags: InputFlags;
  readonly #delimiter: Buffer | undefined;
  #maxLineBytes: Promise<number> | undefined;

  /** Throws `UsageError` if the flags contradict each other. */
  constructor(session: Session, topic: string, flags: InputFlags) {
    const { csv, headerLine, delimiter, keyDelimiter } = flags;
    if (csv === true && keyDelimiter !== undefined) {
      throw new UsageError('--key-delimiter cannot be used with --csv: name the key column with --key-field');
    }
    if (headerLine !== undefined && (csv !== true || headerLine < 1)) {
      throw new UsageError('--header-line needs --csv, and counts from 1');
    }
    if (flags.nullText !== undefined && csv !== true) throw new UsageError('--null-text needs --csv');
    if (flags.timeZone !== undefined && (csv !== true || (flags.schema ?? flags.keySchema) === undefined)) {
      throw new UsageError('--time-zone needs --csv and --schema');
    }

    this.#session = session;
    this.#topic = topic;
    this.#flags = flags;
    this.#delimiter = delimiter === undefined ? undefined : delimiterBytes(delimiter, '--delimiter');
  }

  /** Yields the complete lines received so far. Throws an `AbortError` if the signal cuts the input short. */
  async *batches(signal: AbortSignal): AsyncGenerator<NumberedLines> {
    const { batchMessages = BATCH_MESSAGES } = this.#flags;
    for await (const { lines, numbers } of await this.#lines(signal)) {
      let start = 0;
      let bytes = 0;
      for (let end = 1; end <= lines.length; end++) {
        bytes += lines[end - 1]!.length;
        if (end < lines.length && end - start < batchMessages && bytes < BATCH_BYTES) continue;

        yield { lines: lines.slice(start, end), numbers: numbers.slice(start, end) };
        start = end;
        bytes = 0;
      }
    }
  }

  /** The size of the longest line that the topic may accept. Shorter lines are left to the broker to judge. */
  maxLineBytes(): Promise<number> {
    this.#maxLineBytes ??= this.#findMaxLineBytes();
    return this.#maxLineBytes;
  }

  async #lines(signal: AbortSignal): Promise<AsyncIterable<NumberedLines>> {
    const { csv, headerLine, nullText, json, keyDelimiter, keyField, schema, emptyAsNull } = this.#flags;
    const delimiter = this.#delimiter;
    const chunks = chunksOf(this.#session.stdin, this.#session.cluster.ports.clock, signal);
    if (csv === true) {
      const { csvRows } = await import('../../services/records/files/csv.ts');
      return csvRows(chunks, INPUT, {
        delimiter: delimiter?.toString(),
        headerLine,
        nullText,
        hasSchema: schema !== undefined,
      });
    }

    // Bare values can be empty. With their own delimiter, they can also be binary and start like a byte order mark.
    const isBare = [json, keyDelimiter, keyField, schema].every((flag) => flag === undefined);
    return splitLines(isBare && delimiter !== undefined ? chunks : utf8Chunks(chunks, INPUT), {
      delimiter,
      skipsBlank: !isBare && emptyAsNull !== true,
      maxBytes: () => this.maxLineBytes(),
    });
  }

  async #findMaxLineBytes(): Promise<number> {
    const { cluster } = this.#session;
    const { compression = 'none', schema, json } = this.#flags;
    const resource = { type: ConfigResourceType.TOPIC, name: this.#topic };
    // A producer need not have the permission to describe configs.
    const configs = await cluster
      .retrying(() => describeConfigs(cluster, resource, { keys: ['max.message.bytes'] }))
      .catch(requestError);
    const limit = Number((Array.isArray(configs) ? configs[0]?.value : undefined) ?? MAX_LINE_BYTES);

    // The topic's limit applies after encoding and compression.
    const shrinks = compression !== 'none' || schema !== undefined;
    return Math.max(shrinks ? MAX_LINE_BYTES : 0, json === true ? limit * MAX_JSON_GROWTH : limit);
  }
}

export function delimiterBytes(text: string, flag: string): Buffer {
  if (text === '') throw new UsageError(`${flag} must not be empty`);
  return unescaped(text);
}

async function* chunksOf(stdin: NodeJS.ReadableStream, clock: Clock, signal: AbortSignal): AsyncGenerator<Buffer> {
  // Close standard input when the signal is aborted, even if the user is in the middle of typing a line.
  if (stdin instanceof Readable) addAbortSignal(signal, stdin);

  // A failure of standard input also fails the iteration, so the callback has nothing to do.
  const ahead = pipeline(stdin, new PassThrough({ readableHighWaterMark: READ_AHEAD_BYTES }), () => {});
  for await (const chunk of joinedChunks(ahead)) {
    signal.throwIfAborted();
    yield chunk;
    if (chunk.length < READ_AHEAD_BYTES) await sleep(clock, LINGER_MS);
  }

  // Ctrl-C also stops the program that writes the input, so the end of the input does not show that it is complete.
  // The end can even be seen first, because Node handles signals after other I/O.
  await sleep(clock, LINGER_MS);
  await nextIteration(clock);
  if (isInterrupted(signal)) throw signal.reason;
}
