/** Times and sizes of configs as people write them: `7 days`, `1 GB`. The console uses it too, so it imports nothing. */

export type Unit = 'ms' | 'bytes';

/** The largest first. The first name is the one that is shown. Sizes have steps of 1,024, as in Kafka's defaults. */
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

/** Kafka's names tell the unit. */
export function unitOf(name: string): Unit | null {
  if (name.endsWith('.ms')) return 'ms';
  return /\.bytes$|\.buffer\.size$|\.bytes\.per\.second$|\.throttled\.rate$|_byte_rate$/.test(name) ? 'bytes' : null;
}

/** `604800000` for `7 days`. Any other text is returned as it is, for the broker to judge. */
export function withoutUnit(text: string, unit: Unit | null): string {
  const [, number, given] = /^\s*(\d{1,16}(?:\.\d{1,9})?)\s*([a-z]+)\s*$/i.exec(text) ?? [];
  if (unit === null || given === undefined) return text;
  const [factor] =
    UNITS[unit].find(([, ...names]) => names.some((name) => name.toLowerCase() === given.toLowerCase())) ?? [];
  const value = Math.round(Number(number) * (factor ?? Number.NaN));
  return Number.isSafeInteger(value) ? String(value) : text;
}

/** `1024` for `1KB` or `1KB/s`; undefined unless the text is a positive size. */
export function bytesPerSecondOf(text: string): number | undefined {
  const rate = withoutUnit(text.replace(/\/s$/, ''), 'bytes');
  return /^[1-9]\d{0,14}$/.test(rate) ? Number(rate) : undefined;
}

/** `7 days` for `604800000`. Nothing is rounded, so `withoutUnit` restores the text. */
export function withUnit(text: string, unit: Unit | null): string {
  const value = /^[1-9]\d*$/.test(text) ? Number(text) : Number.NaN;
  if (unit === null || !Number.isSafeInteger(value)) return text;
  const [factor, name, plural] = UNITS[unit].find(([each]) => value % each === 0)!;
  return `${value / factor} ${value !== factor && plural === `${name}s` ? plural : name}`;
}
