import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { withChanges } from '../../../src/common/collections/layered-map.ts';

/** The generated keys include some that are not in the initial map. */
const key = fc.integer({ min: 0, max: 1300 });
const changes = fc.array(fc.tuple(key, fc.option(fc.integer(), { nil: undefined })), { maxLength: 4 });

function numbered(size: number): [number, number][] {
  return Array.from({ length: size }, (_, i) => [i, i]);
}

describe('withChanges', () => {
  it('returns a changed copy, and does not change earlier maps', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(0, 10, 1200), fc.array(changes, { minLength: 1, maxLength: 40 }), (size, steps) => {
        const model = new Map(numbered(size));
        let map: ReadonlyMap<number, number> = new Map(model);
        const maps = steps.map((step) => {
          for (const [each, value] of step) {
            if (value === undefined) model.delete(each);
            else model.set(each, value);
          }
          map = withChanges(map, new Map(step));
          return { map, expected: new Map(model) };
        });
        for (const { map: found, expected } of [maps[0]!, maps[maps.length >> 1]!, maps.at(-1)!]) {
          expect(found.size).toBe(expected.size);
          expect(new Map(found)).toEqual(expected);
          expect(new Set(found.keys())).toEqual(new Set(expected.keys()));
          expect(new Set(found.values())).toEqual(new Set(expected.values()));
          for (const [each] of steps.flat()) {
            expect([found.has(each), found.get(each)]).toEqual([expected.has(each), expected.get(each)]);
          }
        }
      }),
      { numRuns: 40 },
    );
  });

  it('does not copy a large map for each change', () => {
    let copies = 0;
    class Watched extends Map<number, number> {
      override [Symbol.iterator]() {
        copies++;
        return super[Symbol.iterator]();
      }
    }
    let map: ReadonlyMap<number, number> = new Watched(numbered(10_000));
    for (let i = 0; i < 100; i++) map = withChanges(map, new Map([[i * 3, -1]]));
    expect([copies, map.get(297), map.get(298)]).toEqual([0, -1, 298]);
    map = withChanges(map, new Map([[1, undefined]]));
    expect([copies, map.size]).toEqual([1, 9999]);
  });
});
