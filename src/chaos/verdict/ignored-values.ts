/** An ignored field may vary only as far as its `ignore` entry allows (ADR 0141). */
import { memoize } from '../../common/collections/get-or-insert.ts';
import { splitIgnore } from '../options.ts';
import { isAllowed } from '../outputs/allowed-values.ts';
import { originalsOf, valuesAt } from '../outputs/expected.ts';
import { isNamedAsTime } from '../outputs/generated.ts';
import { describeItem, fieldsOf, type Item, isWithin } from '../outputs/item.ts';
import { isInOutput } from '../outputs/scope.ts';
import type { OutputDiff, Question } from './classification.ts';

/** Such a value is no failure, because a correct application can have it too, like a long latency after an outage. */
export function askAboutIgnoredValues(diff: OutputDiff): OutputDiff {
  const { expected, actual } = diff;
  const entries = expected.ignored.map(splitIgnore);
  const limited = entries.filter(({ subject, values }) => values !== undefined || isNamedAsTime(subject));
  if (limited.length === 0) return diff;

  const limitedPaths = limited.map(({ subject }) => subject);
  const usualFields = memoize((originals: readonly Item[]) => new Set(originals.flatMap(fieldsOf).map(String)));

  const isOutside = (item: Item, path: string, value: string): boolean => {
    const own = entries.filter(
      ({ subject, output }) => isWithin(path, [subject]) && (output === undefined || isInOutput(item, output)),
    );
    // A time is ignored unasked, which does not cover a marker such as -1 for "never".
    const isMarker = isNamedAsTime(path) && Number(value) < 0;
    return own.length > 0 && !own.some(({ values }) => (values === undefined ? !isMarker : isAllowed(value, values)));
  };

  const questions = actual.flatMap((item) => {
    const originals = originalsOf(item, expected);
    if (originals === undefined) return [];

    const unusual = fieldsOf(item).filter(
      (field) => isWithin(field[0], limitedPaths) && !usualFields(originals).has(String(field)),
    );
    return unusual.flatMap(([path, json]) =>
      valuesAt([[path, json]], path)
        .filter((value) => isOutside(item, path, value))
        .map((value) => askAboutValue(item, path, value, originals[0]!)),
    );
  });
  return { ...diff, questions: [...diff.questions, ...questions] };
}

function askAboutValue(item: Item, path: string, value: string, original: Item): Question {
  const text = `${describeItem(original)} became ${describeItem(item)}. Is ${value} a correct value of ${path} too?`;
  const shown = { missing: [original], unexpected: [item] };
  return { problem: 'changed', item, text, shown, answer: { option: 'ignore', path, item, values: [value] } };
}
