/** Finds what a cause must explain: the kind of difference, and the inputs that it affects. */
import type { Problem } from '../options.ts';
import type { Item } from '../outputs/item.ts';
import type { OutputDiff } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { originsOf } from './origins.ts';
import { type Input, MAX_EXAMINED } from './record-events.ts';
import type { Shows } from './signs.ts';
import { changedNumbersIn, shiftOf } from './totals.ts';

/** A wrong number replaces the problem. It is a total if the history shows that it lacks an effect, or has one twice. */
export type Symptom = Problem | 'low-total' | 'high-total' | 'other-number';

interface Affected {
  readonly symptom: Symptom;
  /** For each of the first missing items, the inputs from which it may stem. */
  readonly missingInputs: readonly (readonly Input[])[];
  /** The same for the updates that are out of order, or that the run has left in place of newer ones. */
  readonly overwriters: readonly (readonly Input[])[];
}

/** As many as the report lists. */
const MAX_SUSPECTS = 5;

export function symptomOf(problem: Problem, diffs: readonly OutputDiff[], evidence: Evidence, shows: Shows): Affected {
  const inputsOf = (select: (diff: OutputDiff) => readonly Item[]): Input[][] =>
    diffs.flatMap((diff) =>
      select(diff)
        .slice(0, MAX_EXAMINED)
        .map((item): Input[] => {
          const records = shows('lost-in-request') ? [] : originsOf(item, evidence, diff.expected.ignored).records;
          if (records.length > 0) return records.slice(0, MAX_EXAMINED).map((record) => ({ record }));
          return (item.contributors ?? [item.request]).slice(0, MAX_EXAMINED).map((request) => ({ request }));
        }),
    );
  const affected = {
    symptom: problem,
    missingInputs: inputsOf(({ missing }) => missing),
    overwriters: inputsOf((diff) => [...olderVersionsIn(diff), ...diff.reorderings.flatMap((each) => each.expected)]),
  };

  const numbers = diffs.flatMap(changedNumbersIn);
  const totals = new Set(numbers.map(({ item }) => item));
  const hasOnlyTotals = diffs.every(({ missing }) => missing.every((item) => totals.has(item)));
  const isOfNumbers = problem === 'changed' || (problem === 'lost' && hasOnlyTotals);
  if (totals.size === 0 || !isOfNumbers) return affected;

  const shift = shiftOf(numbers, evidence);
  if (shift === undefined) {
    return problem === 'lost' && !shows('restarted') ? affected : { ...affected, symptom: 'other-number' };
  }
  if (shift.effect === 'doubled') return { ...affected, symptom: 'high-total' };

  // After a restart, a total without a suspect may lack any of its inputs, because it was only in memory. And the
  // writes of a paused instance fail because it is fenced, so they do not explain the loss.
  const suspects = shift.suspects.slice(0, MAX_EXAMINED).map((record) => ({ record }));
  const isUnexplained =
    (shows('restarted') && suspects.length === 0) || (shows('two-instances') && shows('transactions'));
  if (isUnexplained) return { symptom: 'low-total', missingInputs: [], overwriters: [] };
  return { ...affected, symptom: 'low-total', ...(suspects.length > 0 && { missingInputs: [suspects] }) };
}

/** The first few input records whose effect is probably missing, repeated or in question. */
export function suspectsOf(diffs: readonly OutputDiff[], evidence: Evidence): Item[] {
  const ofTotals = shiftOf(diffs.flatMap(changedNumbersIn), evidence)?.suspects ?? [];
  const origins = diffs.flatMap((diff) => {
    const { extra, missing, duplicates, questions, expected } = diff;
    return [...extra, ...missing, ...duplicates, ...olderVersionsIn(diff), ...questions.map(({ item }) => item)]
      .slice(0, MAX_SUSPECTS)
      .flatMap((item) => originsOf(item, evidence, expected.ignored).records);
  });
  return [...new Set([...ofTotals, ...origins])].slice(0, MAX_SUSPECTS);
}

function olderVersionsIn({ outdated, changes }: OutputDiff): Item[] {
  return outdated.flatMap((item) => changes.get(item) ?? []);
}
