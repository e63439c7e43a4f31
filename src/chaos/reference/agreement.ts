/** Derives the expected outputs from runs without faults: what they agree on, and which request causes what. */
import { memoize } from '../../common/collections/get-or-insert.ts';
import { linesToAdd, listLine, UntestableError } from '../options.ts';
import { compare, type Difference, differenceOf, isEquivalent, reorderings, varyingParts } from '../outputs/compare.ts';
import {
  comparedFields,
  type ExpectedOutput,
  exactly,
  flawsOf,
  ignoring,
  maskableIn,
  mayHoldId,
  withGeneratedIds,
} from '../outputs/expected.ts';
import { describeItem, type Item, identityOf, isRecord, isWithin, keyOf } from '../outputs/item.ts';
import { limitedIgnoreEntries, outputNameOf } from '../outputs/output-name.ts';
import { pairUp } from '../outputs/pairs.ts';
import type { Trait } from '../run/history.ts';
import { excuseGeneratedFields } from './generated-fields.ts';

/** The content of an output once a request, or the input records, had been processed. */
export interface Stage {
  readonly request: number | undefined;
  readonly items: readonly Item[];
}

/** Attributes each item of the last stage to the request after which it first appeared, and finds the running totals. */
export function attribute(stages: readonly Stage[], isTable: boolean): Item[] {
  const { items } = stages.at(-1)!;
  const absent = stages.map((stage) => new Set(differenceOf(items, stage.items).missing));
  const requestOf = (item: Item) => stages[absent.findIndex((each) => !each.has(item))]!.request;
  const writers = writersOf(stages);
  const byKey = Map.groupBy(items, keyOf);
  const requestsOf = memoize((updates: readonly Item[]) => [...new Set(updates.map(requestOf))]);
  return items.map((item) => {
    const request = requestOf(item);
    if (request === undefined) return item;
    const updates = isTable && item.key !== null ? byKey.get(keyOf(item)) : undefined;
    const all = new Set(updates === undefined ? writers.get(identityOf(item)) : requestsOf(updates));
    return { ...item, request, ...(all.size > 1 && { contributors: [...all].filter((each) => each !== undefined) }) };
  });
}

/** For each version of a row, the requests that wrote it and the versions that it replaced. */
function writersOf(stages: readonly Stage[]): Map<string, Stage['request'][]> {
  const writers = new Map<string, Stage['request'][]>();
  for (const [index, { request, items }] of stages.entries()) {
    const { missing, unexpected } = differenceOf(stages[index - 1]?.items ?? [], items);
    for (const item of unexpected) writers.set(identityOf(item), [request]);
    for (const [old, next] of pairUp(missing, unexpected, exactly('', []))) {
      writers.set(identityOf(next), [...writers.get(identityOf(old))!, request]);
    }
  }
  return writers;
}

/**
 * Excuses the IDs and timestamps that differ in another run without faults. Throws an `UntestableError` if that run
 * differs in other ways.
 * @param excuse decides which of the varying fields are excused
 * @param explain builds that error, or returns undefined if the difference does not matter
 */
export function agree(
  known: ExpectedOutput,
  other: readonly Item[],
  traits: ReadonlySet<Trait>,
  excuse = excuseGeneratedFields,
  explain = (expected: ExpectedOutput, difference: Difference): UntestableError | undefined =>
    disagreement(expected, difference, traits),
): ExpectedOutput {
  const constants = new Set([...maskableIn(other)].filter((token) => known.constants.has(token)));
  const expected = toleratingFlaws({ ...known, constants }, other);

  const initial = compare(expected, other);
  const excusing = toleratingFlaws(
    excuse(expected, other, (each) => varyingIn(initial, each)),
    other,
  );
  // Only the user can decide that no part of a value is compared.
  const agreed = hasContent(expected) && !hasContent(excusing) ? expected : excusing;

  const difference = compare(agreed, other);
  if (!isEquivalent(difference) || difference.duplicates.length > 0) {
    const error = explain(agreed, difference);
    if (error !== undefined) throw error;
  }
  const isOrdered = agreed.isOrdered && reorderings(agreed, other).length === 0;
  return { ...agreed, isOrdered, otherRuns: [...agreed.otherRuns, other] };
}

function varyingIn({ missing, unexpected, duplicates }: Difference, expected: ExpectedOutput): string[] {
  return varyingParts(missing, [...unexpected, ...duplicates], expected);
}

