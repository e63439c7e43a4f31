/** Finds the outputs that depend on the batches, and what they contain whatever the batches are (ADR 0141). */
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Wave } from '../input/input.ts';
import { compare } from '../outputs/compare.ts';
import { compareSums, type Word, wordsByPath } from '../outputs/contents.ts';
import { type Batching, type ExpectedOutput, flawsOf, identifier, REUSED } from '../outputs/expected.ts';
import type { Item, Outputs } from '../outputs/item.ts';
import { outputNameOf } from '../outputs/output-name.ts';
import { isInOutput } from '../outputs/scope.ts';
import type { Trait } from '../run/history.ts';
import { agree } from './agreement.ts';
import { excuseGeneratedFields } from './generated-fields.ts';

interface Context {
  readonly waves: readonly Wave[];
  readonly traits: ReadonlySet<Trait>;
}

/** Like `agree`, for a run that had other batches. Output that differs in it is not excused, but becomes a question. */
export function agreeAcrossBatches(known: ExpectedOutput, other: readonly Item[], context: Context): ExpectedOutput {
  return withBatchings(agreeOnIds(known, other, context), other, context);
}

/** Learns from a run whose only fault was its delivery. */
export function withRebatchedRun<T extends Context & { outputs: readonly ExpectedOutput[] }>(
  reference: T,
  written: Outputs,
): T {
  const outputs = reference.outputs.map((known) => {
    const other = written.get(known.topic) ?? [];
    const { toleratedFlaws } = known;
    return withBatchings({ ...agreeOnIds(known, other, reference), toleratedFlaws }, other, reference);
  });
  return { ...reference, outputs };
}

/** It excuses no order, because an order that changes with the batches is a bug that the `rebatch` fault must find. */
function agreeOnIds(known: ExpectedOutput, other: readonly Item[], { traits }: Context): ExpectedOutput {
  const { isOrdered, otherRuns } = known;
  return { ...agree(known, other, traits, excuseGeneratedFields, () => undefined), isOrdered, otherRuns };
}

function withBatchings(expected: ExpectedOutput, other: readonly Item[], { waves }: Context): ExpectedOutput {
  const { missing, unexpected, duplicates } = compare(expected, other).regrouped;
  const nameOf = (item: Item): string => outputNameOf(item, [expected]);

  // An item that is missing without any other in its place is a loss, unless it stood for a batch.
  const identify = identifier(expected);
  const written = new Set(other.map(identify));
  const regrouped = [...unexpected, ...duplicates, ...missing.filter((item) => written.has(identify(item)))];
  const merged = [...new Set(missing.map(nameOf))].filter((name) =>
    isOnePerBatch(itemsIn(name, expected.items), itemsIn(name, other), waves),
  );
  const names = new Set([...expected.batchings.map(({ output }) => output), ...regrouped.map(nameOf), ...merged]);

  const batchings = [...names]
    .filter((name) => itemsIn(name, expected.items).length > 0)
    .map((name) => batchingOf(name, expected, other, waves));
  return { ...expected, batchings };
}

function batchingOf(
  output: string,
  expected: ExpectedOutput,
  other: readonly Item[],
  waves: readonly Wave[],
): Batching {
  const earlier = expected.batchings.find((each) => each.output === output);
  const firstItems = itemsIn(output, expected.items);
  const secondItems = itemsIn(output, other);
  const first = wordsByPath(firstItems, expected);
  const second = wordsByPath(secondItems, expected);
  const pathsWhere = (holds: (a: readonly Word[], b: readonly Word[]) => boolean): string[] =>
    [...first].filter(([path, words]) => holds(words, second.get(path) ?? [])).map(([path]) => path);

  const contents = pathsWhere((a, b) => textsOf(a) === textsOf(b)).filter(
    (path) => earlier?.contents.includes(path) ?? true,
  );
  const totals = pathsWhere((a, b) => compareSums(a, b) === 0).filter((path) => earlier?.totals.includes(path) ?? true);

  // If the items correspond one to one, a value that another has replaced is a lost update. But if the input has several
  // partitions, another record may rightly be the last.
  const describesBatch =
    firstItems.length === secondItems.length
      ? partitionsIn(waves.flatMap(({ records }) => records)) > 1
      : isAccountedFor([...first.values()].flat(), [...contents, ...totals]) ||
        isOnePerBatch(firstItems, secondItems, waves);
  const single = describesBatch ? pathsWhere((a, b) => isOnePerItem(a) && isOnePerItem(b)) : [];
  const reused = [...flawsOf(expected, secondItems).values()].flat().filter((flaw) => flaw.endsWith(REUSED));
  return {
    output,
    contents,
    totals,
    envelope: [...new Set([...(earlier?.envelope ?? []), ...single])],
    toleratedFlaws: [...new Set([...(earlier?.toleratedFlaws ?? []), ...reused])],
  };
}

/** Whether each item has a share in a field that stays the same overall, so that none of them can have been dropped. */
function isAccountedFor(words: readonly Word[], paths: readonly string[]): boolean {
  const hasShare = ({ path, text }: Word): boolean => paths.includes(path) && Number(text) !== 0;
  return Map.groupBy(words, ({ item }) => item)
    .values()
    .every((own) => own.some(hasShare));
}

/** Whether the reference has one item per wave and the other run only one, either overall or for each partition. */
function isOnePerBatch(first: readonly Item[], second: readonly Item[], waves: readonly Wave[]): boolean {
  const batches = waves.map(({ records }) => records).filter(({ length }) => length > 0);
  const all = batches.flat();
  const isOverall = first.length === batches.length && second.length === 1;
  const isPerPartition =
    first.length === batches.reduce((sum, batch) => sum + partitionsIn(batch), 0) &&
    second.length === partitionsIn(all);
  // With as many items as records, each item may just as well stand for a record.
  return second.length < first.length && first.length < all.length && (isOverall || isPerPartition);
}

function itemsIn(output: string, items: readonly Item[]): Item[] {
  return items.filter((item) => isInOutput(item, output));
}

function partitionsIn(records: Wave['records']): number {
  return new Set(records.map(partitionName)).size;
}

function textsOf(words: readonly Word[]): string {
  return JSON.stringify(words.map(({ text }) => text).sort());
}

function isOnePerItem(words: readonly Word[]): boolean {
  return new Set(words.map(({ item }) => item)).size === words.length;
}
