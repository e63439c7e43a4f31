/** Extreme contents for the schema registry, and extreme requests to it. */
import { times } from './row.ts';

/** A record of `_schemas`. */
type Entry = [key: object, value: object | null];
/** Returns the i-th group of records. */
export type Shape = (i: number) => Entry[];
export type Request = [method: string, path: string, body?: object | undefined];

export interface Route {
  readonly method: string;
  readonly url: string;
}

const guid = '00000000-0000-0000-0000-000000000000';
const shuffled = (i: number) => (i * 7919) % 1_000_003;
const long = (text: string | number, length: number) => `${text}`.padStart(length, 'a');
const properties = (length: number, more?: object) => ({
  properties: { ...Object.fromEntries(times(length, (i) => [`k${i}`, ''])), ...more },
});
const rules = (length: number) => ({ domainRules: times(length, (i) => ({ name: `r${i}`, type: 't' })) });
const references = (length: number, make?: (i: number) => object) =>
  times(length, (i) => ({ name: `n${i}`, subject: 'leaf', version: 1, ...make?.(i) }));
const record = (keytype: string, subject: string, value: object): Entry => [{ keytype, subject }, value];
export const schema = (subject: string, version: number, more?: object): Entry => [
  { keytype: 'SCHEMA', subject, version },
  { id: 1, guid, schema: '"int"', ...more },
];
const context = (name: string): Entry => [{ keytype: 'CONTEXT', context: name }, {}];

/** Where the i-th schema goes. Requests name the subject `s`, the ID 1 and the context `.c`. */
const places: Record<string, (i: number, more: object) => Entry[]> = {
  subjects: (i, more) => [schema(`s${shuffled(i)}`, 1, more)],
  versions: (i, more) => [schema('s', shuffled(i) + 2, more)],
  contexts: (i, more) => [context(`.c${shuffled(i)}`), schema(`:.c${shuffled(i)}:s`, 1, more)],
  'long subjects': (i, more) => [schema(long(shuffled(i), 15_000), 1, more)],
};
/** What it holds. Sizes alternate between just below a limit and as much as a record can have. */
const contents: Record<string, (i: number) => object> = {
  'one ID': () => ({}),
  'own IDs': (i) => ({ id: i + 2, guid: undefined, schema: '"long"' }),
  deleted: (i) => ({ deleted: true, metadata: properties(20, { i }) }),
  metadata: (i) => ({ metadata: properties(i % 8 ? 9900 : 45_000, { 'confluent:version': i }) }),
  rules: (i) => ({ ruleSet: { domainRules: Array(i % 8 ? 9900 : 99_000).fill(0) } }),
  references: () => ({ references: references(1000, () => ({ subject: ':.:leaf' })) }),
  text: (i) => ({ schema: `"int"${' '.repeat(3_000_000 + i)}` }),
};
const defaults = (name: string, size: number) => ({
  [`${name}Metadata`]: properties(size),
  [`${name}RuleSet`]: rules(size / 3),
});
export const shapes: Record<string, Shape> = {
  ...Object.fromEntries(
    Object.entries(places).flatMap(([where, place]) =>
      Object.entries(contents).map(([what, content]) => [`${where} with ${what}`, (i: number) => place(i, content(i))]),
    ),
  ),
  'deep references': (i) => [
    schema('s', i + 2, {
      id: (i % 500) + 1,
      references: references(1, () => ({ name: `n${i}`, subject: 's', version: i + 1 })),
    }),
  ],
  'long reference names': (i) => [
    schema('s', i + 2, {
      id: i + 2,
      references: references(100, (at) =>
        at < 99 ? { name: long(i * 100 + at, 16_400) } : { name: `next${i}`, subject: 's', version: i + 3 },
      ),
    }),
  ],
  aliases: (i) => [record('CONFIG', `a${shuffled(i)}`, { alias: 's' })],
  'alias chains': (i) => [record('CONFIG', i ? `a${i}` : 's', { alias: `a${i + 1}` })],
  'long aliases': (i) => [record('CONFIG', `a${i}`, { alias: long(i, 16_400) })],
  'long alias names': (i) => [record('CONFIG', long(shuffled(i), 15_000), { alias: 's' })],
  'long contexts': (i) => [context(`.${long(shuffled(i), 15_000)}`)],
  defaults: (i) => [record('CONFIG', ['', 's', `a${i}`][Math.min(i, 2)]!, defaults(i ? 'default' : 'override', 4800))],
  'large defaults': (i) => [
    record('CONFIG', ['', 's', `a${i}`][Math.min(i, 2)]!, defaults(i ? 'default' : 'override', 18_000)),
  ],
  'reserved fields': (i) => [
    record('CONFIG', 's', { validateFields: true, compatibilityGroup: long('', 100_000) }),
    schema('s', i + 2, { metadata: properties(0, { 'confluent:reserved': 'a,'.repeat(1_900_000) }) }),
  ],
  modes: (i) => [record('MODE', `m${i}`, { mode: 'READWRITE' })],
  'highest IDs': (i) => [
    [{ keytype: 'NOOP' }, { highestIds: Object.fromEntries(times(10_000, (at) => [`.c${i}-${at}`, 1])) }],
  ],
  spellings: (i) => [[{ keytype: 'SCHEMA', subject: 's', version: 1, i }, schema('s', 1)[1]]],
  tombstones: (i) => [schema('s', i + 2), [schema('s', (i >> 1) + 2)[0], null]],
  'bulk deletions': (i) => [
    schema('s', i + 2),
    ...(i % 40_000 === 39_999 ? [record('DELETE_SUBJECT', 's', { version: i }), record('CLEAR_SUBJECT', '', {})] : []),
  ],
};

