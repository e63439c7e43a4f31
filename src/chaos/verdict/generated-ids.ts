/** A generated ID may have any value, but IDs that are equal in the reference must be equal in the run (ADR 0141). */
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { generatedIdsOf, type IdField, identifier, originalsOf } from '../outputs/expected.ts';
import { isPrimaryKey, isSmallNumber } from '../outputs/generated.ts';
import { describeItem, type Item, isRecord, isWithin, nameOf } from '../outputs/item.ts';
import type { IdMismatch, OutputDiff, Question } from './classification.ts';

/** Tracing gives each attempt its own ID by design. */
const TRACING = /trace|span/i;
const NO_VALUES: ReadonlySet<string> = new Set();

/** One generated ID in one item of the reference. */
interface Occurrence extends IdField {
  readonly item: Item;
  /** The run's versions of the item, and their values for this ID. There are several after a redelivery. */
  readonly versions: readonly Item[];
  /** Occurrences with equal values share one set. */
  readonly actualValues: ReadonlySet<string>;
}

export function checkGeneratedIds(diffs: readonly OutputDiff[]): OutputDiff[] {
  const mismatches: IdMismatch[] = [];
  const questions: Question[] = [];

  for (const equal of Map.groupBy(diffs.flatMap(occurrencesIn), ({ value }) => value).values()) {
    const mayBeCoincidence = isSmallNumber(equal[0]!.value);
    // An ID that is in the same field of several items may be that of a batch or a process, which a restart changes.
    const isShared = new Set(equal.map(fieldOf)).size < equal.length;

    for (const [source, target] of divergingPairs(equal, mayBeCoincidence ? targetsOfNumber : targetsOfUniqueId)) {
      const mismatch = { item: source.versions[0]!, path: source.path, target: target.versions[0]! };
      if (mayBeCoincidence || isShared || TRACING.test(source.path)) {
        questions.push(askAboutMismatch(mismatch));
      } else {
        mismatches.push(mismatch);
      }
    }
  }

  return diffs.map((diff) => {
    const isOwn = ({ item }: { item: Item }): boolean => item.topic === diff.expected.topic;
    return {
      ...diff,
      idMismatches: mismatches.filter(isOwn),
      questions: [...diff.questions, ...questions.filter(isOwn)],
    };
  });
}

/** Discloses duplicates that a consumer cannot recognize by their ID. */
export function noteDuplicateIds(diff: OutputDiff): OutputDiff {
  const paths = isRecord(diff.expected) ? idsThatDifferInDuplicates(diff) : [];
  if (paths.length === 0) {
    return diff;
  }
  const excuse = `duplicates in ${nameOf(diff.expected)} have different IDs in ${paths.join(', ')}, so a consumer cannot deduplicate by them`;
  return { ...diff, excuses: [...diff.excuses, excuse] };
}

export function idsThatDifferInDuplicates({ expected, actual, duplicates }: OutputDiff): string[] {
  if (duplicates.length === 0) {
    return [];
  }
  const identify = identifier(expected);
  const copies = Map.groupBy(actual, identify);

  const paths = [...new Set(duplicates)].flatMap((item) => {
    const countValues = (items: readonly Item[] = [], path: string): number => {
      const ids = items.flatMap((each) => generatedIdsOf(each, expected)).filter((id) => id.path === path);
      return new Set(ids.map(({ value }) => value)).size;
    };
    const written = copies.get(identify(item));
    return generatedIdsOf(item, expected)
      .map(({ path }) => path)
      .filter((path) => countValues(written, path) > countValues(originalsOf(item, expected), path));
  });
  return [...new Set(paths)].filter((path) => !TRACING.test(path));
}

function occurrencesIn({ expected, actual }: OutputDiff): Occurrence[] {
  if (expected.generatedIds.length + expected.masked.length === 0) {
    return [];
  }
  const identify = identifier(expected);
  const written = Map.groupBy(actual, identify);
  const valueSets = new Map<string, ReadonlySet<string>>();
  // Headers describe an attempt rather than an entity.
  const idsOf = (item: Item) => generatedIdsOf(item, expected).filter(({ path }) => !isWithin(path, ['headers']));

  return [...Map.groupBy(expected.items, identify)].flatMap(([identity, items]) => {
    const versions = written.get(identity) ?? [];
    // Missing items are classified by the other steps.
    if (versions.length < items.length) {
      return [];
    }
    const actualIds = new Map<string, ReadonlySet<string>>();
    for (const [path, ids] of Map.groupBy(versions.flatMap(idsOf), ({ path }) => path)) {
      const values = ids.map(({ value }) => value);
      actualIds.set(
        path,
        getOrInsert(valueSets, JSON.stringify(values), () => new Set(values)),
      );
    }
    return items.flatMap((item) =>
      idsOf(item).map((id) => ({ ...id, item, versions, actualValues: actualIds.get(id.path) ?? NO_VALUES })),
    );
  });
}

/** Pairs each occurrence that no longer equals any of its targets with the first of them. */
function divergingPairs(equal: readonly Occurrence[], targetsOf: typeof targetsOfNumber): [Occurrence, Occurrence][] {
  if (equal.length === 1) {
    return [];
  }
  return [...Map.groupBy(equal, fieldOf).values()].flatMap((sources) => {
    const targets = targetsOf(sources[0]!, equal);
    const byValues = [...Map.groupBy(targets, ({ actualValues }) => actualValues)];

    return sources.flatMap((source): [Occurrence, Occurrence][] => {
      const isOther = (target: Occurrence): boolean => target !== source;
      const target = targets.find(isOther);
      const isStillEqual = byValues.some(
        ([values, alike]) => alike.some(isOther) && !values.isDisjointFrom(source.actualValues),
      );
      return target === undefined || isStillEqual ? [] : [[source, target]];
    });
  });
}

/** All occurrences of a random ID must match the same one: the primary key, if there is one. */
function targetsOfUniqueId(_source: Occurrence, equal: readonly Occurrence[]): Occurrence[] {
  return [equal.find(({ path }) => isPrimaryKey(path)) ?? equal[0]!];
}

/**
 * Unrelated sequences have equal values until one skips a number. So primary keys may diverge, and any other ID need
 * only match one of those to which it may refer. The result is the same for all occurrences in one field.
 */
function targetsOfNumber(source: Occurrence, equal: readonly Occurrence[]): Occurrence[] {
  if (isPrimaryKey(source.path)) {
    return [];
  }
  const elsewhere = equal.filter(({ item }) => item.topic !== source.item.topic);
  const primaryKeys = elsewhere.filter(({ path }) => isPrimaryKey(path));
  const inSameField = equal.filter((each) => fieldOf(each) === fieldOf(source));
  return primaryKeys.length > 0 ? primaryKeys : [...elsewhere, ...inSameField];
}

function fieldOf({ item, path }: Occurrence): string {
  return `${item.topic} ${path}`;
}

function askAboutMismatch({ item, path, target }: IdMismatch): Question {
  const text = `Without faults, ${path} of ${describeItem(item)} equals an ID of ${describeItem(target)}. May they differ?`;
  return { problem: 'changed', item, text, answer: { option: 'ignore', path, item } };
}
