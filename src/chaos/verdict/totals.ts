/** Tells a total that lacks an effect from one that has it twice. The result only words a cause. */
import { comparedFields, type ExpectedOutput, valueAt } from '../outputs/expected.ts';
import { isNamedAsId, isPrimaryKey } from '../outputs/generated.ts';
import { fieldsOf, type Item, isRow, isWithin, textOf } from '../outputs/item.ts';
import type { OutputDiff } from './classification.ts';
import type { Evidence } from './evidence.ts';

/** Explaining a total takes a pass over the input, and a cause needs only a few. */
const MAX_EXPLAINED = 5;

/** A number, other than an ID, that differs between an item of the reference and the run's version of it. */
export interface ChangedNumber {
  readonly item: Item;
  readonly expected: ExpectedOutput;
  readonly path: string;
  readonly wanted: number;
  readonly found: number;
}

export interface Shift {
  readonly effect: 'missing' | 'doubled';
  /** The input records whose amount is exactly the difference. */
  readonly suspects: readonly Item[];
}

export function changedNumbersIn({ changes, expected }: OutputDiff): ChangedNumber[] {
  return [...changes].flatMap(([item, version]) =>
    comparedFields(item, expected).flatMap(([path, json]) => {
      const wanted = numberIn(json);
      const found = numberIn(valueAt(version, path));
      return isId(path, item) || Number.isNaN(wanted - found) || wanted === found
        ? []
        : { item, expected, path, wanted, found };
    }),
  );
}

/** Returns undefined unless the history explains some of the numbers as totals, and they have all shifted alike. */
export function shiftOf(numbers: readonly ChangedNumber[], evidence: Evidence): Shift | undefined {
  const shifts = numbers
    .filter(({ expected }) => expected.isTable || isRow(expected))
    .slice(0, MAX_EXPLAINED)
    .flatMap((number) => explain(number, evidence));
  const [effect, ...others] = new Set(shifts.map((shift) => shift.effect));
  if (effect === undefined || others.length > 0) {
    return undefined;
  }
  return { effect, suspects: shifts.flatMap(({ suspects }) => suspects) };
}

/**
 * A total shows what happened only if all effects move it in one direction. Otherwise, a skipped withdrawal looks like
 * a doubled deposit.
 */
function explain({ item, expected, path, wanted, found }: ChangedNumber, evidence: Evidence): Shift[] {
  const labels = labelsOf(item, expected);
  const earlier = [...expected.superseded, ...expected.items.slice(0, expected.items.indexOf(item))]
    .filter((version) => labelsOf(version, expected).join() === labels.join())
    .map((version) => numberIn(valueAt(version, path)));
  const effectFrom = (start: number) => ((found - wanted) * (wanted - start) < 0 ? 'missing' : 'doubled');

  // The reference has the total after each driven request.
  if (item.contributors !== undefined) {
    const steps = [...earlier.slice(1), wanted].map((value, index) => Math.sign(value - earlier[index]!));
    const [direction, ...others] = new Set(steps.filter((step) => step !== 0));
    return direction && others.length === 0 ? [{ effect: effectFrom(earlier[0]!), suspects: [] }] : [];
  }

  // Otherwise, its input records must add up to it, starting from zero or from its first value.
  const inputs = [...evidence.readTopics].flatMap((topic) => evidence.outputs.get(topic) ?? []);
  const own = inputs.filter((record) => fieldsOf(record).some(([, json]) => labels.includes(bare(json))));
  return amountsIn(own.length > 0 ? own : inputs).flatMap((amounts) => {
    const sum = amounts.reduce((total, { amount }) => total + amount, 0);
    const start = [0, ...earlier.slice(0, 1)].find((value) => isClose(Math.abs(wanted - value), sum));
    if (start === undefined || sum === 0) {
      return [];
    }
    const suspects = amounts.filter(({ amount }) => isClose(amount, Math.abs(found - wanted)));
    return { effect: effectFrom(start), suspects: suspects.map(({ record }) => record) };
  });
}

/** What the records may add to a total: 1 each, or the absolute value of one field. */
function amountsIn(records: readonly Item[]): { record: Item; amount: number }[][] {
  const fields = records.flatMap((record) =>
    fieldsOf(record).map(([path, json]) => ({ record, path, amount: Math.abs(numberIn(json)) })),
  );
  return [records.map((record) => ({ record, amount: 1 })), ...Map.groupBy(fields, ({ path }) => path).values()];
}

/** The values that say whose total it is. */
function labelsOf(item: Item, expected: ExpectedOutput): string[] {
  const fields = comparedFields(item, expected).filter(
    ([path, json]) => json !== 'null' && !isWithin(path, ['headers']),
  );
  return fields
    .filter(([path, json]) => isId(path, item) || Number.isNaN(numberIn(json)))
    .map(([, json]) => bare(json));
}

/** The only column of a row is not its primary key. */
function isId(path: string, item: Item): boolean {
  return isNamedAsId(path) || (isPrimaryKey(path) && fieldsOf(item).length > 1);
}

/** NaN unless the whole value is a number. */
function numberIn(json: string): number {
  const text = bare(json);
  return /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
}

/** Removes the quotes and parentheses with which some database clients print a row. */
function bare(json: string): string {
  return textOf(json).replace(/^[('"]+|[)'"]+$/g, '');
}

/** Sums of decimal fractions have rounding errors. */
function isClose(first: number, second: number): boolean {
  return Math.abs(first - second) < 1e-6;
}
