/** Derives the expected outputs from runs without faults: what they agree on, and which request causes what. */
import { linesToAdd, UntestableError } from '../options.ts';
import {
  compare,
  type Difference,
  differenceOf,
  type Expected,
  isEquivalent,
  latestByKey,
  reorderings,
  valuesByPath,
  varyingParts,
} from '../outputs/compare.ts';
import { describeItem, type Item, isWithin, keyOf, STATE } from '../outputs/item.ts';
import type { Trait } from '../run/history.ts';

/** The content of an output once a request, or the input records, had been processed. */
export interface Stage {
  readonly request: number | undefined;
  readonly items: readonly Item[];
}

/** Attributes each item of the last stage to the request after which it first appeared. */
export function attribute(stages: readonly Stage[], isTable: boolean): Pick<Expected, 'items' | 'isCumulative'> {
  const { items } = stages.at(-1)!;
  const absent = stages.map((stage) => new Set(differenceOf(items, stage.items).missing));
  const isReplaced = stages.some((stage) => differenceOf(stage.items, items).missing.length > 0);
  const attributed = items.map((item) => {
    const { request } = stages[absent.findIndex((each) => !each.has(item))]!;
    return request === undefined ? item : { ...item, request };
  });
  const isShared = latestByKey(attributed).some((last) =>
    attributed.some((item) => keyOf(item) === keyOf(last) && item.request !== last.request),
  );
  return { items: attributed, isCumulative: isReplaced || (isTable && isShared) };
}

/**
 * Ignores the fields that differ in another run, such as timestamps. Throws an `UntestableError` if that run differs in
 * other ways.
 * @param omitted a request that the other run did not send
 */
export function agree(
  expected: Expected,
  other: readonly Item[],
  traits: ReadonlySet<Trait>,
  omitted?: number,
): Expected {
  const items = expected.items.filter(({ request }) => omitted === undefined || request !== omitted);
  const { missing, unexpected, duplicates } = compare({ ...expected, items }, other);
  const varying = varyingParts(missing, [...unexpected, ...duplicates], expected.ignored);
  const ignored = [...expected.ignored, ...(areIncidental(varying, expected, traits) ? varying : [])];
  const comparable = { ...expected, items, ignored };
  const difference = compare(comparable, other);
  if (!isEquivalent(difference) || difference.duplicates.length > 0) {
    throw disagreement(expected, difference, varying, traits);
  }
  return { ...expected, ignored, isOrdered: expected.isOrdered && reorderings(comparable, other).length === 0 };
}

/**
 * Whether the parts can be ignored without asking. Some of the value must be left to compare. With a state store, a
 * small number is more likely a total that continues from the previous run than a timestamp.
 */
function areIncidental(parts: readonly string[], { items, ignored }: Expected, traits: ReadonlySet<Trait>): boolean {
  const values = valuesByPath(items);
  const isTotal = (part: string): boolean => values.get(part)?.some((json) => Math.abs(Number(json)) < 1e9) ?? false;
  if (parts.includes('value') || (traits.has('state-store') && parts.some(isTotal))) return false;
  const compared = [...values.keys()].filter((path) => isWithin(path, ['value', 'state']) && !isWithin(path, ignored));
  return compared.length === 0 || compared.some((path) => !isWithin(path, parts));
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
    ...(topic === STATE
      ? []
      : [
          `output: [TOPIC]   # the other topics, if ${topic} does not matter`,
          `topics: [{ name: ${topic}, configs: { cleanup.policy: compact } }]   # if only each key's last record matters`,
        ]),
  ];
  const lines = [
    `two runs without faults wrote different ${topic === STATE ? 'rows' : 'records'}, so there is no reference to compare with.`,
    ...missing.slice(0, 2).map((item) => `  only in one:   ${describeItem(item, unexpected)}`),
    ...[...unexpected, ...duplicates].slice(0, 2).map((item) => `  only in other: ${describeItem(item, missing)}`),
    traits.has('state-store')
      ? `The second run has probably found the local state of the first. ${linesToAdd(`before: rm -rf ${directory}`)}`
      : linesToAdd(...options),
  ];
  return new UntestableError(lines.join('\n'));
}
