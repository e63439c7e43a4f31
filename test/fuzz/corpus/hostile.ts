/**
 * Inputs that are expensive to process even though they are small or valid: long values, repeated values, and values
 * that expand when processed. The `hostile-input` suite also uses them.
 */

/** V8 hashes strings longer than this by length alone, so such strings collide in a Map if their lengths are equal. */
export const MAX_HASHED_LENGTH = 16_383;
export const COLLIDING_LENGTH = 16_400;

/**
 * Returns a long name that is unique to `index`. These names differ only in their last characters, so comparing two of
 * them requires scanning both in full.
 */
export const longName = (index: number, length = COLLIDING_LENGTH): string => String(index).padStart(length, 'x');

const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));

export const PATTERNS: Readonly<Record<string, string>> = {
  'wide ranges': `(?i)[${'B-\u{1e942}'.repeat(1000)}]`,
  'quoted parenthesis': `(?:${'a'.repeat(1390)}\\Q(\\E){1000}`,
  backtracking: '(.*)*(.*)*(.*)*!',
};

/** Generators for differently shaped JSON documents, each about `bytes` bytes long. */
export const JSON_SHAPES = {
  'long keys': (bytes: number) => `{${times(Math.floor(bytes / (COLLIDING_LENGTH + 5)), (i) => `"${longName(i)}":1`)}}`,
  'many keys': (bytes: number) => `{${times(Math.floor(bytes / 10), (i) => `"k${i.toString(36)}":1`)}}`,
  'many objects': (bytes: number) => `[${'{},'.repeat(bytes / 3)}1]`,
  'white space': (bytes: number) => `[${'1 , '.repeat(bytes / 4)}1]`,
  'deep nesting': (bytes: number) => '['.repeat(bytes / 2) + ']'.repeat(bytes / 2),
};

export interface HostileSchema {
  readonly schemaType: string;
  readonly schema: string;
  /** A value that is expensive to validate or to encode with the schema. */
  readonly value: unknown;
  /** How many records with this value are sent in each request. Defaults to 1. */
  readonly records?: number;
}

const json = (schema: unknown, value: unknown = {}) => ({ schemaType: 'JSON', schema: JSON.stringify(schema), value });
const avro = (schema: unknown, value: unknown = {}) => ({ ...json(schema, value), schemaType: 'AVRO' });
const protobuf = (text: string) => ({ schemaType: 'PROTOBUF', schema: `syntax = "proto3"; ${text}`, value: {} });
const record = (name: string, fields: unknown[]) => ({ type: 'record', name, fields });

/**
 * Builds a schema in which each level contains the previous level twice, so the default value doubles in size with each
 * level.
 */
function doubling(level: number): unknown {
  if (level === 0) return record('R0', [{ name: 's', type: 'string', default: 'x'.repeat(100) }]);
  return record(`R${level}`, [
    { name: 'a', type: doubling(level - 1), default: {} },
    { name: 'b', type: `R${level - 1}`, default: {} },
  ]);
}

/**
 * The number of long names in a schema. It is chosen to keep each schema below 1 MB, the largest record that the
 * registry can store by default.
 */
const LONG_NAMES = 55;

export const SCHEMAS: Readonly<Record<string, () => HostileSchema>> = {
  'Avro with a long default': () =>
    avro(
      { type: 'array', items: record('R', [{ name: 's', type: 'string', default: 'x'.repeat(40_000) }]) },
      times(50_000, () => ({})),
    ),
  'Avro with a long default in many records': () => ({
    ...avro(record('R', [{ name: 's', type: 'string', default: 'x'.repeat(300_000) }])),
    records: 7000,
  }),
  'Avro with doubling defaults': () => avro(doubling(30)),
  'Avro with a recursive default': () => avro(record('R', [{ name: 'r', type: 'R', default: {} }])),
  'Avro with long names': () => avro({ type: 'enum', name: 'E', symbols: times(LONG_NAMES, longName) }, longName(0)),
  'Avro with many fields': () =>
    avro(
      record(
        'R',
        times(10_000, (i) => ({ name: `f${i}`, type: 'int', default: 0 })),
      ),
    ),
  'JSON Schema with wide ranges': () => json({ type: 'string', pattern: PATTERNS['wide ranges'] }, 'a'),
  'JSON Schema with backtracking': () => json({ type: 'string', pattern: PATTERNS.backtracking }, 'a'.repeat(100_000)),
  'JSON Schema with doubling references': () => {
    const level = (i: number) => ({ $ref: `#/definitions/${i}` });
    const definitions = { ...times(40, (i) => ({ allOf: [level(i + 1), level(i + 1)] })), 40: {} };
    return json({ definitions, ...level(0) });
  },
  'JSON Schema with long names': () => json({ required: times(LONG_NAMES, longName) }),
  'JSON Schema with unique items': () =>
    json(
      { uniqueItems: true },
      times(200, (i) => longName(i)),
    ),
  'Protobuf with deep nesting': () => protobuf('message M { '.repeat(5000) + '}'.repeat(5000)),
  'Protobuf with long names': () =>
    protobuf(`message M { ${times(LONG_NAMES, (i) => `int32 ${longName(i)} = ${i + 1};`).join(' ')} }`),
  'Protobuf with many fields': () => protobuf(`message M { ${times(10_000, (i) => `M f${i} = ${i + 1};`).join(' ')} }`),
};
