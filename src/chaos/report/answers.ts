/** Builds the narrowest lines that answer a run's questions, or that accept a problem which may be intended (ADR 0141). */
import { bothAnswers, type ChaosFlags, CONFIG_FILE, linesToAdd, listLine, type Problem } from '../options.ts';
import type { ExpectedOutput } from '../outputs/expected.ts';
import { type Item, isCall, isRow } from '../outputs/item.ts';
import { ignoreEntry, limitedTo, outputNameOf } from '../outputs/output-name.ts';
import { type Answer, accepting, type OutputDiff, type Question } from '../verdict/classification.ts';
import type { Judgement } from '../verdict/judge.ts';

/** Ignoring one of these would leave almost nothing to compare. */
const WHOLE_PARTS = ['value', 'api.path', 'api.body'];

/** The problems that a correct application can have, and when. */
const INTENDED: Partial<Record<Problem, { readonly condition: string; readonly appliesTo?: (item: Item) => boolean }>> =
  {
    repeated: { condition: 'repeating this call is harmless, as for a token or a search', appliesTo: isCall },
    duplicated: { condition: "this topic's consumers tolerate duplicates" },
    'duplicate-input': { condition: 'repeating this call is harmless', appliesTo: isCall },
    stale: { condition: 'these calls do not overwrite each other', appliesTo: isCall },
    unexpected: { condition: 'the application is meant to write this after a fault' },
    'bad-record': { condition: 'the application is meant to write this for a bad record' },
  };

/** Shows one question for each entry to add, followed by the lines for both answers. */
export function formatQuestions(
  questions: readonly Question[],
  reference: readonly ExpectedOutput[],
  flags: ChaosFlags,
): string {
  const byEntry = Map.groupBy(questions, ({ answer }) => answer && entryOf(answer, reference));
  const text = Array.from(byEntry.values(), ([first]) => first!.text).join('\n');
  const answers = questions.flatMap(({ answer }) => answer ?? []);
  const problems = questions.map(({ problem, item }) => entryOf(accepting(problem, item), reference));
  const no = listLine('reject', [...(flags.reject ?? []), ...problems]);
  return answers.length === 0
    ? `${text}\n\nIf it will not, set instead:\n\n${no}`
    : `${text}\n${bothAnswers(linesOf(answers, reference, flags), no)}`;
}

/** Returns null if the problem is unlikely to be intended. */
export function adviceOn(
  { problem, items = [] }: Judgement,
  diffs: readonly OutputDiff[],
  flags: ChaosFlags,
): string | null {
  const reference = diffs.map(({ expected }) => expected);
  const advise = (condition: string, answers: readonly Answer[]): string | null =>
    answers.length === 0 ? null : `Only if ${condition}. ${formatAnswers(answers, reference, flags)}`;

  if (problem === 'changed') {
    return advise('this field may differ between correct runs', diffs.flatMap(ignoringIds));
  }
  if (problem === 'stale' && items.every(isRow)) {
    return 'Only if the order of that list means nothing, let state sort it.';
  }
  const intended = problem === null ? undefined : INTENDED[problem];
  if (problem === null || intended === undefined) {
    return null;
  }
  const { condition, appliesTo = () => true } = intended;
  if (!items.every(appliesTo)) {
    return null;
  }

  const answers = items.map((item) => accepting(problem, item));
  const entries = new Set(answers.map((answer) => entryOf(answer, reference)));
  if (entries.size <= 1) {
    return advise(condition, answers);
  }
  // A ready-made line would accept a double charge together with a repeated token request.
  const heading = `Add an entry to accept in ${CONFIG_FILE} only if ${condition}. Decide for each one:`;
  return [heading, '', ...entries].join('\n');
}

/** Only a generated ID varies without faults. Ignoring any other changed field would hide the bug. */
function ignoringIds({ idMismatches }: OutputDiff): Answer[] {
  return idMismatches.some(({ path }) => WHOLE_PARTS.includes(path))
    ? []
    : idMismatches.map(({ path, item }) => ({ option: 'ignore', path, item }));
}

function formatAnswers(answers: readonly Answer[], reference: readonly ExpectedOutput[], flags: ChaosFlags): string {
  const lines = linesOf(answers, reference, flags);
  const replacesLine = answers.some(({ option }) => entriesOf(option, flags).length > 0);
  return replacesLine ? [`Replace the line in ${CONFIG_FILE} with:`, '', ...lines].join('\n') : linesToAdd(...lines);
}

/** Each line includes the option's current entries, so that it can replace the line in the file. */
function linesOf(answers: readonly Answer[], reference: readonly ExpectedOutput[], flags: ChaosFlags): string[] {
  return Array.from(
    Map.groupBy(answers, ({ option }) => option),
    ([option, alike]) => {
      const added = alike.map((answer) => entryOf(answer, reference));
      return listLine(option, [...entriesOf(option, flags), ...added]);
    },
  );
}

function entriesOf(option: Answer['option'], flags: ChaosFlags): readonly string[] {
  return flags[option === 'dead-letters' ? 'deadLetters' : option] ?? [];
}

function entryOf(answer: Answer, reference: readonly ExpectedOutput[]): string {
  switch (answer.option) {
    case 'accept':
      return `${answer.problem} in ${outputNameOf(answer.item, reference)}`;
    case 'ignore':
      return limitedTo(answer.values ?? [], ignoreEntry(answer.path, answer.item, reference));
    case 'dead-letters':
      return outputNameOf(answer.item, reference);
  }
}
