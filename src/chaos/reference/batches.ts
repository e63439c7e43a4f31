/** Finds the outputs that depend on the batches, and what they contain whatever the batches are (ADR 0141). */
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Wave } from '../input/input.ts';
import { compareWithBatches } from '../outputs/compare.ts';
import { compareSums, type Word, wordsByPath } from '../outputs/contents.ts';
import { type Batching, type ExpectedOutput, identifier } from '../outputs/expected.ts';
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
export function agreeAcrossBatches(
  known: ExpectedOutput,
  other: readonly Item[],
  { waves, traits }: Context,
): ExpectedOutput {
  const expected = agree(known, other, traits, excuseGeneratedFields, () => undefined);
  const { missing, unexpected, duplicates } = compareWithBatches(expected, other);

  // An item that is missing without any other in its place is a loss.
  const identify = identifier(expected);
  const written = new Set(other.map(identify));
  const regrouped = [...unexpected, ...duplicates, ...missing.filter((item) => written.has(identify(item)))];
  const names = new Set([
    ...known.batchings.map(({ output }) => output),
    ...regrouped.map((item) => outputNameOf(item, [expected])),
  ]);

  const mayInterleave = new Set(waves.flatMap(({ records }) => records.map(partitionName))).size > 1;
  const batchings = [...names]
    .filter((name) => expected.items.some((item) => isInOutput(item, name)))
    .map((name) => batchingOf(name, expected, other, mayInterleave));
  return { ...expected, batchings };
}

/** Learns from a run whose only fault was its delivery. It does not excuse an order, which that run is to test. */
export function withRebatchedRun<T extends Context & { readonly outputs: readonly ExpectedOutput[] }>(
  reference: T,
  written: Outputs,
): T {
  const outputs = reference.outputs.map((known) => {
    const { isOrdered, otherRuns, toleratedFlaws } = known;
    const agreed = agreeAcrossBatches(known, written.get(known.topic) ?? [], reference);
    return { ...agreed, isOrdered, otherRuns, toleratedFlaws };
  });
  return { ...reference, outputs };
}

/** @param mayInterleave whether the input has several partitions, so that another record may rightly be the last */
function batchingOf(
  output: string,
  expected: ExpectedOutput,
  other: readonly Item[],
  mayInterleave: boolean,
): Batching {
  const earlier = expected.batchings.find((each) => each.output === output);
  const firstItems = expected.items.filter((item) => isInOutput(item, output));
  const secondItems = other.filter((item) => isInOutput(item, output));
  const first = wordsByPath(firstItems, expected);
  const second = wordsByPath(secondItems, expected);
  const pathsWhere = (holds: (a: readonly Word[], b: readonly Word[]) => boolean): string[] =>
    [...first].filter(([path, words]) => holds(words, second.get(path) ?? [])).map(([path]) => path);

  const contents = pathsWhere((a, b) => textsOf(a) === textsOf(b)).filter(
    (path) => earlier?.contents.includes(path) ?? true,
  );
  const totals = pathsWhere((a, b) => compareSums(a, b) === 0).filter((path) => earlier?.totals.includes(path) ?? true);

  // If the items correspond one to one, a value that another has replaced is a lost update.
  const isRegrouped = firstItems.length !== secondItems.length && contents.length + totals.length > 0;
  const single = isRegrouped || mayInterleave ? pathsWhere((a, b) => isOnePerItem(a) && isOnePerItem(b)) : [];
  return { output, contents, totals, envelope: [...new Set([...(earlier?.envelope ?? []), ...single])] };
}

function textsOf(words: readonly Word[]): string {
  return JSON.stringify(words.map(({ text }) => text).sort());
}

function isOnePerItem(words: readonly Word[]): boolean {
  return new Set(words.map(({ item }) => item)).size === words.length;
}
