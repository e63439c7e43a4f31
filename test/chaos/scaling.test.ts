import { expect, test } from 'vitest';
import { verdict } from './items.ts';
import { LARGE_RUNS } from './large-runs.ts';

const WITH_CALLBACK = ['every', 'filter', 'find', 'findLast', 'flatMap', 'map', 'reduce', 'some'];
const SCANS = ['flat', 'includes', 'indexOf', 'join'];

/** Counts the array elements that `work` visits, and its lookups in maps and sets. */
function countSteps(work: () => void): number {
  let steps = 0;
  const restores: (() => void)[] = [];
  const instrument = (prototype: object, name: string, count: (self: unknown[], args: unknown[]) => void): void => {
    const original = Reflect.get(prototype, name);
    restores.push(() => Reflect.set(prototype, name, original));
    Reflect.set(prototype, name, function (this: unknown[], ...args: unknown[]) {
      count(this, args);
      return Reflect.apply(original, this, args);
    });
  };

  for (const name of WITH_CALLBACK) {
    instrument(Array.prototype, name, (_, args) => {
      const callback = Object(args[0]);
      args[0] = (...values: unknown[]) => {
        steps++;
        return callback(...values);
      };
    });
  }
  for (const name of SCANS) {
    instrument(Array.prototype, name, ({ length }) => {
      steps += length;
    });
  }
  instrument(Map.prototype, 'get', () => steps++);
  instrument(Set.prototype, 'has', () => steps++);
  instrument(Set.prototype, 'add', () => steps++);

  try {
    work();
  } finally {
    for (const restore of restores) restore();
  }
  return steps;
}

test.each(Object.entries(LARGE_RUNS))('judging is about linear in the input: %s', (_, create) => {
  const stepsFor = (count: number): number => {
    const { reference, items, facts, status } = create(count);
    let result: string | undefined;
    const steps = countSteps(() => {
      result = verdict(reference, items, facts).status;
    });
    expect(result).toBe(status);
    return steps;
  };

  // Quadratic work would grow by a factor of 16.
  expect(stepsFor(800) / stepsFor(200)).toBeLessThan(5);
});
