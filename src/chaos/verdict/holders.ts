/** Finds the items that contain a record's whole value, unchanged or in an envelope, as a dead letter does. */
import { memoize } from '../../common/collections/get-or-insert.ts';
import { InvertedIndex } from '../outputs/inverted-index.ts';
import { type Field, fieldsOf, type Item, isWithin, keyOf } from '../outputs/item.ts';
import { ignoredPaths } from '../outputs/scope.ts';

/** The forms in which an item can hold a record. Each lists the ends of paths, and their values. */
type Content = readonly (readonly Field[])[];

const indexOf = memoize((items: readonly Item[]) => new InvertedIndex(items, valuesOf));

/** @param siblings if one of them has the same value under another key, a holder must have the key too */
export function contentOf(record: Item, siblings: readonly Item[], ignoreEntries: readonly string[]): Content {
  const { value } = record;
  const ignored = ignoredPaths(record, ignoreEntries);
  const fieldsIn = (part: string): Field[] =>
    fieldsOf(record)
      .filter(([path]) => isWithin(path, [part]) && !isWithin(path, ignored))
      .map(([path, json]) => [path.slice(part.length), json]);
  const valueFields = fieldsIn('value');
  const base64 = typeof value === 'string' ? Buffer.from(value).toString('base64') : Object(value).base64;
  const forms: Content = [valueFields, [['', `"${base64}"`]]];

  const isTwin = (other: Item): boolean =>
    other !== record && hasFields(other, valueFields) && keyOf(other) !== keyOf(record);
  if (!candidatesFor(valueFields, siblings).some(isTwin)) {
    return forms;
  }
  const keyFields = fieldsIn('key');
  return keyFields.length === 0 ? [] : forms.map((form) => [...form, ...keyFields]);
}

export function holdersOf(content: Content, items: readonly Item[]): Item[] {
  return content.flatMap((form) => candidatesFor(form, items).filter((item) => hasFields(item, form)));
}

/** Returns the items that hold none of the contents. */
export function withoutHolders(contents: readonly Content[], items: readonly Item[]): Item[] {
  const forms = contents.flat().filter((form) => candidatesFor(form, items).length > 0);
  const holders = new Set(
    holdersOf(
      distinct(forms, (form) => JSON.stringify(form)),
      items,
    ),
  );
  return items.filter((item) => !holders.has(item));
}

/** Keeps one record for each key and value, because equal records have the same holders. */
export function withDistinctContent(records: readonly Item[]): Item[] {
  return distinct(records, ({ key, value }) => JSON.stringify([key, value]));
}

function distinct<T>(all: readonly T[], identify: (each: T) => string): T[] {
  return Array.from(Map.groupBy(all, identify).values(), ([first]) => first!);
}

/** The items that have the rarest of the wanted values. */
function candidatesFor(wanted: readonly Field[], items: readonly Item[]): readonly Item[] {
  if (wanted.length === 0 || items.length === 0) {
    return [];
  }
  const index = indexOf(items);
  return wanted.map(([, json]) => index.with(json)).reduce((a, b) => (b.length < a.length ? b : a));
}

function hasFields(item: Item, wanted: readonly Field[]): boolean {
  const fields = fieldsOf(item);
  return wanted.every(([end, value]) => fields.some(([path, json]) => json === value && path.endsWith(end)));
}

function valuesOf(item: Item): string[] {
  return fieldsOf(item).map(([, json]) => json);
}
