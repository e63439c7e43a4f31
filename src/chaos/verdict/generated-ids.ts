/** A generated ID may have any value, but IDs that are equal in the reference must be equal in the run (ADR 0291). */
import { groupBy } from '../../common/collections/get-or-insert.ts';
import { generatedIdsOf, type IdField, identifier } from '../outputs/expected.ts';
import { isPrimaryKey, isSmallNumber } from '../outputs/generated.ts';
import { describeItem, type Item, isRecord, isWithin, nameOf } from '../outputs/item.ts';
import type { Account, IdMismatch, Question } from './classification.ts';

/** Tracing gives each attempt its own ID by design. */
const TRACING = /trace|span/i;

/** One generated ID in one item of the reference. */
interface Occurrence extends IdField {
  readonly item: Item;
  /** The run's versions of the item, and their values for this ID. There are several after a redelivery. */
  readonly versions: readonly Item[];
  readonly actualValues: readonly string[];
}

export function checkGeneratedIds(accounts: readonly Account[]): Account[] {
  const mismatches: IdMismatch[] = [];
  const questions: Question[] = [];

  for (const equal of groupBy(accounts.flatMap(occurrencesIn), ({ value }) => value).values()) {
    const mayBeCoincidence = isSmallNumber(equal[0]!.value);
    // An ID that is in the same field of several items may be that of a batch or a process, which a restart changes.
    const isShared = new Set(equal.map(fieldOf)).size < equal.length;

    for (const source of equal) {
      const targets = mayBeCoincidence ? targetsOfNumber(source, equal) : targetsOfUniqueId(source, equal);
      if (targets.length === 0 || targets.some((target) => isStillEqual(source, target))) {
        continue;
      }

      const mismatch = { item: source.versions[0]!, path: source.path, target: targets[0]!.versions[0]! };
      if (mayBeCoincidence || isShared || TRACING.test(source.path)) {
        questions.push(askAboutMismatch(mismatch));
      } else {
        mismatches.push(mismatch);
      }
    }
  }

  return accounts.map((account) => {
    const isOwn = ({ item }: { item: Item }): boolean => item.topic === account.expected.topic;
    return {
      ...account,
      idMismatches: mismatches.filter(isOwn),
      questions: [...account.questions, ...questions.filter(isOwn)],
    };
  });
}

/** Discloses duplicates that a consumer cannot recognize by their ID. */
export function noteDuplicateIds(account: Account): Account {
  const paths = isRecord(account.expected) ? idsThatDifferInDuplicates(account) : [];
  if (paths.length === 0) {
    return account;
  }
  const excuse = `duplicates in ${nameOf(account.expected)} have different IDs in ${paths.join(', ')}, so a consumer cannot deduplicate by them`;
  return { ...account, excuses: [...account.excuses, excuse] };
}

export function idsThatDifferInDuplicates({ expected, actual, duplicates }: Account): string[] {
  const identify = identifier(expected);
  const originals = groupBy(expected.items, identify);
  const copies = groupBy(actual, identify);

  const paths = duplicates.flatMap((item) => {
    const countValues = (items: readonly Item[] = [], path: string): number => {
      const ids = items.flatMap((each) => generatedIdsOf(each, expected)).filter((id) => id.path === path);
      return new Set(ids.map(({ value }) => value)).size;
    };
    const identity = identify(item);
    return generatedIdsOf(item, expected)
      .map(({ path }) => path)
      .filter((path) => countValues(copies.get(identity), path) > countValues(originals.get(identity), path));
  });
  return [...new Set(paths)].filter((path) => !TRACING.test(path));
}

function occurrencesIn({ expected, actual }: Account): Occurrence[] {
  const identify = identifier(expected);
  const written = groupBy(actual, identify);
  // Headers describe an attempt rather than an entity.
  const idsOf = (item: Item) => generatedIdsOf(item, expected).filter(({ path }) => !isWithin(path, ['headers']));

  return [...groupBy(expected.items, identify)].flatMap(([identity, items]) => {
    const versions = written.get(identity) ?? [];
    // Missing items are classified by the other steps.
    if (versions.length < items.length) {
      return [];
    }
    const actualIds = groupBy(versions.flatMap(idsOf), ({ path }) => path);
    const valuesAt = (path: string): string[] => (actualIds.get(path) ?? []).map(({ value }) => value);
    return items.flatMap((item) =>
      idsOf(item).map((id) => ({ ...id, item, versions, actualValues: valuesAt(id.path) })),
    );
  });
}

/** All occurrences of a random ID must match the same one: the primary key, if there is one. */
function targetsOfUniqueId(source: Occurrence, equal: readonly Occurrence[]): Occurrence[] {
  const target = equal.find(({ path }) => isPrimaryKey(path)) ?? equal[0]!;
  return target === source ? [] : [target];
}

/**
 * Unrelated sequences have equal values until one skips a number. So primary keys may diverge, and any other ID need
 * only match one of those to which it may refer.
 */
function targetsOfNumber(source: Occurrence, equal: readonly Occurrence[]): Occurrence[] {
  if (isPrimaryKey(source.path)) {
    return [];
  }
  const elsewhere = equal.filter(({ item }) => item.topic !== source.item.topic);
  const primaryKeys = elsewhere.filter(({ path }) => isPrimaryKey(path));
  const inSameField = equal.filter((each) => each !== source && fieldOf(each) === fieldOf(source));
  return primaryKeys.length > 0 ? primaryKeys : [...elsewhere, ...inSameField];
}

function isStillEqual(first: Occurrence, second: Occurrence): boolean {
  return first.actualValues.some((value) => second.actualValues.includes(value));
}

function fieldOf({ item, path }: Occurrence): string {
  return `${item.topic} ${path}`;
}

function askAboutMismatch({ item, path, target }: IdMismatch): Question {
  const text = `Without faults, ${path} of ${describeItem(item)} equals an ID of ${describeItem(target)}. May they differ?`;
  return { problem: 'changed', item, text, answer: { option: 'ignore', path, item } };
}
