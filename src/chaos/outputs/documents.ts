/** Splits a JSON document that `--state` printed into rows. Each value keeps the keys that lead to it. */

/** What the records of the run contain. It tells the keys of a map from the names of tables and columns. */
export interface RecordValues {
  readonly all: ReadonlySet<string>;
  /** The record keys, and the values of fields such as `orderId`. */
  readonly ids: ReadonlySet<string>;
}

export interface Row {
  /** The names that lead to the table or map that has the row. */
  readonly path: readonly string[];
  readonly content: unknown;
  /** Its position, if it is an element of a list. */
  readonly index?: number;
}

type Entry = [name: string, value: unknown];

export function splitDocument(document: object, known: RecordValues): Row[] {
  if (hasList(document)) return splitTables(document, [], known);
  return entriesOf(document, [], known) ?? [{ path: [], content: document }];
}

/** One of several lines is a row, unless it only wraps other objects or lists. */
export function splitLine(line: object, known: RecordValues): Row[] {
  return Object.values(line).every(isNested) ? splitDocument(line, known) : [{ path: [], content: line }];
}

/** The elements of a list that may be a table are rows. Any other list stays in one row, where all of its order counts. */
function splitTables(value: object, path: readonly string[], known: RecordValues): Row[] {
  if (Array.isArray(value)) return value.map((content, index) => ({ path, content, index }));

  const entries = Object.entries(value);
  if (entries.some((entry) => identifiesObject(entry, known))) return [{ path, content: value }];

  const rows: Row[][] = [];
  const fields: Entry[] = [];
  for (const [name, inner] of entries) {
    if (hasList(inner) && !isName(name, known)) {
      rows.push([{ path, content: { id: name, value: inner } }]);
    } else if (hasList(inner) && (!Array.isArray(inner) || isTable(inner, known))) {
      rows.push(splitTables(inner, [...path, name], known));
    } else {
      fields.push([name, inner]);
    }
  }
  if (fields.length > 0) rows.push([{ path, content: Object.fromEntries(fields) }]);
  return rows.flat();
}

/** A list of other plain values may be a history, such as the statuses of an order. */
function isTable(list: readonly unknown[], { ids }: RecordValues): boolean {
  // One ID is enough, because the record of another may be missing. A single number could match by coincidence.
  const hasId = list.some((element) => typeof element === 'string' && ids.has(element));
  return hasId || list.every((element) => isNested(element) || ids.has(String(element)));
}

/** Only a string is looked up, because a count can equal a numeric ID by coincidence. */
function identifiesObject([name, value]: Entry, { ids }: RecordValues): boolean {
  return (name === 'id' && !isNested(value)) || (typeof value === 'string' && ids.has(value));
}

/**
 * Turns a map such as `{"ada": 450}` into rows such as `{"id": "ada", "value": 450}`. Also accepts an object that holds
 * only maps. Returns undefined for anything else.
 */
function entriesOf(map: unknown, path: readonly string[], known: RecordValues): Row[] | undefined {
  if (!isNested(map)) return undefined;
  const entries = Object.entries(map);
  if (entries.some(([name]) => occursInRecords(name, known))) {
    const column = path.findLast((name) => name !== 'id') ?? 'value';
    // A field next to the entries, such as lastRunMs, keeps its name, so that `ignore` can select it alone.
    return entries.map(([name, value]) => ({
      path,
      content: isName(name, known) ? { [name]: value } : { id: name, [column]: value },
    }));
  }
  const inner = entries.map(([name, value]) => entriesOf(value, [...path, name], known));
  return inner.every((rows) => rows !== undefined) ? inner.flat() : undefined;
}

/** Whether a key is the name of a table or a field, rather than data. */
function isName(key: string, known: RecordValues): boolean {
  return /^[a-z_-]+$/i.test(key) && !occursInRecords(key, known);
}

/** A key may have several parts, as in user:ada:total. */
function occursInRecords(key: string, { all }: RecordValues): boolean {
  return [key, ...key.split(':')].some((part) => all.has(part));
}

function hasList(value: unknown): value is object {
  return Array.isArray(value) || (isNested(value) && Object.values(value).some(hasList));
}

function isNested(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
