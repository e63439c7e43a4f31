/**
 * Number formatting. Numbers are displayed with tabular digits, so that columns line up and the layout does not shift.
 */

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

/** Adds thousands separators: `1,234,567`. */
export function count(value: number): string {
  return whole.format(value);
}

/** Formats a count compactly, for axes and other tight spaces: `1.23M`. */
export function shortCount(value: number): string {
  return short.format(value);
}

/** A count with its noun: `3 partitions`, `1 partition`. */
export function counted(value: number, noun: string): string {
  return `${count(value)} ${noun}${value === 1 ? '' : 's'}`;
}

const UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];

/** Formats a size in powers of 1,024: `1.2 MB`. */
export function bytes(value: number): string {
  const step = value < 1024 ? 0 : Math.min(Math.floor(Math.log2(value) / 10), UNITS.length - 1);
  const scaled = value / 1024 ** step;
  return `${step === 0 || scaled >= 100 ? Math.round(scaled) : scaled.toFixed(1)} ${UNITS[step]}`;
}

/** Formats a per-second rate: `0`, `0.4`, `12`, `1,234`. */
export function rate(value: number): string {
  return value === 0 || value >= 10 ? count(value) : value.toFixed(1);
}

export function perSecond(value: number): string {
  return `${value >= 10_000 ? shortCount(value) : rate(value)}/s`;
}

export function bytesPerSecond(value: number): string {
  return `${bytes(value)}/s`;
}

/** Formats a latency: `0.4 ms`, `12 ms`, `1.5 s`. */
export function milliseconds(value: number): string {
  if (value >= 1000) return `${(value / 1000).toFixed(1)} s`;
  return `${value === 0 || value >= 10 ? Math.round(value) : value.toFixed(1)} ms`;
}
