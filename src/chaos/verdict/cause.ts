/** Finds the likely bug behind a failed run in the table of causes. A wrong cause is worse than none. */
import type { ChaosFlags, Problem } from '../options.ts';
import { includesInOrder } from '../outputs/compare.ts';
import { CAUSES, type Cause, type Pattern } from './causes.ts';
import type { OutputDiff } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { type Input, track } from './record-events.ts';
import { signsOf } from './signs.ts';
import { symptomOf } from './symptom.ts';

const NO_CAUSE = 'The history shows no cause.';

interface Row extends Pattern {
  readonly cause: Cause;
}

const ROWS = Object.values<Cause>(CAUSES).flatMap((cause) => cause.patterns.map((each): Row => ({ ...each, cause })));

export function causeOf(problem: Problem, diffs: readonly OutputDiff[], evidence: Evidence, flags: ChaosFlags): string {
  const shows = signsOf(diffs, evidence);
  const { symptom, missingInputs, overwriters } = symptomOf(problem, diffs, evidence, shows);
  const rows = ROWS.filter((row) => row.for.includes(symptom) && row.when?.every(shows) !== false).filter(
    (row) => !row.unless?.some(shows),
  );

  const ofMissing = rows.filter(({ events, isOfOverwriter }) => events !== undefined && !isOfOverwriter);
  const ofOverwriter = rows.filter(({ isOfOverwriter }) => isOfOverwriter);
  const shown = [rowShownBy(missingInputs, ofMissing, evidence), rowShownBy(overwriters, ofOverwriter, evidence)];
  const cause = rows.find((row) => row.events === undefined || shown.includes(row))?.cause;
  if (cause === undefined) return NO_CAUSE;

  const { text, hint } = cause;
  return hint === undefined || flags[hint.option] !== undefined ? text : `${text} ${hint.text}`;
}

/**
 * Returns the row for the first affected item that has one. If an item may stem from several inputs, and their events
 * show different causes, it has none.
 * @param inputs for each item, the inputs from which it may stem
 */
function rowShownBy(inputs: readonly (readonly Input[])[], rows: readonly Row[], evidence: Evidence): Row | undefined {
  for (const candidates of inputs) {
    const fitting = candidates.flatMap((input) => {
      const all = track(input, evidence).events;
      const fits = ({ events = [], without = [] }: Row): boolean =>
        includesInOrder(all, events) && !without.some((sequence) => includesInOrder(all, sequence));
      return rows.find(fits) ?? [];
    });
    if (new Set(fitting.map(({ cause }) => cause)).size === 1) return fitting[0];
  }
  return undefined;
}
