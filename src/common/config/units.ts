/**
 * Parses and formats config durations and sizes in human-readable form, such as `7 days` or `1 GB`. The web console
 * also uses this module, so it must not import anything.
 */

export type Unit = 'ms' | 'bytes';

/**
 * The known units, largest first. The first name of each unit is the one used for display. Sizes are powers of 1,024,
 * as in Kafka's defaults.
 */
const UNITS: Readonly<Record<Unit, readonly (readonly [factor: number, ...names: string[]])[]>> = {
  ms: [
    [86_400_000, 'day', 'days', 'd'],
    [3_600_000, 'hour', 'hours', 'h'],
    [60_000, 'minute', 'minutes', 'min', 'm'],
    [1000, 'second', 'seconds', 'sec', 's'],
    [1, 'ms'],
  ],
  bytes: [
    [2 ** 40, 'TB', 'TiB'],
    [2 ** 30, 'GB', 'GiB'],
    [2 ** 20, 'MB', 'MiB'],
    [2 ** 10, 'KB', 'KiB'],
    [1, 'byte', 'bytes', 'B'],
  ],
};

/** Infers a config's unit (milliseconds or bytes) from its name. Returns null if the name implies neither. */
export function unitOf(name: string): Unit | null {
  if (name.endsWith('.ms')) return 'ms';
  return /\.bytes$|\.buffer\.size$|\.bytes\.per\.second$|\.throttled\.rate$|_byte_rate$/.test(name) ? 'bytes' : null;
}

/** Converts `7 days` to `604800000`. Any other input is returned unchanged for the broker to validate. */
export function withoutUnit(text: string, unit: Unit | null): string {
  const [, number, given] = /^\s*(\d{1,16}(?:\.\d{1,9})?)\s*([a-z]+)\s*$/i.exec(text) ?? [];
  if (unit === null || given === undefined) return text;
  const [factor] =
    UNITS[unit].find(([, ...names]) => names.some((name) => name.toLowerCase() === given.toLowerCase())) ?? [];
  const value = Math.round(Number(number) * (factor ?? Number.NaN));
  return Number.isSafeInteger(value) ? String(value) : text;
}

const MS_PER_SUFFIX: Readonly<Record<string, number>> = { seconds: 1000, minutes: 60_000, hours: 3_600_000 };

/**
 * Converts a duration or size to a plain number in the unit of the named config. For example, `7d` becomes `604800000`
 * for `retention.ms` and `168` for `log.retention.hours`. Any other input is returned unchanged.
 */
export function plainValue(name: string, text: string): string {
  const factor = MS_PER_SUFFIX[/\.(seconds|minutes|hours)$/.exec(name)?.[1] ?? ''];
  if (factor === undefined) {
    const unit = unitOf(name);
    const amount = unit === 'bytes' ? text.replace(/(?<=b)\/s$/i, '') : text;
    const plain = withoutUnit(amount, unit);
    return plain === amount ? text : plain;
  }
  const ms = withoutUnit(text, 'ms');
  return ms !== text && Number(ms) % factor === 0 ? String(Number(ms) / factor) : text;
}

/**
 * Parses a rate such as `1KB` or `1KB/s` into bytes per second. Returns undefined if the input is not a positive size.
 */
export function bytesPerSecondOf(text: string): number | undefined {
  const rate = withoutUnit(text.replace(/\/s$/, ''), 'bytes');
  return /^[1-9]\d{0,14}$/.test(rate) ? Number(rate) : undefined;
}

/** Converts `604800000` to `7 days`. Never rounds, so the result round-trips through `withoutUnit`. */
export function withUnit(text: string, unit: Unit | null): string {
  const value = /^[1-9]\d*$/.test(text) ? Number(text) : Number.NaN;
  if (unit === null || !Number.isSafeInteger(value)) return text;
  const [factor, name, plural] = UNITS[unit].find(([each]) => value % each === 0)!;
  return `${value / factor} ${value !== factor && plural === `${name}s` ? plural : name}`;
}

/** Formats a value for display, rounded and in the largest suitable unit, such as `1.5 GB` or `3 minutes`. */
export function roughly(value: number, unit: Unit): string {
  const [factor, name, plural] = UNITS[unit].find(([each]) => value >= each) ?? UNITS[unit].at(-1)!;
  const amount = Number((value / factor).toFixed(value < 10 * factor && factor > 1 ? 1 : 0));
  return `${amount} ${amount !== 1 && plural === `${name}s` ? plural : name}`;
}
