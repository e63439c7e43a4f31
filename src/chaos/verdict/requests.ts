/** Compares an output with the reference, given that some `--drive` requests may have failed or been retried. */
import { compare, reorderings } from '../outputs/compare.ts';
import { type ExpectedOutput, identifier, ignoring, lastNumberIn, valueAt } from '../outputs/expected.ts';
import { describeItem, type Item, keyOf, nameOf } from '../outputs/item.ts';
import { pairUp } from '../outputs/pairs.ts';
import { accepting, type OutputDiff, type Question } from './classification.ts';
import type { Evidence } from './evidence.ts';

/** An effect that a failed request did not have, next to one that it had. */
export interface PartialEffect {
  readonly absent: Item;
  readonly present: Item;
}

/** Only an acknowledged request must have its effect, and one that was sent twice may have it twice. */
export function compareAcknowledged(reference: ExpectedOutput, evidence: Evidence): OutputDiff {
  const isOptional = ({ request }: Item) => request !== undefined && !isAcknowledged(request, evidence);
  const isRepeatable = ({ request }: Item) => request !== undefined && wasRetried(request, evidence);

  const shiftedFields = hasFailedRequest(evidence) ? reference.dependent : [];
  const expected = ignoring(reference, shiftedFields);
  const actual = evidence.outputs.get(expected.topic) ?? [];
  const { missing, unexpected, duplicates, regrouped } = compare(expected, actual, isOptional);

  // A total may have any value once a request that contributes to it has failed.
  const uncertain = expected.items.filter(({ contributors }) =>
    contributors?.some((each) => hasFailed(each, evidence)),
  );
  const uncertainItems = new Set(uncertain);
  const missingTotals = missing.filter((item) => uncertainItems.has(item));
  const actualTotals = new Set(pairUp(missingTotals, unexpected, expected).values());
  const absent = missing.filter((item) => !uncertainItems.has(item));

  // Order is defined only for the effects that must have happened exactly once.
  const certainItems = expected.items.filter(
    (item) => !isOptional(item) && !isRepeatable(item) && !uncertainItems.has(item),
  );
  const certain = certainItems.length === expected.items.length ? expected : { ...expected, items: certainItems };
  const resetFields = shiftedFields.filter((path) => wasReset(path, certain, actual));

  const totals = [...shiftedFields, ...uncertain.map((item) => describeItem(item))];
  const excuses = totals.map((total) => `${total}, a total that depends on a failed request`);
  if (absent.some(isOptional) || duplicates.some(isRepeatable)) {
    excuses.push('missing or repeated effects of requests that failed');
  }

  return {
    expected,
    actual,
    missing: absent.filter((item) => !isOptional(item)),
    unexpected: unexpected.filter((item) => !actualTotals.has(item)),
    duplicates: duplicates.filter((item) => !isRepeatable(item)),
    regrouped,
    changes: new Map(),
    extra: [],
    outdated: [],
    unacknowledged: absent.filter(isOptional),
    uncertain,
    deadLettered: [],
    reorderings: reorderings(certain, actual),
    idMismatches: [],
    questions: resetFields.map((path) => askAboutReset(path, certain, actual)),
    excuses,
  };
}

/** Finds the requests that were not acknowledged, and have had only some of their effects. */
export function partialEffects(diffs: readonly OutputDiff[]): PartialEffect[] {
  const unacknowledged = new Set(diffs.flatMap((diff) => diff.unacknowledged));
  const applied = diffs
    .flatMap(({ expected }) => expected.items)
    .filter((item) => item.contributors === undefined && !unacknowledged.has(item));
  const appliedByRequest = Map.groupBy(applied, ({ request }) => request);

  return [...unacknowledged].flatMap((absent) => {
    const present = appliedByRequest.get(absent.request)?.[0];
    return present === undefined ? [] : { absent, present };
  });
}

export function hasFailedRequest(evidence: Evidence): boolean {
  return [...evidence.requests.keys()].some((request) => hasFailed(request, evidence));
}

/** Whether any attempt has failed, so that the request may have been applied any number of times. */
function hasFailed(request: number, evidence: Evidence): boolean {
  return !isAcknowledged(request, evidence) || wasRetried(request, evidence);
}

function isAcknowledged(request: number, { requests }: Evidence): boolean {
  return requests.get(request)?.isAcknowledged ?? false;
}

function wasRetried(request: number, { requests }: Evidence): boolean {
  return (requests.get(request)?.attempts ?? 0) > 1;
}

/**
 * Whether a counter or a total was reset. A failed request can shift its values, but cannot reverse their direction,
 * overall or for one key.
 */
function wasReset(path: string, expected: ExpectedOutput, actual: readonly Item[]): boolean {
  const identify = identifier(expected);
  const written = Map.groupBy(actual, identify);
  const writtenOnce = expected.items.filter((item) => written.get(identify(item))?.length === 1);
  const sequences = [writtenOnce, ...Map.groupBy(writtenOnce, keyOf).values()];

  return sequences.some((items) => {
    const [usual, ...others] = directionsOf(path, items);
    const isMonotonic = Boolean(usual) && others.length === 0;
    const versions = items.map((item) => written.get(identify(item))![0]!);
    return isMonotonic && directionsOf(path, versions).some((direction) => direction !== usual);
  });
}

/** The distinct signs of the steps between successive values. */
function directionsOf(path: string, items: readonly Item[]): number[] {
  const numbers = items.map((item) => lastNumberIn(valueAt(item, path)));
  const signs = numbers.slice(1).map((number, index) => Math.sign(number - numbers[index]!));
  return [...new Set(signs)];
}

function askAboutReset(path: string, { items }: ExpectedOutput, actual: readonly Item[]): Question {
  const item = items.find((each) => valueAt(each, path) !== 'null')!;
  const text = `${path} in ${nameOf(item)} has gone back to an earlier value, like a counter that is kept in memory. Is that intended?`;
  return { problem: 'changed', item, text, shown: { unexpected: actual }, answer: accepting('reset-total', item) };
}
