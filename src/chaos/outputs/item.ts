/** The one shape that all outputs share: a record of a topic, a row that `--state` printed, or a call to an API. */
import { isDeepStrictEqual } from 'node:util';
import type { Json } from '../../../protocol/json.ts';
import { memoize } from '../../common/collections/get-or-insert.ts';
import { orUndefined } from '../../common/platform/failure.ts';
import { abridged, count } from '../../common/text/wording.ts';
import { type RecordValues, type Row, splitDocument, splitLine } from './documents.ts';
import { isNamedAsId } from './generated.ts';

/**
 * Binary data is `{base64}`. The key of a row is the place of its table in a JSON document, if any. The key of a call is
 * its method and path.
 */
export interface Item {
  /** The topic name. Outputs that are not topics have a name in parentheses, such as `(state.orders)` or `(api)`. */
  readonly topic: string;
  readonly key: Json;
  readonly value: Json;
  readonly headers: Readonly<Record<string, Json>>;
  /** The position is never compared, because it may differ between correct runs. */
  readonly partition?: number;
  readonly offset?: number;
  /** The position of a row in its JSON list. */
  readonly index?: number;
  /** The number of the PUT or DELETE that it is a part of. The elements of one body share it. */
  readonly update?: number;
  /** The idempotency header of a call. It is never compared, because it may be random. */
  readonly idempotencyKey?: string;
  /** In the reference, the driven request that caused it. */
  readonly request?: number;
  /** In the reference, all requests that have updated it, if there are several, as for a running total. */
  readonly contributors?: readonly number[];
}

/** The items of each output. Those of one key are in the order in which they were written. */
export type Outputs = ReadonlyMap<string, readonly Item[]>;

/** A path as `--ignore` takes it, and the value there as JSON. The elements of an array share its path. */
export type Field = readonly [path: string, json: string];

/** Marks the string that stands in for a number which JavaScript would round. */
const LONG_NUMBER = '\uffff';

export function isRow({ topic }: Pick<Item, 'topic'>): boolean {
  return topic.startsWith('(state');
}

export function isCall({ topic }: Pick<Item, 'topic'>): boolean {
  return topic.startsWith('(api');
}

/** By RFC 9110, a PUT or DELETE replaces what is at its path, like a record in a compacted topic. */
export function isPutOrDelete(item: Item): boolean {
  return isCall(item) && /^(PUT|DELETE) /.test(String(item.key));
}

/** Whether the item is an update of a key or a path, so that its order matters. */
export function isKeyed(item: Item): boolean {
  return isRecord(item) ? Boolean(item.key) : isPutOrDelete(item);
}

export function isRecord({ topic }: Pick<Item, 'topic'>): boolean {
  return !topic.startsWith('(');
}

/** The name of an output, as the user writes it. */
export function nameOf(output: Pick<Item, 'topic'>): string {
  return isRecord(output) ? output.topic : output.topic.slice(1, -1);
}

/**
 * The rows in the output of `--state`: those of a JSON document, or else its lines.
 * @param records the records of the run, which tell the keys of a map from the names of tables and columns
 */
export function rowsOf(text: string, topic = '(state)', records: readonly Item[] = []): Item[] {
  const known = valuesIn(text.includes('{') ? records : []);
  const rowsIn = (line: string): Row[] => {
    const object = parse(line);
    if (object !== undefined) return splitLine(object, known);
    // The frame and footer of a table are not rows.
    return /^[-+\s]*$|^\(\d+ rows?\)/.test(line) ? [] : [{ path: [], content: line.trim() }];
  };

  const document = parse(text);
  const rows = document === undefined ? text.split('\n').flatMap(rowsIn) : splitDocument(document, known);
  return rows.map(({ path, content, index }) => ({
    topic,
    key: path.length === 0 ? null : path.join('.'),
    value: typeof content === 'string' ? content : stringify(content),
    headers: {},
    ...(index !== undefined && { index }),
  }));
}

/** The rows of each JSON list among the rows of a state. */
export function listsIn(rows: readonly Item[]): Item[][] {
  const lists: Item[][] = [];
  for (const row of rows) {
    if (row.index === 0) lists.push([]);
    if (row.index !== undefined) lists.at(-1)?.push(row);
  }
  return lists;
}

function valuesIn(records: readonly Item[]): RecordValues {
  const all = new Set<string>();
  const ids = new Set<string>();
  const topics = new Set<string>();
  for (const record of records) {
    topics.add(record.topic);
    for (const [path, json] of fieldsOf(record)) {
      const text = textOf(json);
      all.add(text);
      if (isNamedAsId(path)) ids.add(text);
    }
  }

  // A table is often named after a topic, and a dead letter often names the topic that it comes from.
  for (const topic of topics) all.delete(topic);
  return { all, ids };
}

