/** Converts dates and times, as databases and spreadsheets write them in CSV, to the ISO 8601 form that the encoders take. */
import { invalidValue } from './errors.ts';
import type { TimeType } from './formats/format.ts';
import { JsonNumber } from './formats/json-tree.ts';

/** Only dates that start with the year can be read without guessing. */
const DATE_TIME =
  /^(\d{4})(?:[-/](\d\d?)[-/](\d\d?)|(\d\d)(\d\d))(?:[T ](\d\d?:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/;
const YEAR_LAST = /^\d\d?[-/.]\d\d?[-/.]\d\d/;
const NUMBER = /^[-+]?\d+(?:[.,]\d+)?(?:e[-+]?\d+)?$/i;
/** Seconds since 1970 have this many digits from 2001 to 2286. */
const EPOCH_DIGITS = 10;
const DAY_MS = 86_400_000;
const ZONE_OPTION = '--time-zone, or csv.timeZone in an init file';
const FORMATS = {
  date: 'YYYY-MM-DD',
  time: 'hh:mm:ss',
  timestamp: 'YYYY-MM-DD hh:mm:ss',
  'local-timestamp': 'YYYY-MM-DD hh:mm:ss',
};

export class TimeCells {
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

  /** Throws if the cell is ambiguous. A cell that is no time at all is returned as it is, for the encoder to report. */
  convert(text: string, type: TimeType, column: string): string | JsonNumber {
    const match = type.name === 'time' ? null : DATE_TIME.exec(text);
    if (type.name !== 'time' && YEAR_LAST.test(text)) {
      throw ambiguous(column, 'may start with the day or the month', type);
    }
    if (match === null) return NUMBER.test(text) ? sinceEpoch(text, type, column) : withTwoDigitHour(text);

    const [, year, month = match[4]!, day = match[5]!, , , time = '00:00', zone] = match;
    const date = `${year}-${month.padStart(2, '0')}-${day.padStart(2, '0')}`;
    const offset = zone === 'UTC' ? 'Z' : zone?.length === 3 ? `${zone}:00` : zone;
    // Spreadsheets and pandas append midnight to a date.
    if (type.name === 'date') return /[1-9]/.test(time + (offset ?? '')) ? text : date;

    const local = `${date}T${withTwoDigitHour(time)}`;
    return local + (offset ?? (type.name === 'timestamp' ? this.#offsetAt(local, column) : ''));
  }

  #offsetAt(local: string, column: string): string {
    const zone = this.#zone;
    if (zone === undefined) {
      throw invalidValue(`${column} has no time zone: name one, such as UTC, with ${ZONE_OPTION}`);
    }
    const ms = Date.parse(`${local}Z`);
    if (Number.isNaN(ms)) return 'Z';

    const offsetOf = (instant: number): string => zone.format(instant || 0).split('GMT')[1] || '+00:00';
    const before = offsetOf(ms - DAY_MS);
    const after = offsetOf(ms + DAY_MS);
    if (before === after) return before;

    const [offset, second] = [before, after].filter((each) => offsetOf(Date.parse(local + each)) === each);
    if (offset !== undefined && second === undefined) return offset;
    const problem = offset === undefined ? 'does not exist' : 'occurs twice';
    throw invalidValue(
      `${column} is a time that ${problem}, because the clocks change: add ${before} or ${after} to it`,
    );
  }
}

/** A number is taken only if its size shows that it is in the unit of the field. */
function sinceEpoch(text: string, type: TimeType, column: string): JsonNumber {
  const { name, digits } = type;
  const isTimestamp = name === 'timestamp' || name === 'local-timestamp';
  if (isTimestamp && /^[1-9]\d*$/.test(text) && text.length === EPOCH_DIGITS + digits) return new JsonNumber(text);
  throw ambiguous(column, "is a number of unknown unit, such as a spreadsheet's serial number", type);
}

function ambiguous(column: string, why: string, { name }: TimeType): Error {
  return invalidValue(`${column} ${why}: format the column as ${FORMATS[name]}, and save the file again`);
}

function withTwoDigitHour(time: string): string {
  return time[1] === ':' ? `0${time}` : time;
}
