/** What a run must write to one output, and which differences from that are excused. */
import { getOrInsert, memoize } from '../../common/collections/get-or-insert.ts';
import { splitIgnore } from '../options.ts';
import {
  hasTimestamp,
  hasUuid,
  isNamedAsId,
  isPrimaryKey,
  prefixesOf,
  replaceTokens,
  type Token,
  tokensIn,
} from './generated.ts';
import { type Field, fieldsOf, type Item, identityOf, isWithin, textOf } from './item.ts';
import { ignoredPaths, isInOutput } from './scope.ts';

/** Ends the description of a flaw, after its path. */
export const REUSED = ' (reused)';

/** What runs without faults show about an output that depends on the batches. Fields are given by their paths. */
export interface Batching {
  /** The topic, the table, or the method and path. */
  readonly output: string;
  /** Whatever the batches, these fields have the same words overall, like the ID of each record. */
  readonly contents: readonly string[];
  /** These have the same sum overall, like the number of records. */
  readonly totals: readonly string[];
  /** These describe a batch, like its first ID. In any other field, the values from the input are still required. */
  readonly envelope: readonly string[];
  /** The results of `flawsOf` for an ID that the items of a batch share, like the name of their file. */
  readonly toleratedFlaws: readonly string[];
}

export interface ExpectedOutput {
  readonly topic: string;
  readonly items: readonly Item[];
  /** Earlier versions of the items, which later input has overwritten. */
  readonly superseded: readonly Item[];
  /** The versions that runs with other batches have had on the way. Only these can be the old value of a paused instance. */
  readonly interim: readonly Item[];
  /** The `ignore` entries, and the generated fields that differ between runs without faults. */
  readonly ignored: readonly string[];
  /** The ignored fields in which only IDs and timestamps are masked. The rest of their text is compared. */
  readonly masked: readonly string[];
  /** The ignored fields whose whole value is a generated ID. */
  readonly generatedIds: readonly string[];
  /** The unnamed columns that hold only primary keys of another table. */
  readonly foreignKeys: readonly string[];
  /** The tokens and prefixes that all runs without faults share. They are never masked. */
  readonly constants: ReadonlySet<string>;
  /** The values and tokens of the input records. They never count as generated. */
  readonly inputValues: ReadonlySet<string>;
  /** The results of `flawsOf` that also occur without faults. */
  readonly toleratedFlaws: readonly string[];
  /** The fields that depend on earlier requests, such as a balance. They are ignored only after a failed request. */
  readonly dependent: readonly string[];
  /** A topic of updates, where correct runs may differ in everything but the last record of each key. */
  readonly isTable: boolean;
  /** Whether the runs without faults agree on the order of each key's records. */
  readonly isOrdered: boolean;
  /** The items of the other runs without faults, which show where the order varies. */
  readonly otherRuns: readonly (readonly Item[])[];
  /** The items that these cover are compared by their content, however it is divided among them. */
  readonly batchings: readonly Batching[];
}

/** Expects these items, and excuses nothing. */
export function exactly(topic: string, items: readonly Item[]): ExpectedOutput {
  return {
    topic,
    items,
    superseded: [],
    interim: [],
    ignored: [],
    masked: [],
    generatedIds: [],
    foreignKeys: [],
    constants: maskableIn(items),
    inputValues: new Set(),
    toleratedFlaws: [],
    dependent: [],
    isTable: false,
    isOrdered: true,
    otherRuns: [],
    batchings: [],
  };
}

export function ignoring(expected: ExpectedOutput, paths: readonly string[]): ExpectedOutput {
  if (paths.length === 0) {
    return expected;
  }
  const masked = expected.masked.filter((path) => !paths.includes(path));
  return { ...expected, masked, ignored: [...new Set([...expected.ignored, ...paths])] };
}

export function withGeneratedIds(expected: ExpectedOutput, paths: readonly string[]): ExpectedOutput {
  return { ...ignoring(expected, paths), generatedIds: [...expected.generatedIds, ...paths] };
}

export function mayHoldId(path: string, { foreignKeys }: ExpectedOutput): boolean {
  return isNamedAsId(path) || isPrimaryKey(path) || foreignKeys.includes(path);
}

export function maskableIn(items: readonly Item[]): Set<string> {
  const tokens = items.flatMap(fieldsOf).flatMap(([, json]) => tokensIn(json));
  return new Set(tokens.flatMap((token) => [token.text, ...prefixesOf(token)]));
}

/** The values of all fields, also as they would appear in a URL, and the tokens in them. */
export function valuesIn(items: readonly Item[]): Set<string> {
  const values = items.flatMap(fieldsOf).flatMap(([, json]) => (typeOf(json) === 'empty' ? [] : textOf(json)));
  const encoded = values.map((text) => encodeURIComponent(text.toWellFormed()));
  const tokens = values.flatMap(tokensIn).map(({ text }) => text);
  return new Set([...values, ...encoded, ...tokens]);
}

function isGenerated({ text }: Token, { constants, inputValues }: ExpectedOutput): boolean {
  // JavaScript prints a missing ID as `undefined`, which is long enough to pass for one.
  return !constants.has(text) && !inputValues.has(text) && !text.includes('undefined');
}

function mask(json: string, expected: ExpectedOutput): string {
  return replaceTokens(json, (token) => {
    if (!isGenerated(token, expected)) {
      return token.text;
    }
    const prefix = prefixesOf(token).findLast((each) => expected.constants.has(each)) ?? '';
    return `${prefix}*`;
  });
}

