import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { StableMap } from '../../../src/common/collections/stable-map.ts';

it('behaves like a Map while keys come and go', async () => {
  const step = fc.tuple(fc.nat(100), fc.option(fc.nat(), { nil: undefined, freq: 2 }));
  const check = fc.property(fc.array(step, { maxLength: 300, size: 'max' }), (steps) => {
    const stable = new StableMap<number, number>();
    const plain = new Map<number, number>();
    for (const [key, value] of steps) {
      for (const map of [stable, plain]) {
        if (value === undefined) map.delete(key);
        else map.set(key, value);
      }
    }
    for (let key = 0; key <= 100; key++) expect(stable.get(key)).toBe(plain.get(key));
    expect(stable.values().sort()).toEqual([...plain.values()].sort());
  });
  await fc.assert(check, { seed: 1 });
});
