/** Formats config values for display. */
import { withUnit } from '../../src/common/config/units.ts';
import type { Config } from '../api/configs.ts';
import { bytes } from './numbers.ts';

const MAX_LONG = '9223372036854775807';
const WITH_NO_LIMIT = /^(log\.)?retention\.(ms|bytes)$/;

const SUGGESTIONS: readonly (readonly [name: RegExp, values: readonly string[]])[] = [
  [/^(log\.)?retention\.ms$/, ['1 hour', '1 day', '7 days', '30 days', '-1']],
  [/^(log\.)?retention\.bytes$/, ['100 MB', '1 GB', '100 GB', '-1']],
  [/^(log\.)?segment\.bytes$/, ['16 MB', '100 MB', '1 GB']],
  [/^(max\.message|message\.max)\.bytes$/, ['1 MB', '4 MB', '16 MB']],
  [/^min\.insync\.replicas$/, ['1', '2', '3']],
  [/^(segment|log\.roll)\.ms$|delete\.retention\.ms$|compaction\.lag\.ms$/, ['1 hour', '1 day', '7 days']],
];

/**
 * Formats a config value, for example as `7 days`, `1 GB` or `no limit`. A size that is not a round number is shown
 * together with a rounded approximation.
 */
export function valueText({ name, unit, isSecret }: Config, value: string | null): string {
  if (value === null) return isSecret ? 'secret' : 'none';
  if (value === '') return 'empty';
  if (value === MAX_LONG || (value === '-1' && WITH_NO_LIMIT.test(name))) return 'no limit';
  const text = withUnit(value, unit);
  return text.endsWith('bytes') && Number(value) > 1024 ? `${text} (${bytes(Number(value))})` : text;
}

export function suggestionsFor({ name, choices }: Config): readonly string[] {
  return SUGGESTIONS.find(([pattern]) => pattern.test(name))?.[1] ?? choices;
}

/** Parses `name=value` lines, as in a properties file. */
export function parseConfigs(text: string): Record<string, string> {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  return Object.fromEntries(
    lines.map((line) => {
      const [name = '', ...value] = line.split('=');
      return [name.trim(), value.join('=').trim()];
    }),
  );
}
