/**
 * Finds the IDs that come from a database sequence. They are the same in all runs without faults, but a rollback skips
 * a value. Candidates are chosen by their name and consecutive values, and confirmed by a run with less input.
 */
import { memoize } from '../../common/collections/get-or-insert.ts';
import { linesToAdd, listLine, UntestableError } from '../options.ts';
import { valuesByPath } from '../outputs/compare.ts';
import {
  type ExpectedOutput,
  identifier,
  ignoring,
  lastNumberIn,
  mayHoldId,
  originalsOf,
  valueAt,
  withGeneratedIds,
} from '../outputs/expected.ts';
import { isPrimaryKey, isSmallNumber } from '../outputs/generated.ts';
import { type Item, isRow, isWithin, type Outputs, textOf } from '../outputs/item.ts';
import { ignoredPaths } from '../outputs/scope.ts';

/** Returns the unnamed columns of a table whose values are all primary keys of another table. */
export function foreignKeysOf(topic: string, outputs: Outputs): string[] {
  const rows = [...outputs.values()].flat().filter(isRow);
  const ownColumns = valuesByPath(rows.filter((row) => row.topic === topic));
  const otherColumns = valuesByPath(rows.filter((row) => row.topic !== topic));
  const primaryKeys = [...otherColumns].filter(([path]) => isPrimaryKey(path)).map(([, values]) => new Set(values));

  return [...ownColumns]
    .filter(([path]) => /\.\d+$/.test(path) && !isPrimaryKey(path))
    .filter(([, values]) => primaryKeys.some((keys) => values.every((json) => keys.has(json))))
    .map(([path]) => path);
}

/** Returns the ID fields with consecutive values, except for those that are needed to tell the items apart. */
export function suspectedSequences(expected: ExpectedOutput): string[] {
  const candidates = [...valuesByPath(expected.items)]
    .filter(([path, values]) => mayBeSequence(path, values, expected))
    .map(([path]) => path);
  // A foreign key still tells rows apart, because the verdict checks which row it refers to.
  const foreignKeys = candidates.filter((path) => expected.foreignKeys.includes(path));
  const ids = candidates.filter((path) => !foreignKeys.includes(path));

  const distinct = (ignored: string[]) => new Set(expected.items.map(identifier(ignoring(expected, ignored)))).size;
  // A plain `id` is more likely to be generated than a key or an `orderId`.
  const rank = (path: string): number => (path === 'key' ? 'value.id'.length + 1 : path.length);
  const suspects: string[] = [];
  for (const path of ids.sort((a, b) => rank(a) - rank(b))) {
    if (distinct([path, ...suspects]) === distinct([])) {
      suspects.push(path);
    }
  }
  return [...suspects, ...foreignKeys];
}

function mayBeSequence(path: string, values: readonly string[], expected: ExpectedOutput): boolean {
  const isIgnored = expected.items.some((item) => isWithin(path, ignoredPaths(item, expected.ignored)));
  const isFromInput = values.map(textOf).some((text) => expected.inputValues.has(text) && !isSmallNumber(text));
  if (!mayHoldId(path, expected) || isIgnored || isFromInput) {
    return false;
  }

  const numbers = [...new Set(values)].map((json) => lastNumberIn(json)).sort((a, b) => a - b);
  return numbers.length > 1 && numbers.every((number, index) => number === numbers[0]! + index);
}

/**
 * Throws if a column was taken for a foreign key although no primary key is generated. It may be a counter that happens
 * to have the same values.
 */
export function checkForeignKeys(outputs: readonly ExpectedOutput[]): void {
  for (const { topic, foreignKeys, generatedIds } of outputs) {
    const columns = foreignKeys.filter((path) => generatedIds.includes(path));
    const hasTarget = outputs.some((other) => other.topic !== topic && other.generatedIds.some(isPrimaryKey));
    if (columns.length > 0 && !hasTarget) {
      const line = `${listLine('ignore', columns)}   # only if it is an ID, and not a count`;
      throw new UntestableError(`${columns.join(', ')} differs between runs. ${linesToAdd(line)}`);
    }
  }
}

export const assumingSequences = memoize(
  (expected: ExpectedOutput): ExpectedOutput => withGeneratedIds(expected, suspectedSequences(expected)),
);

/** Ignores the suspected fields that have other values in `partial`, the output for only the end of the input. */
export function withProvenSequences(expected: ExpectedOutput, partial: readonly Item[]): ExpectedOutput {
  const hasShifted = (path: string): boolean => {
    const valuesOf = memoize((items: readonly Item[]) => new Set(items.map((item) => valueAt(item, path))));
    return partial.some((item) => {
      const equal = originalsOf(item, assumingSequences(expected));
      return equal !== undefined && !valuesOf(equal).has(valueAt(item, path));
    });
  };
  return withGeneratedIds(expected, suspectedSequences(expected).filter(hasShifted));
}
