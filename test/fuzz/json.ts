import { JSON_TEXTS, NUMBERS, STRINGS } from './corpus/values.ts';
import type { FuzzRandom } from './support.ts';

/**
 * Serializes `value` as JSON with random corruption: on average, one nested value is replaced, omitted or repeated.
 * JSON that is nested inside a string is corrupted too.
 */
export function damagedJson(random: FuzzRandom, value: unknown): string {
  const odds = 1 + JSON.stringify(value).split(/[,:]/).length;
  const text = (inner: unknown): string => {
    if (random.oneIn(odds)) {
      if (random.oneIn(2)) return random.one(JSON_TEXTS);
      return JSON.stringify(typeof inner === 'number' ? random.one(NUMBERS) : random.one(STRINGS));
    }
    if (typeof inner === 'string' && inner.length > 40 && random.oneIn(2)) {
      const isJson = inner.startsWith('{');
      return JSON.stringify(isJson ? damagedJson(random, JSON.parse(inner)) : `${random.mutated(Buffer.from(inner))}`);
    }
    if (typeof inner !== 'object' || inner === null) return JSON.stringify(inner);
    const entries = Object.entries(inner).flatMap((entry) =>
      random.oneIn(2 * odds) ? random.one([[], [entry, entry]]) : [entry],
    );
    if (Array.isArray(inner)) return `[${entries.map(([, each]) => text(each))}]`;
    return `{${entries.map(([key, each]) => `${JSON.stringify(key)}:${text(each)}`)}}`;
  };
  return text(value);
}