export function comparedFields(item: Item, expected: ExpectedOutput): Field[] {
  const { ignored, masked } = expected;
  const entries = ignored.filter((entry) => !masked.includes(entry));
  const omitted = ignoredPaths(item, entries);

  return fieldsOf(item).flatMap(([path, json]): Field[] => {
    if (!isWithin(path, omitted)) {
      return [[path, masked.includes(path) ? mask(json, expected) : json]];
    }
    if (path !== 'api.path') {
      return [];
    }
    // Ignoring the paths of two endpoints must not make their calls equal.
    const endpoint = entries.map(splitIgnore).find(({ output }) => output && isInOutput(item, output))?.output;
    return endpoint === undefined ? [] : [[path, JSON.stringify(endpoint)]];
  });
}

export interface IdField {
  readonly path: string;
  readonly value: string;
}

/** The IDs that `comparedFields` leaves out, except for those that the user ignores. */
export function generatedIdsOf(item: Item, expected: ExpectedOutput): IdField[] {
  const { ignored, masked, generatedIds } = expected;
  const entries = ignored.filter((entry) => !masked.includes(entry) && !generatedIds.includes(entry));
  const omitted = ignoredPaths(item, entries);
  const fields = fieldsOf(item).filter(([path, json]) => !isWithin(path, omitted) && typeOf(json) !== 'empty');

  return fields.flatMap(([path, json]) => {
    if (generatedIds.includes(path)) {
      return { path, value: textOf(json) };
    }
    const tokens = masked.includes(path) ? tokensIn(json) : [];
    const ids = tokens.filter((token) => token.kind !== 'timestamp' && isGenerated(token, expected));
    return ids.map(({ text }) => ({ path, value: text }));
  });
}

/** Returns a function whose result is equal for items that differ only in what is ignored. */
export const identifier = memoize((expected: ExpectedOutput): ((item: Item) => string) =>
  expected.ignored.length === 0 ? identityOf : memoize((item) => JSON.stringify(comparedFields(item, expected))),
);

const byIdentity = memoize((expected: ExpectedOutput) => Map.groupBy(expected.items, identifier(expected)));

/** The expected items that equal an item. Equal items get the same list, so work on it can be memoized. */
export function originalsOf(item: Item, expected: ExpectedOutput): readonly Item[] | undefined {
  return byIdentity(expected).get(identifier(expected)(item));
}

/**
 * Checks what must hold even for an ignored field: it is still there, it has the same type, and items with different
 * IDs have not come to share one. Returns the offending items, with descriptions such as `key (reused)`.
 */
export function flawsOf(expected: ExpectedOutput, actual: readonly Item[]): Map<Item, string[]> {
  if (expected.ignored.length === 0) {
    return new Map();
  }
  const fieldsIn = memoize((originals: readonly Item[]) => ignoredFieldsOf(originals, expected));
  const owners = new Map<string, ReadonlySet<string>>();

  const flawAt = ({ path, values, types }: IgnoredField, item: Item): string | undefined => {
    const json = valueAt(item, path);
    if (types.has('empty')) return undefined;
    if (!types.has(typeOf(json))) return `${path} (missing, or of another type)`;
    const isId = hasUuid(json) || (mayHoldId(path, expected) && !hasTimestamp(json));
    // The records of one batch may share a header such as a trace ID.
    if (!isId || isWithin(path, ['headers'])) return undefined;
    const owner = getOrInsert(owners, `${path} ${json}`, () => values);
    return owner.isDisjointFrom(values) ? path + REUSED : undefined;
  };
  const entries = actual.map((item) => {
    const originals = originalsOf(item, expected);
    const flaws = originals === undefined ? [] : fieldsIn(originals).flatMap((field) => flawAt(field, item) ?? []);
    return [item, flaws.filter((flaw) => !expected.toleratedFlaws.includes(flaw))] as const;
  });
  return new Map(entries.filter(([, flaws]) => flaws.length > 0));
}

/** An ignored field, with the values and types that it has in equal items of the reference. */
interface IgnoredField {
  readonly path: string;
  readonly values: ReadonlySet<string>;
  readonly types: ReadonlySet<string>;
}

function ignoredFieldsOf(originals: readonly Item[], expected: ExpectedOutput): IgnoredField[] {
  const ignored = ignoredPaths(originals[0]!, expected.ignored);
  const paths = new Set(originals.flatMap(fieldsOf).map(([path]) => path));
  return [...paths]
    .filter((path) => isWithin(path, ignored))
    .map((path) => {
      const values = originals.map((item) => valueAt(item, path));
      return { path, values: new Set(values), types: new Set(values.map(typeOf)) };
    });
}

export function valueAt(item: Item, path: string): string {
  return fieldsOf(item).find(([each]) => each === path)?.[1] ?? 'null';
}

/** The text of each field at a path that has a value. An array has several. */
export function valuesAt(fields: readonly Field[], path: string): string[] {
  return fields.filter(([each, json]) => each === path && typeOf(json) !== 'empty').map(([, json]) => textOf(json));
}

/** The value of a number, or the last one in a text such as INV-2027-0002. NaN if there is none. */
export function lastNumberIn(json: string): number {
  return Number(
    json
      .replaceAll('"', '')
      .match(/^-?[\d.]+$|\d+/g)
      ?.at(-1),
  );
}

/** Database clients print NULL as a word or as nothing. Binary data is a string, because it may happen to be UTF-8. */
function typeOf(json: string): 'empty' | 'string' | 'boolean' | 'number' {
  if (/^(null|\[]|{}|"(NULL|None)?")$/.test(json)) return 'empty';
  return /^["{]/.test(json) ? 'string' : /^[tf]/.test(json) ? 'boolean' : 'number';
}