/** Batch sizes differ between correct runs, so each element of a batch, or each line, counts as a call of its own. */
export function callsOf(topic: string, key: string, body: string): Item[] {
  const document = parse(body);
  const parts = document === undefined ? body.trim().split(/\r?\n/) : unbatch(document).map(stringify);
  return parts.map((value) => ({ topic, key, value, headers: {} }));
}

/** Splits an array, or an object around one list of objects. Each part keeps that envelope. */
function unbatch(document: object): unknown[] {
  if (Array.isArray(document)) return document;
  const [list, ...others] = Object.entries(document).filter(
    ([, each]) => Array.isArray(each) && typeof each[0] === 'object',
  );
  if (list === undefined || others.length > 0) return [document];
  const [name, elements] = list;
  return elements.map((element: unknown) => ({ ...document, [name]: [element] }));
}

/**
 * The fields of an item. Those of an object are sorted by name, and the elements of an array keep their order. JSON is
 * parsed wherever it occurs. The columns of a row count from 1.
 */
export const fieldsOf: (item: Item) => readonly Field[] = memoize(parseFields);

function parseFields(item: Item): Field[] {
  const fields: Field[] = [];
  const add = (path: string, given: unknown): void => {
    const value = parse(given) ?? given;
    const entries = typeof value === 'object' && value !== null && !('base64' in value) ? entriesOf(value) : [];
    if (entries.length === 0) fields.push([path, stringify(value)]);
    for (const [name, inner] of entries) add(Array.isArray(value) ? path : `${path}.${name}`, inner);
  };

  for (const [name, value] of entriesOf(item.headers)) add(`headers.${name}`, value);
  if (isRow(item)) {
    if (item.key !== null) add('key', item.key);
    add(nameOf(item), columnsOf(String(item.value)));
  } else if (isCall(item)) {
    add('api', { path: item.key, body: item.value });
  } else {
    for (const part of ['key', 'value'] as const) add(part, item[part]);
  }
  return fields;
}

function entriesOf(value: object): [string, unknown][] {
  const entries = Object.entries(value);
  return Array.isArray(value) ? entries : entries.sort(([a], [b]) => Number(a > b) - Number(a < b));
}

function columnsOf(line: string): object {
  const separator = ['\t', '|', ','].find((each) => line.includes(each)) ?? / +/;
  const row = parse(line) ?? line.split(separator).map((column) => column.trim());
  return Array.isArray(row) ? Object.fromEntries(row.map((column, index) => [index + 1, column])) : row;
}

/** Parses a JSON object or array. Use `stringify` to get its long numbers back unrounded. */
function parse(text: unknown): object | undefined {
  if (typeof text !== 'string' || !/^\s*[[{]/.test(text)) return undefined;
  const exact = (token: string): string =>
    token.length > 15 && !token.startsWith('"') ? `"${LONG_NUMBER}${token}"` : token;
  return orUndefined(() => JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, exact)));
}

function stringify(value: unknown): string {
  return JSON.stringify(value).replace(/"\uffff([\d.eE+-]+)"/g, '$1');
}

/** The value of a field without its quotes, so that a column compares equal to a JSON number. */
export function textOf(json: string): string {
  return json.startsWith('"') ? JSON.parse(json) : json;
}

/** Whether `path` is one of `parts`, or lies inside one. */
export function isWithin(path: string, parts: readonly string[]): boolean {
  return parts.some((part) => path.startsWith(part) && (path.length === part.length || path[part.length] === '.'));
}

export const identityOf = memoize((item: Item): string => JSON.stringify(fieldsOf(item)));

/** A PUT and a DELETE of one path have the same key. */
export function keyOf(item: Item): string {
  return isPutOrDelete(item) ? String(item.key).replace(/^\w+ /, '') : JSON.stringify(item.key);
}

/** For example `2 records and 1 row`. */
export function countItems(items: readonly Item[]): string {
  const counts = Object.entries({ record: isRecord, row: isRow, call: isCall }).map(
    ([noun, isOfKind]) => [noun, items.filter(isOfKind).length] as const,
  );
  return counts.flatMap(([noun, number]) => (number > 0 ? count(number, noun) : [])).join(' and ');
}

/** @param others the items that this one is contrasted with; its headers are shown if nothing else differs */
export function describeItem(item: Item, others: readonly Item[] = []): string {
  const { topic, key, value, headers, request } = item;
  const shown = (part: Json): string => {
    const text = typeof part === 'string' ? part : JSON.stringify(part);
    return abridged(text, 200);
  };
  const hasTwin = others.some((other) => isDeepStrictEqual([other.topic, other.key, other.value], [topic, key, value]));
  return [
    `${topic === '(state)' ? 'row' : nameOf(item)}: `,
    key === null ? '' : `${shown(key)} = `,
    shown(value),
    hasTwin ? ` with headers ${shown(headers)}` : '',
    request === undefined ? '' : ` (request ${request})`,
  ].join('');
}
