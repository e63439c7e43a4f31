/** Matches items against the output that an `accept`, `ignore` or `dead-letters` entry names (ADR 0141). */
import { splitIgnore } from '../options.ts';
import { type Item, isCall, nameOf } from './item.ts';

/** @param output a topic, a table such as `state.orders`, or a method and a path in which `*` is any one segment */
export function isInOutput(item: Item, output: string): boolean {
  if (!isCall(item)) {
    return nameOf(item) === output;
  }
  const wanted = output.split('/');
  const found = segmentsOf(item);
  return wanted.length === found.length && wanted.every((segment, index) => [found[index], '*'].includes(segment));
}

/** Splits the method and path of a call at each slash, and drops the query string. */
export function segmentsOf({ key }: Pick<Item, 'key'>): string[] {
  return String(key).replace(/\?.*/, '').split('/');
}

/** The paths of those `ignore` entries that apply to an item. */
export function ignoredPaths(item: Item, entries: readonly string[]): string[] {
  return entries
    .map(splitIgnore)
    .filter(({ output }) => output === undefined || isInOutput(item, output))
    .map(({ subject }) => subject);
}
