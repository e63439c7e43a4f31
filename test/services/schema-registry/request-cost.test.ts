/**
 * Tests that the work of one step is not the size of the request multiplied by the size of the registry.
 * compat-tests/load/hostile-input/registry.test.ts searches for new cases.
 */
import { expect, test, vi } from 'vitest';
import { runToEnd } from '../../../src/common/platform/workers/executor.ts';
import { Call } from '../../../src/services/http/schema-registry/call.ts';
import { sourceOf } from '../../../src/services/schema-registry/parser.ts';
import { permanentDeletion, sorted } from '../../../src/services/schema-registry/queries.ts';
import { SchemaRegistry, type SchemaRequest } from '../../../src/services/schema-registry/registry.ts';
import { contextRecord, schemaKey, subjectRecord } from '../../../src/services/schema-registry/store/records.ts';
import { RegistryState } from '../../../src/services/schema-registry/store/state.ts';

const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const callWith = (query: object) => new Call({ query } as never, {} as never, {} as never);

/** A registry whose time slices are always over. */
function setUp() {
  const state = new RegistryState();
  const slices = { isOver: true, pause: vi.fn(async () => {}), begin: (): unknown => slices, run: runToEnd };
  const run = async (_task: unknown, input: object) => ('kind' in input ? 'int' : { text: '"int"', identity: 'int' });
  const registry = new SchemaRegistry({} as never, { slices: () => slices } as never, { run } as never);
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

test('a page visits one item per step, and none after its end', () => {
  const show = vi.fn((at: number) => (at % 2 === 0 ? at : undefined));
  const page = callWith({ offset: '1', limit: '2' }).page(times(100, Number), show);
  expect(show).not.toHaveBeenCalled();
  expect([...page]).toEqual([undefined, undefined, 2, undefined, 4]);
});

test.each(['rev', 'confluent:version'])('metadata is not serialized for each version with its own %s', async (name) => {
  const { put, lookUp } = setUp();
  for (let version = 1; version <= 100; version++) {
    put('s', version, { metadata: { properties: { [name]: `${version}` } } });
  }
  const get = vi.fn(() => 'x');
  const properties = Object.defineProperty({}, 'wanted', { get, enumerable: true });
  await expect(lookUp({ metadata: { properties } })).rejects.toThrow('Schema not found');
  expect(get.mock.calls.length).toBeLessThan(20);
});

test('lists are built once per change', () => {
  const { state, put } = setUp();
  const lists = () => [state.subjects(), state.versions('s'), state.withId('.', 1), state.allContexts()];
  put('s', 3);
  put('s', 1);
  for (const [at, list] of lists().entries()) expect(lists()[at]).toBe(list);
  put('s', 2);
  put('a', 1);
  state.apply(contextRecord('.c'), 0);
  expect(lists().map(({ length }) => length)).toEqual([2, 3, 4, 2]);
  expect(state.versions('s').map(({ version }) => version)).toEqual([1, 2, 3]);
});

test('subjects are sorted one per step, and requests share the work', () => {
  const { state, put } = setUp();
  for (const subject of ['b', 'c', 'B', 'a']) put(subject, 1);
  const first = sorted(state.subjects());
  first.next();
  expect([...sorted(state.subjects())]).toHaveLength(3);
  expect([...first.next().value!]).toEqual(['B', 'a', 'b', 'c']);
});

test('a large deletion is applied in steps, and before the next record', () => {
  const { state, put } = setUp();
  for (let version = 1; version <= 2500; version++) put('s', version);
  state.apply(subjectRecord('DELETE_SUBJECT', 's', { version: 2500 }), 0);
  expect([state.isDeleting, state.versions('s').length]).toEqual([true, 1500]);
  put('s', 2500);
  expect([state.isDeleting, state.versions('s').length]).toEqual([false, 1]);
});

test('a permanent deletion that no batch could hold is refused before it is built', () => {
  const { state, put } = setUp();
  const subject = 'a'.repeat(15_000);
  for (let version = 1; version <= 300; version++) put(subject, version);
  expect(() => permanentDeletion(state, state.versions(subject))).toThrow(/delete fewer/);
});

test('a record with too many rules is skipped, but its ID stays reserved', () => {
  const { state, put } = setUp();
  const ruleSet = { domainRules: Array(10_000).fill(0) };
  put('s', 1, { id: 7, ruleSet });
  state.apply({ key: '{"keytype":"CONFIG"}', value: JSON.stringify({ defaultRuleSet: ruleSet }) }, 0);
  expect([state.subjects(), state.configs.size, state.highestIds.get('.')]).toEqual([[], 0, 7]);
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
