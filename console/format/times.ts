/** Time formatting, in the browser's time zone. */

const day = new Intl.DateTimeFormat('en', { day: 'numeric', month: 'short' });
const longDay = new Intl.DateTimeFormat('en', { day: 'numeric', month: 'short', year: 'numeric' });

function two(value: number): string {
  return String(value).padStart(2, '0');
}

/**
 * Whether a timestamp is within JavaScript's date range. Clients can write any value, such as a time in microseconds.
 */
function hasDate(ms: number): boolean {
  return !Number.isNaN(new Date(ms).getTime());
}

/** The time of day: `14:03:07.250`. */
export function clockTime(ms: number): string {
  if (!hasDate(ms)) return '–';
  const time = new Date(ms);
  const seconds = [time.getHours(), time.getMinutes(), time.getSeconds()].map(two).join(':');
  return `${seconds}.${String(time.getMilliseconds()).padStart(3, '0')}`;
}

/** Formats a day as `Dec 24`, adding the year unless it is the current one. */
export function dayOf(ms: number): string {
  if (!hasDate(ms)) return '';
  const time = new Date(ms);
  return (time.getFullYear() === new Date().getFullYear() ? day : longDay).format(time);
}

export type DayKind = 'today' | 'this-year' | 'other-year';

export function kindOfDay(ms: number, nowMs: number): DayKind {
  const time = new Date(ms);
  const now = new Date(nowMs);
  if (time.toDateString() === now.toDateString()) return 'today';
  return time.getFullYear() === now.getFullYear() ? 'this-year' : 'other-year';
}

/**
 * Formats a timestamp as an ISO date such as `2026-12-24T14:03:07.250Z`, or as the raw number if it is not a valid
 * date.
 */
export function isoTime(ms: number): string {
  return hasDate(ms) ? new Date(ms).toISOString() : String(ms);
}

/** Formats a time for a `datetime-local` input. */
export function localInput(ms: number): string {
  const time = new Date(ms);
  return `${time.getFullYear()}-${two(time.getMonth() + 1)}-${two(time.getDate())}T${two(time.getHours())}:${two(time.getMinutes())}`;
}

/** Names the time zone of a time in a `datetime-local` input, such as `Europe/Berlin, GMT+2`. */
export function timeZoneOf(input: string): string {
  const ms = Date.parse(input);
  const format = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' });
  const offset = format.formatToParts(hasDate(ms) ? ms : undefined).find(({ type }) => type === 'timeZoneName');
  return `${format.resolvedOptions().timeZone}, ${offset?.value}`;
}

/** Formats a duration: `3 days`, `2 h 5 min`, `40 s`. */
export function duration(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return `${hours} h ${minutes % 60} min`;
  return `${Math.floor(hours / 24)} days`;
}
