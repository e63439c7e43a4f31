/** Converts dates and times, as databases, spreadsheets and APIs write them, to the forms that the encoders take. */
import { invalidValue } from '../errors.ts';
import type { TimeType } from './format.ts';
import { JsonNumber, looseNumber } from './json-tree.ts';
import { exactInteger, POWERS_OF_TEN } from './scalars.ts';

/** Only dates that start with the year can be read without guessing. */
const DATE_TIME =
  /^(\d{4})(?:[-/](\d\d?)[-/](\d\d?)|(\d\d)(\d\d))(?:[T ](\d\d?:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/;
const YEAR_LAST = /^\d\d?[-/.]\d\d?[-/.]\d\d/;
const NUMBER = /^[-+]?\d+(?:[.,]\d+)?(?:e[-+]?\d+)?$/i;
/** These digits are as likely to be YYYYMMDDhhmm as milliseconds in 1976. */
const COMPACT = /^(?:19|20)\d{10}$/;
/** Seconds, milliseconds, microseconds and nanoseconds have 10, 13, 16 and 19 digits from 2001 to 2286. */
const RECENT = /^[1-9]\d{9}(?:\d{3}){0,3}(?=\.|$)/;
const WITH_UNIT = /^(-?\d+(?:\.\d+)?)(s|ms|us|ns)$/;
const UNITS = ['s', 'ms', 'us', 'ns'];
const NANOS = 1_000_000_000n;
const DAY_MS = 86_400_000;
/** 0001-01-01 and 9999-12-31, which databases and languages use for "never", in days since 1970. */
const SENTINEL_DAYS = [-719_162, 2_932_896];
const TIME_EXAMPLES = {
  date: 'date, such as "2024-02-29"',
  time: 'time of day, such as "12:00:00"',
  timestamp: 'timestamp, such as "2024-02-29T12:00:00Z"',
  'local-timestamp': 'timestamp without a time zone, such as "2024-02-29T12:00:00"',
};

export class TimeConverter {
  readonly #zone: Intl.DateTimeFormat | undefined;

  /** @param timeZone that of the timestamps that have none */
  constructor(timeZone: string | undefined) {
    if (timeZone === undefined) return;
    try {
      this.#zone = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
    } catch {
      throw invalidValue(`the time zone ${timeZone} is unknown: expected one like UTC, Europe/Vienna or +05:30`);
    }
  }

  /** Throws if the value is ambiguous. One that is no time at all is returned as it is, for the encoder to report. */
  convert(value: string | JsonNumber, type: TimeType, path: string): string | JsonNumber {
    const text = typeof value === 'string' ? value : value.text;
    if (type.name !== 'time' && YEAR_LAST.test(text) && !NUMBER.test(text)) {
      throw invalidValue(`${path} may start with the day or the month: write ${timeAdvice(type)}`);
    }

    const match = type.name === 'time' ? null : DATE_TIME.exec(text);
    if (match === null || (value instanceof JsonNumber && isPlausible(Number(text), type))) {
      if (type.isText) return isoTimeOf(text, type, path);
      return NUMBER.test(text) ? checkedCount(value, type, path) : withTwoDigitHour(text);
    }

    const [, year, month = match[4]!, day = match[5]!, , , time = '00:00', zone] = match;
    const date = `${year}-${month.padStart(2, '0')}-${day.padStart(2, '0')}`;
    const offset = zone === 'UTC' ? 'Z' : zone?.length === 3 ? `${zone}:00` : zone;
    // Spreadsheets and pandas append midnight to a date.
    if (type.name === 'date') return /[1-9]/.test(time + (offset ?? '')) ? text : date;

    const local = `${date}T${withTwoDigitHour(time)}`;
    return local + (offset ?? (type.name === 'timestamp' ? this.#offsetAt(local, path) : ''));
  }

  #offsetAt(local: string, path: string): string {
    const zone = this.#zone;
    if (zone === undefined) {
      throw invalidValue(
        `${path} has no time zone: append one, such as Z, or set --time-zone, or csv.timeZone in an init file`,
      );
    }
    const ms = Date.parse(`${local}Z`);
    if (Number.isNaN(ms)) return 'Z';

    const offsetOf = (instant: number): string => zone.format(instant || 0).split('GMT')[1] || '+00:00';
    const before = offsetOf(ms - DAY_MS);
    const after = offsetOf(ms + DAY_MS);
    if (before === after) return before;

    const possible = [before, after].filter((each) => offsetOf(Date.parse(local + each)) === each);
    if (possible.length === 1) return possible[0]!;
    const problem = possible.length === 0 ? 'does not exist' : 'occurs twice';
    throw invalidValue(`${path} is a time that ${problem}, because the clocks change: add ${before} or ${after} to it`);
  }
}

/**
 * Whether the size of a number shows that it counts the type's unit. The timestamps that pass span three powers of ten,
 * from April 1970 to 2286 and as far back, so only the count of a sentinel day passes in two units.
 */
export function isPlausible(count: number, { name, digits }: TimeType): boolean {
  if (name === 'time' || count === 0) return true;
  if (name === 'date') return Math.abs(count) < 3e6;
  const seconds = count / POWERS_OF_TEN[digits]!;
  return (Math.abs(seconds) >= 1e7 && Math.abs(seconds) < 1e10) || SENTINEL_DAYS.includes(Math.floor(seconds / 86_400));
}

/** Returns a count with its unit, such as `1500ms`, which needs no plausible size. */
export function withUnit(count: number | bigint, { name, digits }: TimeType): string {
  return count + (name === 'date' ? 'd' : UNITS[digits / 3]!);
}

/** The inverse of `withUnit`, which also takes other units. Returns undefined if the result would be rounded. */
export function withoutUnit(text: string, { name, digits }: TimeType): bigint | undefined {
  if (name === 'date') return /^-?\d+d$/.test(text) ? BigInt(text.slice(0, -1)) : undefined;
  const [, count = '', unit = ''] = WITH_UNIT.exec(text) ?? [];
  return exactInteger(count, digits - 3 * UNITS.indexOf(unit));
}

/** As text, the number of a day or a time of day is rather a spreadsheet's serial number, or `930` for 9:30. */
function checkedCount(value: string | JsonNumber, type: TimeType, path: string): JsonNumber {
  const text = typeof value === 'string' ? value : value.text;
  const isCount = value instanceof JsonNumber || (type.name.endsWith('timestamp') && !COMPACT.test(text));
  const number = looseNumber(text);
  if (isCount && number !== undefined && isPlausible(Number(text), type)) return number;
  throw unknownUnit(path, type);
}

/** A Protobuf `Timestamp` declares no unit, so that of a recent epoch time follows from its digits. */
function isoTimeOf(text: string, type: TimeType, path: string): string {
  const digits = RECENT.exec(text)?.[0].length;
  const nanos = withoutUnit(digits === undefined ? text : text + UNITS[(digits - 10) / 3], type);
  if (nanos === undefined && NUMBER.test(text)) throw unknownUnit(path, type);
  if (nanos === undefined) return text;

  const fraction = ((nanos % NANOS) + NANOS) % NANOS;
  const date = new Date(1000 * Number((nanos - fraction) / NANOS));
  return date.toJSON()?.replace('000Z', `${String(fraction).padStart(9, '0')}Z`) ?? text;
}

/** Completes an error message that ends in "must be" or "write". */
export function timeAdvice({ name, digits }: TimeType): string {
  return `a valid ${TIME_EXAMPLES[name]}${name === 'date' ? '' : `, with at most ${digits} digits after the point`}`;
}

function unknownUnit(path: string, type: TimeType): Error {
  const orUnit = type.name.endsWith('timestamp') ? `. To an epoch time, append its unit: ${UNITS.join(', ')}` : '';
  const fix = `write ${timeAdvice(type)}${orUnit}`;
  return invalidValue(`${path} is a number of unknown unit, such as a spreadsheet's serial number: ${fix}`);
}

function withTwoDigitHour(time: string): string {
  return time[1] === ':' ? `0${time}` : time;
}
