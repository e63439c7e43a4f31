import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

test('docs/maintainers/dependencies.md justifies every dependency and lists no other packages', () => {
  const { dependencies, optionalDependencies, devDependencies } = JSON.parse(read('package.json'));
  const packages = Object.keys({ ...dependencies, ...optionalDependencies, ...devDependencies });
  const firstCells = read('docs/maintainers/dependencies.md')
    .match(/^\| `[^|]+/gm)!
    .join('');
  const named = Array.from(firstCells.matchAll(/`([^`]+)`/g), ([, name]) => name!);
  const covers = (name: string, each: string): boolean =>
    name.endsWith('*') ? each.startsWith(name.slice(0, -1)) : each === name;
  expect(packages.filter((each) => !named.some((name) => covers(name, each)))).toEqual([]);
  expect(named.filter((name) => !packages.some((each) => covers(name, each)))).toEqual([]);
});
