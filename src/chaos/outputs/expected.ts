/** What a run must write to one output, and which differences from that are excused. */
import { getOrInsert, groupBy } from '../../common/collections/get-or-insert.ts';
import { type Field, fieldsOf, type Item, isWithin } from './item.ts';

const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?<![\da-f])[\da-f]{32}(?![\da-f])/gi;
/** An ISO 8601 date or time, or the time since the epoch in any unit from seconds to nanoseconds. */
const TIMESTAMP =
  /(?:\d{4}-\d\d-\d\d[T ])?\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?|\d{4}-\d\d-\d\d|(?<![\d.])1\d{9}(?:\d{3}){0,3}(?:\.\d+)?(?!\d)/g;
/**
 * Matches the fields that may hold an ID: the key, a row's first column, and names such as `orderId` or
 * `invoice_number`.
 */
export const ID_PATH = /^key$|^state(\.\w+)?\.1$|[._-](id|no|number)$|(I[dD]|No|Number)$/;

export interface Expected {
  readonly topic: string;
  readonly items: readonly Item[];
  /** Earlier versions of the items, which later input has overwritten. */
  readonly superseded: readonly Item[];
  /** The `--ignore` flags, and the fields that differ between runs without faults. */
  readonly ignored: readonly string[];
  /** The ignored fields that differ only in UUIDs and timestamps. The rest of their text is compared. */
  readonly masked: readonly string[];
  /** The UUIDs and timestamps that all runs without faults share. They come from the input, and are never masked. */
  readonly constants: ReadonlySet<string>;
  /** The results of `flawsOf` that also occur without faults. */
  readonly toleratedFlaws: readonly string[];
  /** The fields that depend on earlier requests, such as a balance. They are ignored only after a failed request. */
  readonly dependent: readonly string[];
  /** A topic of updates, where correct runs may differ in everything but the last record of each key. */
  readonly isTable: boolean;
  /** Whether the runs without faults agree on the order of each key's records. */
  readonly isOrdered: boolean;
}

/** Expects these items, and excuses nothing. */
export function exactly(topic: string, items: readonly Item[]): Expected {
  const excuses = { ignored: [], masked: [], constants: maskableIn(items), toleratedFlaws: [], dependent: [] };
  return { topic, items, superseded: [], ...excuses, isTable: false, isOrdered: true };
}

export function ignoring(expected: Expected, paths: readonly string[]): Expected {
  const masked = expected.masked.filter((path) => !paths.includes(path));
  return { ...expected, masked, ignored: [...new Set([...expected.ignored, ...paths])] };
}

export function maskableIn(items: readonly Item[]): Set<string> {
  const text = items.flatMap(fieldsOf).join('\n');
  return new Set([UUID, TIMESTAMP].flatMap((pattern) => text.match(pattern) ?? []));
}

export function comparedFields(item: Item, { ignored, masked, constants }: Expected): Field[] {
  const mask = (token: string): string => (constants.has(token) ? token : '*');
  return fieldsOf(item).flatMap(([path, json]): Field[] => {
    if (masked.includes(path)) return [[path, json.replace(UUID, mask).replace(TIMESTAMP, mask)]];
    return isWithin(path, ignored) ? [] : [[path, json]];
  });
}

/** Returns a function whose result is equal for items that differ only in what is ignored. */
export function identifier(expected: Expected): (item: Item) => string {
  return (item) => JSON.stringify(comparedFields(item, expected));
}

/**
 * Checks what must hold even for an ignored field: it is still there, it has the same type, and items with different
 * IDs have not come to share one. Returns the offending items, with descriptions such as `key (reused)`.
 */
export function flawsOf(expected: Expected, actual: readonly Item[]): Map<Item, string[]> {
  const identify = identifier(expected);
  const byIdentity = groupBy(expected.items, identify);
  const owners = new Map<string, string[]>();
  const flawAt = (path: string, item: Item, originals: readonly Item[]): string | undefined => {
    const [json, wanted] = [valueAt(item, path), originals.map((each) => valueAt(each, path))];
    const types = wanted.map(typeOf);
    if (types.includes('empty')) return undefined;
    if (!types.includes(typeOf(json))) return `${path} (missing, or of another type)`;
    const isId = json.match(UUID) !== null || (ID_PATH.test(path) && json.match(TIMESTAMP) === null);
    // The records of one batch may share a header such as a trace ID.
    if (!isId || isWithin(path, ['headers'])) return undefined;
    const owner = getOrInsert(owners, `${path} ${json}`, () => wanted);
    return owner.some((id) => wanted.includes(id)) ? undefined : `${path} (reused)`;
  };
  const entries = actual.map((item) => {
    const originals = byIdentity.get(identify(item)) ?? [];
    const paths = new Set(originals.flatMap(fieldsOf).map(([path]) => path));
    const flaws = [...paths].flatMap(
      (path) => (isWithin(path, expected.ignored) && flawAt(path, item, originals)) || [],
    );
    return [item, flaws.filter((flaw) => !expected.toleratedFlaws.includes(flaw))] as const;
  });
  return new Map(entries.filter(([, flaws]) => flaws.length > 0));
}

export function valueAt(item: Item, path: string): string {
  return fieldsOf(item).find(([each]) => each === path)?.[1] ?? 'null';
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
