/** An idempotency key shows that a call is meant to happen once. Under another key, the API applies it again. */
import { memoize } from '../../common/collections/get-or-insert.ts';
import { identifier, originalsOf } from '../outputs/expected.ts';
import type { Item } from '../outputs/item.ts';
import type { OutputDiff } from './classification.ts';

export const WITH_NEW_KEY = 'with a different idempotency key';

const keyCountOf = memoize(
  (calls: readonly Item[]) => new Set(calls.flatMap((call) => call.idempotencyKey ?? [])).size,
);

/** Returns the repeated calls that were applied under more idempotency keys than in the reference. */
export function repeatedWithNewKey({ expected, actual, duplicates }: OutputDiff): Item[] {
  if (duplicates.length === 0) {
    return [];
  }

  const identify = identifier(expected);
  const copies = Map.groupBy(actual, identify);
  return duplicates.filter((item) => {
    const usual = Math.max(1, keyCountOf(originalsOf(item, expected) ?? []));
    return keyCountOf(copies.get(identify(item)) ?? []) > usual;
  });
}