/** The values of path parameters. A route with another parameter fails the run. */
const params: Record<string, string[]> = {
  subject: ['s'],
  version: ['latest', '1'],
  id: ['1'],
  guid: [guid],
  context: ['.c'],
};
/** Each query parameter that a GET route is seen to read is sent with each of these values. */
const queryValues = (name: string) => [
  'true',
  'resolved',
  `:.:${long('', 15_000)}`,
  `z${`&${name}`.repeat(15_000 / (name.length + 1))}`,
];
const bodies: Record<string, object[]> = {
  POST: [
    { schema: '"int"' },
    { schema: '"int"', metadata: properties(9000) },
    { schema: '"int"', ruleSet: rules(1600) },
    { schema: '"int"', ruleSet: rules(30_000) },
    {
      schema: '"int"',
      references: references(1000, (i) => ({ name: long(i, 400), subject: i ? 's' : 'none', version: -1 })),
    },
    { schema: '', metadata: properties(1) },
  ],
  PUT: [{ mode: 'IMPORT' }, defaults('default', 3000)],
};

/** Reads come first and deletions last, so that each request finds a full registry. */
export function* requestsTo(routes: Route[], readNames: Set<string>): Generator<Request> {
  const marks = times(5000, (i) => (i % 2 ? [0, 0, 0, i >> 8, (i >> 1) & 255, 2] : [1, ...Array(16).fill(0), 2]));
  yield [
    'POST',
    '/produce',
    { topic: 't', records: marks.map((mark) => ({ value: { base64: Buffer.from(mark).toString('base64') } })) },
  ];
  yield ['GET', '/consume?topic=t&decode=true&max=1000'];
  for (const valueSchema of [{ id: 1 }, { subject: 's' }]) {
    yield ['POST', '/produce', { topic: 't', valueSchema, records: times(5000, () => ({ value: { json: 1 } })) }];
  }
  const variants: Record<string, string[]> = {
    GET: ['', 'deleted=true&aliases=true'],
    POST: ['normalize=true&deleted=true'],
    PUT: ['', 'force=true'],
    DELETE: ['recursive=true', 'permanent=true'],
  };
  const rank = ({ method, url }: Route) => Object.keys(variants).indexOf(method) * 1000 - url.length;
  for (const { method, url } of routes.sort((a, b) => rank(a) - rank(b))) {
    let paths = [url];
    for (const [param, name = ''] of url.matchAll(/:(\w+)/g)) {
      paths = paths.flatMap((path) => params[name]!.map((value) => path.replace(param, value)));
    }
    for (const path of paths) {
      readNames.clear();
      for (const query of variants[method]!) {
        for (const body of bodies[method] ?? [undefined]) yield [method, `${path}?${query}`, body];
      }
      // The offset makes a list visit everything without the cost of sending it.
      for (const name of method === 'GET' && path === paths[0] ? readNames : []) {
        for (const value of queryValues(name)) yield [method, `${path}?${name}=${value}&offset=1000000`];
      }
      if (method !== 'PUT') continue;
      yield ['POST', '/subjects/s/versions', { schema: '"int"', id: 1, guid, version: 2 ** 30 }];
      yield [method, path, { mode: 'READWRITE' }];
    }
  }
}
