import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Ring } from '../../../src/common/collections/ring.ts';

describe('Ring', () => {
  it('behaves like an array', async () => {
    const step = fc.oneof(fc.record({ push: fc.integer() }), fc.integer(), fc.constantFrom('shift', 'clear'));
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 500 }), fc.integer({ min: 1, max: 20 }), (steps, capacity) => {
        const ring = new Ring<number>(capacity);
        const model: number[] = [];
        for (const each of steps) {
          if (each === 'shift') expect(ring.shift()).toBe(model.shift());
          else if (typeof each === 'number') {
            ring.unshift(each);
            model.unshift(each);
          } else if (typeof each === 'object') {
            ring.push(each.push);
            model.push(each.push);
          } else {
            ring.clear();
            model.length = 0;
          }
          expect(ring.length).toBe(model.length);
        }
        expect(model.map((_, index) => ring.at(index))).toEqual(model);
        expect(ring.at(-1)).toBeUndefined();
        expect(ring.at(model.length)).toBeUndefined();
      }),
    );
  });
});
