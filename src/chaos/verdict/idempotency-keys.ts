/** An idempotency key shows that a call is meant to happen once. Under another key, the API applies it again. */
import { identifier } from '../outputs/expected.ts';
import type { Item } from '../outputs/item.ts';
import type { OutputDiff } from './classification.ts';

export const WITH_NEW_KEY = 'with a different idempotency key';

/** Returns the repeated calls that were applied under more idempotency keys than in the reference. */
export function repeatedWithNewKey({ expected, actual, duplicates }: OutputDiff): Item[] {
  if (duplicates.length === 0) {
    return [];
  }

  const identify = identifier(expected);
  const keyCounts = (items: readonly Item[]): Map<string, number> => {
    const keyed = items.filter(({ idempotencyKey }) => idempotencyKey !== undefined);
    const counts = Array.from(Map.groupBy(keyed, identify), ([identity, calls]) => {
      const keys = new Set(calls.map(({ idempotencyKey }) => idempotencyKey));
      return [identity, keys.size] as const;
    });
    return new Map(counts);
  };
  const usual = keyCounts(expected.items);
  const found = keyCounts(actual);
  return duplicates.filter((item) => (found.get(identify(item)) ?? 0) > (usual.get(identify(item)) ?? 1));
}
