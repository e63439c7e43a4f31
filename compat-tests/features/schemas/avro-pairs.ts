/** Pairs of Avro schemas: a random schema and a slightly mutated copy. */

/** Generates the type at a place in the schema. */
type Generator = (place: string, depth: number) => string | object;

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'];

/** @returns `[writer, reader]` pairs as JSON text, identical in every run */
export function avroPairs(count: number) {
  return Array.from({ length: count }, (_, index) => {
    const pair = [0, 1].map((side) => JSON.stringify(schemaOf(index + 1, side)));
    return index % 2 === 0 ? pair : pair.reverse();
  });
}

/**
 * Generates either the writer schema or the reader schema for a seed. The two schemas differ in about one of every
 * twelve random choices.
 */
function schemaOf(seed: number, side: number) {
  const hash = (text: string) =>
    [...text].reduce((sum, char) => Math.imul(sum ^ char.charCodeAt(0), 0x9e3779b1) >>> 3, seed);
  const choose = <T>(place: string, choices: T[]): T => {
    const isChanged = side === 1 && hash(`${place}?`) % 12 === 0;
    return choices[hash(`${place}${isChanged ? '!' : '.'}`) % choices.length]!;
  };
  const named = (place: string) => {
    const name = `T${place}`;
    return choose(`${place}name`, [
      { name },
      { name, doc: 'A "type"', custom: { b: 1, a: [true] } },
      { name, namespace: 'other' },
      { name: `shop.${name}` },
      { name: `${name}x`, aliases: [name] },
      { name: `${name}x`, aliases: [`shop.${name}`] },
      { name: `${name}y` },
    ]);
  };
  const record: Generator = (place, depth) => ({
    fields: ['a', 'b', 'c'].flatMap((name) => {
      const type = typeAt(place + name, depth + 1);
      const nullable = Array.isArray(type) || type === 'null' ? ['null', 'int'] : ['null', type];
      return choose<object>(`${place}${name}field`, [
        [],
        { name, type },
        { type, name, order: 'descending', note: 'custom' },
        { name, type: nullable, default: null, doc: 'Optional' },
        { name: `${name}2`, type, aliases: [name] },
        { name, type: 'long', default: 5 },
      ]);
    }),
    type: 'record',
    ...(depth === 0 ? { name: 'Root', namespace: 'shop' } : named(place)),
  });
  const kinds: Record<string, Generator> = {
    primitive: (place) => choose(`${place}primitive`, PRIMITIVES),
    number: (place) => ({ type: choose(`${place}number`, ['int', 'long', 'float', 'double']) }),
    time: (place) =>
      choose(`${place}time`, [
        { type: 'long', logicalType: 'timestamp-millis' },
        { logicalType: 'date', type: 'int' },
      ]),
    enum: (place) => ({
      type: 'enum',
      symbols: choose(`${place}symbols`, [['A'], ['A', 'B'], ['B', 'C', 'A']]),
      ...choose(`${place}default`, [{}, { default: 'A' }]),
      ...named(place),
    }),
    fixed: (place) => ({ size: choose(`${place}size`, [4, 8]), type: 'fixed', ...named(place) }),
    recursive: () => ['null', 'shop.Root'],
    array: (place, depth) => ({ type: 'array', items: typeAt(`${place}i`, depth + 1) }),
    map: (place, depth) => ({ type: 'map', values: typeAt(`${place}i`, depth + 1) }),
    union: (place, depth) =>
      [() => 'null', () => 'string', kinds.number!, kinds.enum!, record].flatMap((make, at) =>
        choose(`${place}has${at}`, [true, false]) ? [make(`${place}u${at}`, depth + 1)] : [],
      ),
    record,
  };
  const typeAt: Generator = (place, depth) =>
    choose(`${place}kind`, Object.values(kinds).slice(0, depth < 3 ? undefined : 6))(place, depth);
  return record('', 0);
}
