/** Tests that the work of one step is not the size of the request multiplied by the size of the registry. */
import { expect, test, vi } from 'vitest';
import { Call } from '../../../src/services/http/schema-registry/call.ts';
import { sourceOf } from '../../../src/services/schema-registry/parser.ts';
import { SchemaRegistry, type SchemaRequest } from '../../../src/services/schema-registry/registry.ts';
import { contextRecord, schemaKey } from '../../../src/services/schema-registry/store/records.ts';
import { RegistryState } from '../../../src/services/schema-registry/store/state.ts';

const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const callWith = (query: object) => new Call({ query } as never, {} as never, {} as never);

/** A registry whose time slices are always over. */
function setUp() {
  const state = new RegistryState();
  const slices = { isOver: true, pause: vi.fn(async () => {}), begin: (): unknown => slices };
  const run = async (_task: unknown, input: object) => ('kind' in input ? 'int' : { text: '"int"', identity: 'int' });
  const registry = new SchemaRegistry('_schemas', { slices: () => slices } as never, { run } as never);
  const put = (subject: string, version: number, more = {}) =>
    state.apply(
      { key: schemaKey({ subject, version }), value: JSON.stringify({ id: 1, schema: '"int"', ...more }) },
      0,
    );
  const request = { subject: 's', owner: '', schemaType: 'AVRO', schema: '"int"', force: false, normalize: false };
  const lookUp = (more: Partial<SchemaRequest>) =>
    registry.lookUp(state, { ...request, references: [], ...more }, false);
  return { state, put, lookUp, pause: slices.pause };
}

test.each([
  [1, 16_400, /reference name/],
  [200, 15_000, /too long/],
])('%i stored reference names of %i characters are refused', (count, length, message) => {
  const { state, put } = setUp();
  put('leaf', 1);
  put('s', 1, { references: times(count, (at) => ({ name: `${at}`.padStart(length), subject: 'leaf', version: 1 })) });
  expect(() => sourceOf(state, state.version('s', 1)!)).toThrow(message);
});

test('a flag reads only the first value of a repeated parameter', () => {
  const get = vi.fn();
  expect(callWith({ deleted: Object.defineProperty(['TRUE', ''], 1, { get }) }).flag('deleted')).toBe(true);
  expect(get).not.toHaveBeenCalled();
});

test('a list parameter has at most 100 values', () => {
  expect(callWith({ key: times(100, String) }).queries('key')).toHaveLength(100);
  expect(() => callWith({ key: times(101, String) }).queries('key')).toThrow(/at most 100/);
});

test.each(['rev', 'confluent:version'])('metadata is not serialized for each version with its own %s', async (name) => {
  const { put, lookUp } = setUp();
  for (let version = 1; version <= 100; version++)
    put('s', version, { metadata: { properties: { [name]: `${version}` } } });
  const get = vi.fn(() => 'x');
  const properties = Object.defineProperty({}, 'wanted', { get, enumerable: true });
  await expect(lookUp({ metadata: { properties } })).rejects.toThrow('Schema not found');
  expect(get.mock.calls.length).toBeLessThan(20);
});

test('the latest version of a subject is found once for all references', async () => {
  const { state, put, lookUp } = setUp();
  put('leaf', 7);
  put('s', 1, { references: times(100, (at) => ({ name: `n${at}`, subject: 'leaf', version: 7 })) });
  const versions = vi.spyOn(state, 'versions');
  const found = await lookUp({ references: times(100, (at) => ({ name: `n${at}`, subject: 'leaf', version: -1 })) });
  expect(found.subject).toBe('s');
  expect(versions.mock.calls.filter(([subject]) => subject === 'leaf')).toHaveLength(1);
});

test('a lookup pauses between contexts in which it fails', async () => {
  const { state, put, lookUp, pause } = setUp();
  for (let at = 0; at < 10; at++) {
    state.apply(contextRecord(`.c${at}`), 0);
    put(`:.c${at}:s`, 1);
  }
  await expect(lookUp({ references: [{ name: 'n', subject: 'missing', version: 1 }] })).rejects.toThrow('not found');
  expect(pause).toHaveBeenCalledTimes(10);
});

test('a request without metadata matches a version whose metadata has only its number', async () => {
  const { put, lookUp } = setUp();
  put('s', 1, { metadata: { properties: { 'confluent:version': '1' } } });
  put('s', 2, { metadata: { properties: { other: 'x' } } });
  expect((await lookUp({})).version).toBe(1);
});
