/**
 * Judges the order of the rows in a JSON list of `--state`. Such a list may be a table, whose order is free, or a history.
 * So only the rows of one input key must keep their order, and only if all runs without faults agree on it (ADR 0141).
 */
import { someOf } from '../../common/text/wording.ts';
import { differenceOf, orderIn, type Reordering } from '../outputs/compare.ts';
import { type ExpectedOutput, identifier, mayHoldId } from '../outputs/expected.ts';
import { describeItem, fieldsOf, type Item, isRow, listsIn, nameOf } from '../outputs/item.ts';
import { mapInSteps, type Steps } from '../outputs/steps.ts';
import type { OutputDiff, Question } from './classification.ts';
import { type Evidence, mayBeOverwritten } from './evidence.ts';
import { askAboutInterleaving } from './order.ts';
import { type Origins, originsOf, partitionOf, placesBy } from './origins.ts';

/** The rows of one list that may belong to one entity. */
interface Sequence {
  readonly rows: readonly Item[];
  /** Whether their input shows that they do. */
  readonly hasOneKey: boolean;
}

type FindOrigins = (row: Item) => Origins;

export function* checkListOrder(diff: OutputDiff, evidence: Evidence): Steps<OutputDiff> {
  const { expected, actual } = diff;
  if (!isRow(expected)) return diff;
  const inRun = orderIn(actual, expected);
  const isReordered = (rows: readonly Item[]): boolean => inRun(rows) !== undefined;
  const identify = identifier(expected);
  // If one of several equal rows is missing, it is unknown which.
  const absent = new Set(differenceOf(expected.items, actual, identify).missing.map(identify));
  const present = (rows: readonly Item[]): Item[] => rows.filter((row) => !absent.has(identify(row)));

  const findOrigins: FindOrigins = (row) => originsOf(row, evidence, expected.ignored);
  const lists = listsIn(expected.items).map(present).filter(isReordered);
  yield* mapInSteps(lists.flat(), findOrigins);

  const inReferences = expected.otherRuns.map((rows) => orderIn(rows, expected));
  const reordered = lists
    .flatMap((list) => sequencesIn(list, findOrigins, expected))
    .filter(({ rows }) => isReordered(rows) && inReferences.every((inOther) => inOther(rows) === undefined));

  const reorderings: Reordering[] = [];
  const questions: Question[] = [];
  for (const { rows, hasOneKey } of reordered) {
    const reordering = { expected: rows, actual: inRun(rows)!, isStale: true };
    if (hasOneKey && isHistory(reordering, findOrigins, expected)) {
      reorderings.push(reordering);
    } else if (!mayBeOverwritten(expected, evidence)) {
      questions.push(askAboutOrder(reordering));
    }
  }

  const isExcused = reorderings.length + questions.length === 0 && isReordered(present(expected.items));
  const excuse = `the order of the rows in ${nameOf(expected)}, which counts only for one key's rows in a JSON list`;
  return {
    ...diff,
    reorderings: [...diff.reorderings, ...reorderings],
    questions: [...diff.questions, ...questions],
    excuses: isExcused ? [...diff.excuses, excuse] : diff.excuses,
  };
}

const keysOf = placesBy((record) => (record.key ? `${partitionOf(record)} ${JSON.stringify(record.key)}` : null));

function sequencesIn(list: readonly Item[], findOrigins: FindOrigins, expected: ExpectedOutput): Sequence[] {
  // A row such as {"status": "sent"} resembles the input of many keys, but the rest of its list may tell which it is.
  const keys = [...new Set(list.map(findOrigins))].map(keysOf);
  const certain = [...new Set(keys.flatMap((each) => each.certain))];
  if (certain.some((key) => keys.every(({ possible }) => possible.has(key)))) {
    return [{ rows: list, hasOneKey: true }];
  }

  // Without a key, only their IDs tell which rows belong together.
  const byKey = Map.groupBy(list, (row) => keysOf(findOrigins(row)).certain[0]);
  return [...byKey].flatMap(([key, rows]): Sequence[] =>
    key === undefined
      ? Array.from(Map.groupBy(rows, (row) => idsOf(row, expected)).values(), (alike) => ({
          rows: alike,
          hasOneKey: false,
        }))
      : [{ rows, hasOneKey: true }],
  );
}

/**
 * Rows with IDs of their own may be those of a table that is printed unsorted. And the rows of a single input record may
 * be written in any order.
 */
function isHistory(
  { expected: rows, actual }: Reordering,
  findOrigins: FindOrigins,
  expected: ExpectedOutput,
): boolean {
  const identify = identifier(expected);
  const inputs = new Map(rows.map((row) => [identify(row), findOrigins(row).records[0]]));
  const inputOf = (row: Item | undefined) => row && inputs.get(identify(row));
  const hasOwnIds = new Set(rows.map((row) => idsOf(row, expected))).size > 1;
  return !hasOwnIds && rows.some((row, index) => inputOf(row) !== inputOf(actual[index]));
}

function idsOf(row: Item, expected: ExpectedOutput): string {
  return JSON.stringify(fieldsOf(row).filter(([path]) => mayHoldId(path, expected)));
}

function askAboutOrder(reordering: Reordering): Question {
  const { expected, actual } = reordering;
  const shown = (rows: readonly Item[]): string =>
    someOf(
      rows.map((row) => describeItem(row)),
      3,
    );
  const text = `A list has ${shown(actual)}, but without faults ${shown(expected)}. May their order vary?`;
  return askAboutInterleaving(reordering, text);
}
