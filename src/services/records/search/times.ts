/** Compares dates and times that are written in ISO 8601, or with a space, as databases write them. */
import { parseDate, parseInstant } from '../../../client/consume/iso-time.ts';

const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d(?::?\d\d)?)?)?$/i;

interface Time {
  /** The day as it is written, whatever the time zone. */
  readonly days: number;
  readonly hasTime: boolean;
  readonly seconds: number;
  readonly nanos: number;
}

/** A time without a zone counts as UTC. Returns undefined if the text is not a valid date or time. */
export function timeOf(text: string): Time | undefined {
  const [, date, time, zone = 'Z'] = TIME.exec(text) ?? [];
  if (date === undefined) return undefined;

  const days = parseDate(date);
  const instant = parseInstant(`${date}T${time ?? '00:00'}${zone.toUpperCase()}${zone.length === 3 ? '00' : ''}`);
  return days === undefined || instant === undefined ? undefined : { days, hasTime: time !== undefined, ...instant };
}

/** Like `compareNumbers`. If `wanted` is only a date, every time of that day equals it. */
export function compareTimes(found: Time, wanted: Time): number {
  return wanted.hasTime ? found.seconds - wanted.seconds || found.nanos - wanted.nanos : found.days - wanted.days;
}
