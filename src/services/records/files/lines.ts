/** Splits a stream of bytes into numbered lines, in linear time and bounded memory. */
import { isUtf8 } from 'node:buffer';

export interface NumberedLines {
  readonly lines: Buffer[];
  readonly numbers: number[];
}

export interface LineOptions {
  /** Default: a line feed, and in a line of text also the carriage return before it. */
  readonly delimiter?: Buffer | undefined;
  /** Whether the lines are text, in which a blank line means nothing. */
  readonly skipsBlank: boolean;
  /** Returns the maximum size of a line. It is called only for a line of more than `LONG_LINE_BYTES`. */
  readonly maxBytes: () => number | Promise<number>;
}

/** Takes the place of a line that exceeds the limit. Compare by identity. */
export const TOO_LONG: Buffer = Buffer.alloc(0);
export const LONG_LINE_BYTES = 4 * 1024 * 1024;
/** The default of `socket.request.max.bytes`, and the most that a compressed batch may expand to by default. */
export const MAX_LINE_BYTES = 100 * 1024 * 1024;

const LINE_FEED = Buffer.from('\n');
const CARRIAGE_RETURN = 0x0d;
const BLANKS = [0x20, 0x09, CARRIAGE_RETURN];

/**
 * Yields the lines that each chunk completes. The last line needs no delimiter. A line that is too long is reported as
 * soon as it exceeds the limit, and the rest of it is discarded.
 */
export async function* splitLines(chunks: AsyncIterable<Buffer>, options: LineOptions): AsyncGenerator<NumberedLines> {
  const { delimiter = LINE_FEED, skipsBlank, maxBytes } = options;
  const needle = needleOf(delimiter);
  let found: NumberedLines = { lines: [], numbers: [] };
  let number = 1;
  let pieces: Buffer[] = [];
  let bytes = 0;
  let isTooLong = false;

  const add = (line: Buffer): void => {
    found.lines.push(line);
    found.numbers.push(number);
  };
  const endLine = (mayHaveCrlf: boolean): void => {
    const whole = pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces);
    const hasCrlf = mayHaveCrlf && whole.at(-1) === CARRIAGE_RETURN && isText(whole);
    const line = hasCrlf ? whole.subarray(0, -1) : whole;
    if (!isTooLong && !(skipsBlank && line.every((byte) => BLANKS.includes(byte)))) add(line);

    number += 1;
    pieces = [];
    bytes = 0;
    isTooLong = false;
  };

  // The end of a chunk is searched again with the next one, because it may hold the start of a delimiter.
  let tail: Buffer = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const data = tail.length === 0 ? chunk : Buffer.concat([tail, chunk]);
    for (let start = 0; ;) {
      const at = data.indexOf(needle, start);
      const end = at >= 0 ? at : Math.max(start, data.length - delimiter.length + 1);
      if (!isTooLong && end > start) {
        pieces.push(data.subarray(start, end));
        bytes += end - start;
        isTooLong = bytes > LONG_LINE_BYTES && bytes > (await maxBytes());
        if (isTooLong) {
          pieces = [];
          add(TOO_LONG);
        }
      }
      if (at < 0) {
        tail = data.subarray(end);
        break;
      }

      endLine(options.delimiter === undefined);
      start = at + delimiter.length;
    }

    if (found.lines.length > 0) yield found;
    found = { lines: [], numbers: [] };
  }

  if (bytes + tail.length === 0) return;
  pieces.push(tail);
  const onlyLine = number === 1 && skipsBlank && options.delimiter === undefined ? Buffer.concat(pieces) : undefined;
  if (onlyLine?.includes(CARRIAGE_RETURN) && isText(onlyLine)) {
    throw new SyntaxError('line 1 ends in a carriage return without a line feed: save the file with LF or CRLF');
  }

  endLine(false);
  if (found.lines.length > 0) yield found;
}

/** `Buffer.indexOf` finds a number several times faster than a buffer of one byte. */
export function needleOf(delimiter: Buffer): Buffer | number {
  return delimiter.length === 1 ? delimiter[0]! : delimiter;
}

/** In a binary value, such as an Avro or Protobuf message, the byte of a carriage return is data. */
function isText(line: Buffer): boolean {
  return isUtf8(line) && line.every((byte) => byte >= 0x20 || BLANKS.includes(byte));
}
