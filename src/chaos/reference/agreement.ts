/** Derives the expected outputs from runs without faults: what they agree on, and which request causes what. */
import { linesToAdd, UntestableError } from '../options.ts';
import {
  compare,
  type Difference,
  differenceOf,
  isEquivalent,
  pairUp,
  reorderings,
  valuesByPath,
  varyingParts,
} from '../outputs/compare.ts';
import { comparedFields, type Expected, exactly, flawsOf, ID_PATH, ignoring, maskableIn } from '../outputs/expected.ts';
import { describeItem, type Item, identityOf, isRecord, isWithin, keyOf } from '../outputs/item.ts';
import type { Trait } from '../run/history.ts';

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
  return items.map((item) => {
    const request = requestOf(item);
    if (request === undefined) return item;
    const updates = isTable && item.key !== null ? items.filter((other) => keyOf(other) === keyOf(item)) : undefined;
    const all = new Set(updates?.map(requestOf) ?? writers.get(identityOf(item)));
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
 * Excuses the fields that differ in another run without faults, such as timestamps. Throws an `UntestableError` if that
 * run differs in other ways.
 */
export function agree(known: Expected, other: readonly Item[], traits: ReadonlySet<Trait>): Expected {
  const constants = new Set([...maskableIn(other)].filter((token) => known.constants.has(token)));
  const tolerant = (each: Expected): Expected => {
    const flaws = [...flawsOf(each, other).values()].flat();
    return { ...each, toleratedFlaws: [...new Set([...each.toleratedFlaws, ...flaws])] };
  };
  const expected = tolerant({ ...known, constants });
  const { missing, unexpected, duplicates } = compare(expected, other);
  const varyingIn = (each: Expected): string[] => varyingParts(missing, [...unexpected, ...duplicates], each);
  const varying = varyingIn(expected);
  const masking = { ...ignoring(expected, varying), masked: [...expected.masked, ...varying] };
  const excusing = tolerant(ignoring(masking, varyingIn(masking)));
  const agreed = needsConsent(expected, excusing, traits) ? expected : excusing;
  const difference = compare(agreed, other);
  if (!isEquivalent(difference) || difference.duplicates.length > 0) {
    throw disagreement(expected, difference, varying, traits);
  }
  return { ...agreed, isOrdered: agreed.isOrdered && reorderings(agreed, other).length === 0 };
}

/** Finds the fields that shift in a run that left out one request: generated IDs, and values such as a balance. */
export function agreeWithout(request: number, expected: Expected, other: readonly Item[], traits: ReadonlySet<Trait>) {
  const totals = expected.items.filter(({ contributors }) => contributors !== undefined);
  const items = expected.items.filter((item) => item.request !== request && !totals.includes(item));
  if (items.length === 0 && totals.length > 0) return expected;
  const { unexpected } = compare({ ...expected, items, isTable: false }, other);
  const otherTotals = [...pairUp(totals, unexpected, expected).values()];
  const rest = other.filter((item) => !otherTotals.includes(item));
  const { ignored, isOrdered } = agree({ ...expected, items }, rest, traits);
  const dependent = ignored.filter((path) => !expected.ignored.includes(path));
  const ids = dependent.filter((path) => ID_PATH.test(path));
  return { ...ignoring(expected, ids), dependent: dependent.filter((path) => !ids.includes(path)), isOrdered };
}

/**
 * Whether the user must confirm that the varying fields can be ignored. That is required if no part of the value would
 * be left to compare, or if a small number varies in an application with a state store, which suggests state left over
 * from the previous run.
 */
function needsConsent(before: Expected, after: Expected, traits: ReadonlySet<Trait>): boolean {
  const hasContent = (expected: Expected): boolean =>
    expected.items
      .flatMap((item) => comparedFields(item, expected))
      .some(([path, json]) => !isWithin(path, ['key', 'headers']) && !/^"?\*Z?"?$/.test(json));
  const hasTotal = [...valuesByPath(before.items)].some(
    ([path, values]) =>
      after.ignored.includes(path) &&
      !before.ignored.includes(path) &&
      values.some((json) => Math.abs(Number(json)) < 1e9),
  );
  return (hasContent(before) && !hasContent(after)) || (traits.has('state-store') && hasTotal);
}

function disagreement(
  { topic }: Expected,
  difference: Difference,
  varying: readonly string[],
  traits: ReadonlySet<Trait>,
) {
  const { missing, unexpected, duplicates } = difference;
  const directory = traits.has('streams') ? '/tmp/kafka-streams/APPLICATION_ID' : 'state';
  const options = [
    ...(varying.length > 0 ? [`ignore: [${varying.join(', ')}]   # if that is a timestamp or a random ID`] : []),
    'before: COMMAND   # if a run leaves state behind',
    'settle: 5s   # if it had not finished',
    ...(!isRecord({ topic })
      ? []
      : [
          `output: [TOPIC]   # the other topics, if ${topic} does not matter`,
          `topics: [{ name: ${topic}, configs: { cleanup.policy: compact } }]   # if only each key's last record matters`,
        ]),
  ];
  const lines = [
    `two runs without faults wrote different ${isRecord({ topic }) ? 'records' : 'output'}, so there is no reference to compare with.`,
    ...missing.slice(0, 2).map((item) => `  only in one:   ${describeItem(item, unexpected)}`),
    ...[...unexpected, ...duplicates].slice(0, 2).map((item) => `  only in other: ${describeItem(item, missing)}`),
    traits.has('state-store')
      ? `The second run has probably found the local state of the first. ${linesToAdd(`before: rm -rf ${directory}`)}`
      : linesToAdd(...options),
  ];
  return new UntestableError(lines.join('\n'));
}
