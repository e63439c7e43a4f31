/** Strict ISO 8601 parsing. `Date.parse` would read 30 February as 2 March, and a missing time zone as local time. */

const INSTANT = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d)(?:(:\d\d)(?:\.(\d{1,9}))?)?(Z|[+-]\d\d:?\d\d)$/;
/** A date that every year has. Checking the others takes several times as long as parsing them. */
const COMMON_DATE = /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])$/;

/** Parses a `YYYY-MM-DD` date into days since the Unix epoch. Returns undefined if the text is not a valid date. */
export function parseDate(text: string): number | undefined {
  const ms = Date.parse(text);
  if (Number.isNaN(ms) || text.length !== 10) return undefined;
  return COMMON_DATE.test(text) || new Date(ms).toISOString() === `${text}T00:00:00.000Z` ? ms / 86_400_000 : undefined;
}

/**
 * Parses a date-time with a time zone into seconds since the epoch and non-negative nanoseconds. Undefined if it is
 * invalid.
 */
export function parseInstant(text: string): { readonly seconds: number; readonly nanos: number } | undefined {
  const [, date = '', minutes, seconds = '', fraction = '', zone] = INSTANT.exec(text) ?? [];
  const isValid = COMMON_DATE.test(date) || parseDate(date) !== undefined;
  const ms = isValid ? Date.parse(date + minutes + seconds + zone) : Number.NaN;
  return Number.isNaN(ms) ? undefined : { seconds: ms / 1000, nanos: Number(fraction.padEnd(9, '0')) };
}