function toleratingFlaws(expected: ExpectedOutput, other: readonly Item[]): ExpectedOutput {
  const flaws = [...flawsOf(expected, other).values()].flat();
  return { ...expected, toleratedFlaws: [...new Set([...expected.toleratedFlaws, ...flaws])] };
}

/** Finds the fields that shift in a run that left out one request: generated IDs, and values such as a balance. */
export function agreeWithout(
  request: number,
  expected: ExpectedOutput,
  other: readonly Item[],
  traits: ReadonlySet<Trait>,
) {
  const totals = expected.items.filter(({ contributors }) => contributors !== undefined);
  const items = expected.items.filter((item) => item.request !== request && item.contributors === undefined);
  if (items.length === 0 && totals.length > 0) return expected;
  const { unexpected } = compare({ ...expected, items, isTable: false }, other);
  const otherTotals = new Set(pairUp(totals, unexpected, expected).values());
  const rest = other.filter((item) => !otherTotals.has(item));

  const { ignored, isOrdered, otherRuns } = agree({ ...expected, items }, rest, traits, excuseAllFields);
  const shifted = ignored.filter((path) => !expected.ignored.includes(path));
  const ids = shifted.filter((path) => mayHoldId(path, expected));
  const dependent = shifted.filter((path) => !ids.includes(path));
  return { ...withGeneratedIds(expected, ids), dependent, isOrdered, otherRuns };
}

const excuseAllFields: typeof excuseGeneratedFields = (expected, other, findVarying) => {
  const masking = excuseGeneratedFields(expected, other, findVarying);
  return ignoring(masking, findVarying(masking));
};

function hasContent(expected: ExpectedOutput): boolean {
  return expected.items
    .flatMap((item) => comparedFields(item, expected))
    .some(([path, json]) => !isWithin(path, ['key', 'headers']) && !/^"?\*Z?"?$/.test(json));
}

/** The `ignore` entries for the fields in which two runs differ. */
export function varyingEntries(expected: ExpectedOutput, difference: Difference): string[] {
  const items = [...difference.missing, ...difference.unexpected];
  return varyingIn(difference, expected).flatMap((path) => limitedIgnoreEntries(path, items, [{ ...expected, items }]));
}

/** Shows a few of the items that only one of two runs has, with the names of those runs. */
export function examplesOf({ missing, unexpected, duplicates }: Difference, first: string, second: string): string[] {
  const label = (run: string): string => `  only in ${run}:`.padEnd(12 + Math.max(first.length, second.length));
  return [
    ...missing.slice(0, 2).map((item) => label(first) + describeItem(item, unexpected)),
    ...[...unexpected, ...duplicates].slice(0, 2).map((item) => label(second) + describeItem(item, missing)),
  ];
}

function disagreement(expected: ExpectedOutput, difference: Difference, traits: ReadonlySet<Trait>) {
  const { topic } = expected;
  const directory = traits.has('streams') ? '/tmp/kafka-streams/APPLICATION_ID' : 'state';
  const entries = varyingEntries(expected, difference);
  const ignore =
    entries.length > 0
      ? [`${listLine('ignore', entries)}   # only if it may vary; an amount that varies suggests a race condition`]
      : [];

  const batched = [...difference.missing, ...difference.duplicates].map(
    (item) => `batched in ${outputNameOf(item, [expected])}`,
  );
  const settle = 'settle: 5s   # if it had not finished';
  const options = [
    ...ignore,
    'before: COMMAND   # if a run leaves state behind',
    settle,
    ...(batched.length > 0 ? [`${listLine('accept', batched)}   # only if it writes one output per batch`] : []),
    ...(!isRecord({ topic })
      ? []
      : [
          `output: [TOPIC]   # the other topics, if ${topic} does not matter`,
          `topics: [{ name: ${topic}, configs: { cleanup.policy: compact } }]   # if only each key's last record matters`,
        ]),
  ];

  const lines = [
    `two runs without faults wrote different ${isRecord({ topic }) ? 'records' : 'output'}, so there is no reference to compare with.`,
    ...examplesOf(difference, 'one', 'other'),
    traits.has('state-store')
      ? `The second run has probably found the local state of the first. ${linesToAdd(`before: rm -rf ${directory}`, settle, ...ignore)}`
      : linesToAdd(...options),
  ];
  return new UntestableError(lines.join('\n'));
}
