/** ISO 8601 without the guesses of `Date.parse`, which reads 30 February as 2 March and a missing zone as the local one. */

const INSTANT = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d)(?:(:\d\d)(?:\.(\d{1,9}))?)?(Z|[+-]\d\d:?\d\d)$/;

/** Days since the epoch. Undefined unless the text is `YYYY-MM-DD` and the day exists. */
export function parseDate(text: string): number | undefined {
  const ms = Date.parse(text);
  return !Number.isNaN(ms) && new Date(ms).toISOString() === `${text}T00:00:00.000Z` && text.length === 10
    ? ms / 86_400_000
    : undefined;
}

/** A date with a time and a zone, in seconds since the epoch and a non-negative fraction. Undefined for other text. */
export function parseInstant(text: string): { readonly seconds: number; readonly nanos: number } | undefined {
  const [, date = '', minutes, seconds = '', fraction = '', zone] = INSTANT.exec(text) ?? [];
  const ms = parseDate(date) === undefined ? Number.NaN : Date.parse(date + minutes + seconds + zone);
  return Number.isNaN(ms) ? undefined : { seconds: ms / 1000, nanos: Number(fraction.padEnd(9, '0')) };
}
