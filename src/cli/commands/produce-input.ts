/** Reads the input of `samsa produce` as batches of numbered lines. A file argument counts as one line. */
import { statSync } from 'node:fs';
import { addAbortSignal, PassThrough, pipeline, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { requestError } from '../../client/errors.ts';
import { describeConfigs } from '../../client/resources/configs.ts';
import { joinedChunks } from '../../common/async/joined-chunks.ts';
import { nextIteration, sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { toUtf8, utf8Chunks } from '../../common/platform/decode-text.ts';
import { isBinaryByte } from '../../common/text/binary.ts';
import { MAX_LINE_BYTES, type NumberedLines, splitLines } from '../../services/records/files/lines.ts';
import type { ConversionOptions } from '../../services/schema-registry/formats/conversion.ts';
import { readBytes, UsageError } from './arguments.ts';
import { unescaped } from './message-format.ts';
import { hasSchema, type SchemaFlags } from './schemas.ts';
import type { Session } from './session.ts';
import { isInterrupted } from './standard-output.ts';

export interface InputFlags extends SchemaFlags, ConversionOptions {
  readonly json?: boolean;
  readonly headerLine?: number;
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
  readonly #files: readonly string[];
  readonly #flags: InputFlags;
  readonly #delimiter: Buffer | undefined;
  #maxLineBytes: Promise<number> | undefined;

  /** Throws `UsageError` if the flags contradict each other. */
  constructor(session: Session, topic: string, files: readonly string[], flags: InputFlags) {
    const { csv, headerLine, delimiter, keyDelimiter } = flags;
    if (csv === true && keyDelimiter !== undefined) {
      throw new UsageError('--key-delimiter cannot be used with --csv: name the key column with --key-field');
    }
    if (headerLine !== undefined && (csv !== true || headerLine < 1)) {
      throw new UsageError('--header-line needs --csv, and counts from 1');
    }
    if (flags.nullText !== undefined && csv !== true) throw new UsageError('--null-text needs --csv');
    if (flags.timeZone !== undefined && !hasSchema(flags, 'value') && !hasSchema(flags, 'key')) {
      throw new UsageError('--time-zone needs --schema');
    }
    if (files.length > 0 && [csv, flags.json, delimiter, keyDelimiter].some((flag) => flag !== undefined)) {
      throw new UsageError(
        'a file argument is sent as one record, so it cannot be used with --json, --csv, --delimiter or ' +
          '--key-delimiter. To send its lines, redirect it: < FILE',
      );
    }
    // Find a misspelled name before any file is sent.
    const missing = files.find(
      (file) => file !== '-' && statSync(file, { throwIfNoEntry: false })?.isDirectory() !== false,
    );
    if (missing !== undefined) throw new UsageError(`${missing} is not a file`);

    this.#session = session;
    this.#files = files;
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

  /** What messages call the line with this number. */
  nameOf(number: number): string {
    const file = this.#files[number - 1];
    return file === '-' ? INPUT : (file ?? `line ${number}`);
  }

  /** The size of the longest line that the topic may accept. Shorter lines are left to the broker to judge. */
  maxLineBytes(): Promise<number> {
    this.#maxLineBytes ??= this.#findMaxLineBytes();
    return this.#maxLineBytes;
  }

  async #lines(signal: AbortSignal): Promise<AsyncIterable<NumberedLines>> {
    const { csv, headerLine, nullText, json, keyDelimiter, keyField, emptyAsNull } = this.#flags;
    if (this.#files.length > 0) return this.#wholeFiles(signal);

    const delimiter = this.#delimiter;
    const chunks = chunksOf(this.#session.stdin, this.#session.cluster.ports.clock, signal);
    if (csv === true) {
      const { csvRows } = await import('../../services/records/files/csv.ts');
      return csvRows(chunks, INPUT, {
        delimiter: delimiter?.toString(),
        headerLine,
        nullText,
        hasSchema: hasSchema(this.#flags, 'value'),
        onNote: (note) => this.#session.stderr.write(`samsa: ${note}\n`),
      });
    }

    // Bare values can be empty. With their own delimiter, they can also be binary and start like a byte order mark.
    const isBare =
      [json, keyDelimiter, keyField].every((flag) => flag === undefined) && !hasSchema(this.#flags, 'value');
    const data = isBare && delimiter !== undefined ? chunks : utf8Chunks(chunks, INPUT);
    // JSON is checked when it is parsed.
    const isParsed = (json ?? keyField) !== undefined || hasSchema(this.#flags, 'value');
    return splitLines(isParsed || delimiter !== undefined ? data : refusingToSplitBinary(data, keyDelimiter), {
      delimiter,
      skipsBlank: !isBare && emptyAsNull !== true,
      maxBytes: () => this.maxLineBytes(),
    });
  }

  async *#wholeFiles(signal: AbortSignal): AsyncGenerator<NumberedLines> {
    const { stdin, cluster } = this.#session;
    let batch: NumberedLines = { lines: [], numbers: [] };
    let bytes = 0;
    for (const [at, file] of this.#files.entries()) {
      signal.throwIfAborted();
      const content = file === '-' ? await buffer(chunksOf(stdin, cluster.ports.clock, signal)) : readBytes(file);
      batch.lines.push(hasSchema(this.#flags, 'value') ? toUtf8(content, file) : content);
      batch.numbers.push(at + 1);
      bytes += content.length;
      if (bytes < BATCH_BYTES && at + 1 < this.#files.length) continue;

      yield batch;
      batch = { lines: [], numbers: [] };
      bytes = 0;
    }
  }

  async #findMaxLineBytes(): Promise<number> {
    const { cluster } = this.#session;
    const { compression = 'none', json } = this.#flags;
    const resource = { type: ConfigResourceType.TOPIC, name: this.#topic };
    // A producer need not have the permission to describe configs.
    const configs = await cluster
      .retrying(() => describeConfigs(cluster, resource, { keys: ['max.message.bytes'] }))
      .catch(requestError);
    const limit = Number((Array.isArray(configs) ? configs[0]?.value : undefined) ?? MAX_LINE_BYTES);

    // The topic's limit applies after encoding and compression.
    const shrinks = compression !== 'none' || hasSchema(this.#flags, 'value');
    return Math.max(shrinks ? MAX_LINE_BYTES : 0, json === true ? limit * MAX_JSON_GROWTH : limit);
  }
}

export function delimiterBytes(text: string, flag: string): Buffer {
  if (text === '') throw new UsageError(`${flag} must not be empty`);
  return unescaped(text);
}

/**
 * In binary input, a line feed is data, so splitting there would write the pieces of one message. Throws before it yields
 * the chunk that shows this. Binary input without a line feed is not split, and passes.
 */
async function* refusingToSplitBinary(chunks: AsyncIterable<Buffer>, keyDelimiter: string | undefined) {
  const allowed = unescaped(keyDelimiter ?? '');
  const controls = Array.from({ length: 0x20 }, (_, byte) => byte).filter(
    (byte) => isBinaryByte(byte) && !allowed.includes(byte),
  );
  let isBinary = false;
  let hasLineFeed = false;
  for await (const chunk of chunks) {
    // A native search for each byte is faster than one pass in JavaScript.
    isBinary ||= controls.some((byte) => chunk.includes(byte));
    hasLineFeed ||= chunk.includes(0x0a);
    if (isBinary && hasLineFeed) {
      throw new UsageError(
        `${INPUT} is not text, so splitting it into lines could cut a record into pieces. To send a file as one ` +
          "record, name it: samsa produce TOPIC FILE, or - for standard input. To split it anyway, add -D '\\n'",
      );
    }
    yield chunk;
  }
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
