/** The `google.protobuf` well-known types that have a special JSON representation. */
import { parseInstant } from '../../../../client/consume/iso-time.ts';
import { invalidValue } from '../../errors.ts';
import { writeDateTime, writeFraction } from '../bytes/json-output.ts';
import type { Output } from '../bytes/output.ts';
import type { Declaration } from './link.ts';

/** A well-known type whose JSON representation is a string. `Timestamp` is so common that it has faster functions. */
interface TextType {
  /** Describes the valid input, for use in a "must be …" error message. */
  readonly advice: string;
  /**
   * Parses the JSON string into the message's field values, in field number order. Returns undefined if the string is
   * invalid.
   */
  parse(text: string): (string | string[])[] | undefined;
  /** Formats the message as a string, given the values of its first two fields as parsed JSON. */
  print(first: unknown, second: unknown): string;
}

/** Timestamps cover the years 1 to 9999; durations are limited to 10,000 years. */
const MIN_TIMESTAMP_S = -62_135_596_800;
const MAX_TIMESTAMP_S = 253_402_300_799;
const MAX_DURATION_S = 315_576_000_000;

/** Formats nanoseconds as a fraction of a second with 0, 3, 6 or 9 digits. */
const fractionOf = (nanos: number): string => `.${String(nanos).padStart(9, '0')}`.replace(/\.?(000)+$/, '');

export const TIMESTAMP_ADVICE = 'a valid timestamp, such as "2024-02-29T12:00:00Z"';

export function parseTimestamp(text: string): ReturnType<typeof parseInstant> {
  const instant = parseInstant(text);
  return instant !== undefined && isInRange(instant.seconds) ? instant : undefined;
}

/** Writes a timestamp as a string, with 0, 3, 6 or 9 digits after the point. Throws if it is out of range. */
export function writeTimestamp(output: Output, seconds: number, nanos: number): void {
  if (!isInRange(seconds) || nanos < 0 || nanos >= 1e9) throw invalidValue('invalid Timestamp value');
  output.ascii('"');
  writeDateTime(output, seconds);
  if (nanos % 1e3 !== 0) writeFraction(output, nanos, 9);
  else if (nanos % 1e6 !== 0) writeFraction(output, nanos / 1e3, 6);
  else if (nanos !== 0) writeFraction(output, nanos / 1e6, 3);
  output.ascii('Z"');
}

function isInRange(seconds: number): boolean {
  return seconds >= MIN_TIMESTAMP_S && seconds <= MAX_TIMESTAMP_S;
}

export const TEXT_TYPES: ReadonlyMap<string, TextType> = new Map<string, TextType>([
  [
    'Duration',
    {
      advice: 'a duration such as "1.5s"',
      parse(text) {
        const [, sign = '', seconds, fraction = ''] = /^(-?)(\d{1,12})(?:\.(\d{1,9}))?s$/.exec(text) ?? [];
        return Number(seconds) <= MAX_DURATION_S ? [sign + seconds, sign + fraction.padEnd(9, '0')] : undefined;
      },
      print: (seconds = 0, nanos = 0) =>
        `${Number(seconds) < 0 || Number(nanos) < 0 ? '-' : ''}${Math.abs(Number(seconds))}${fractionOf(Math.abs(Number(nanos)))}s`,
    },
  ],
  [
    'FieldMask',
    {
      advice: 'paths in lowerCamelCase, separated by commas',
      parse(text) {
        if (text.includes('_')) return undefined;
        return [text === '' ? [] : text.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`).split(',')];
      },
      print: (paths = []) => String(paths).replace(/_([a-z])/g, (_all, letter: string) => letter.toUpperCase()),
    },
  ],
]);

/** Wrapper types, which are represented in JSON by their first field. */
const WRAPPER = /^(Struct|(List|Double|Float|U?Int32|U?Int64|Bool|String|Bytes)Value)$/;
const OTHERS = ['Timestamp', 'Value', 'NullValue', 'Any'];

/** Returns the unqualified name of a well-known type, or undefined for other types. */
export function wellKnownName(type: Declaration | undefined): string | undefined {
  const name = /^\.google\.protobuf\.(\w+)$/.exec(type?.fullName ?? '')?.[1] ?? '';
  return TEXT_TYPES.has(name) || WRAPPER.test(name) || OTHERS.includes(name) ? name : undefined;
}
