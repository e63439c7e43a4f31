import { randomUUID } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import type { ChaosFlags } from '../../src/chaos/options.ts';
import { compareContents } from '../../src/chaos/outputs/contents.ts';
import { exactly, valuesIn } from '../../src/chaos/outputs/expected.ts';
import { callsOf, type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { agreeAcrossBatches, withRebatchedRun } from '../../src/chaos/reference/batches.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import { call, expecting, inTopic, record, verdict } from './items.ts';

const ORDERS = [450, 1200, 799, 300].map((cents, index) => ({ id: `order-${index + 1}`, cents }));
const orders = inTopic('orders', ...ORDERS.map((order) => record('ada', order)));
const REBATCHED = { traits: new Set<Trait>(['rebatched']) };

/** The reference, after runs without faults that had other batches and wrote `others`. */
function learning(items: Item[], others: Item[][], input = orders, waveStarts = [0]) {
  const records = input.map(({ topic, partition = 0, value }) => {
    return { topic, partition, key: null, value, headers: {}, timestamp: undefined };
  });
  let reference = {
    outputs: [expecting(items, { inputValues: valuesIn(input) })],
    waves: waveStarts.map((start, index) => ({ records: records.slice(start, waveStarts[index + 1]), requests: [] })),
    traits: new Set<Trait>(),
  };
  for (const other of others) reference = withRebatchedRun(reference, new Map([[items[0]!.topic, other]]));
  return reference.outputs;
}

type Batch = typeof ORDERS;

/** `01 23` stands for two batches of two orders. */
const batchesOf = (text: string): Batch[] => text.split(' ').map((part) => [...part].map((index) => ORDERS[+index]!));
const idsOf = (batch: Batch): string[] => batch.map(({ id }) => id);
const inUploads = (value: object): Item[] => inTopic('uploads', record(null, value));

const UPLOADERS: Record<string, [output: string, write: (batch: Batch, number: number) => Item[]]> = {
  'a record with a list': ['uploads', (batch) => inUploads({ count: batch.length, orders: batch })],
  'a manifest': ['uploads', (batch) => inUploads({ first: batch[0]!.id, last: batch.at(-1)!.id, count: batch.length })],
  'a sum': ['uploads', (batch) => inUploads({ add: batch.reduce((sum, { cents }) => sum + cents, 0) })],
  'a row': ['state', (batch, number) => rowsOf(`file-${number}|${idsOf(batch)}`)],
  'a file of JSON lines': [
    'PUT /files/*',
    (batch, number) => callsOf('(api)', `PUT /files/${number}`, batch.map((each) => JSON.stringify(each)).join('\n')),
  ],
};

describe.each(Object.entries(UPLOADERS))('an application that writes %s per batch', (_, [output, write]) => {
  const writing = (batches: string): Item[] => batchesOf(batches).flatMap(write);
  const reference = learning(writing('01 2 3'), [writing('0123'), writing('0 1 2 3')]);
  const judged = (batches: string, flags: ChaosFlags) =>
    verdict(reference, [...orders, ...writing(batches)], {}, flags);
  const yes = { accept: [`batched in ${output}`], exactlyOnce: true };

  test('is asked, and passes with any batches after a yes', () => {
    expect(judged('0123', {}).question).toContain(`\naccept: [${yes.accept}]`);
    for (const batches of ['0123', '0 123', '012 3', '0 1 2 3']) {
      expect(judged(batches, yes).status).toBe('passed');
    }
  });

  test('fails after a no', () => {
    expect(judged('0123', { reject: [`changed in ${output}`] })).toMatchObject({
      status: 'failed',
      problem: 'changed',
    });
  });

  test('still fails if it loses or repeats a record', () => {
    expect(judged('0 23', yes)).toMatchObject({ status: 'failed', problem: 'lost' });
    expect(judged('01 123', yes).status).toBe('failed');
  });
});

test('a yes does not hide a changed value inside a batch', () => {
  const writing = (batches: string, failed?: string): Item[] =>
    batchesOf(batches).flatMap((batch) =>
      inUploads(batch.map(({ id }) => ({ id, status: id === failed ? 'cancelled' : 'paid' }))),
    );
  const reference = learning(writing('01 2 3'), [writing('0123')]);
  const result = verdict(reference, [...orders, ...writing('0 123', 'order-3')], {}, { accept: ['batched'] });
  expect(result.status).toBe('failed');
});

test.each([
  ['cents', 100, true],
  ['cents', 99, false],
  ['id', 99, true],
])('without a field that stays the same, a missing %s of %i from the input is a loss: %s', (name, value, isLoss) => {
  const kept = call('POST /files', { [name]: 500 });
  const dropped = call('POST /files', { [name]: value });
  const expected = { ...exactly('(api)', [kept, dropped]), inputValues: new Set(['500', String(value)]) };
  const batching = { output: 'POST /files', contents: [], totals: [], envelope: [], toleratedFlaws: [] };
  expect(compareContents(expected.items, [kept], batching, expected).missing).toEqual(isLoss ? [dropped] : []);
});

test('a yes does not hide a file that is overwritten, and covers no other endpoint', () => {
  const uploading = (batches: string, names: string): Item[] =>
    batchesOf(batches).map((batch, update) => ({
      ...call(`PUT /files/${names[update]}`, { ids: idsOf(batch) }),
      update,
    }));
  const charges = ORDERS.map((order) => call('POST /charges', order));
  const reference = learning([...uploading('01 2 3', '023'), ...charges], [[...uploading('0123', '0'), ...charges]]);
  const statusOf = (items: Item[]) =>
    verdict(reference, [...orders, ...items], {}, { accept: ['batched'], strict: true }).status;

  expect(statusOf([...uploading('01 012 3', '003'), ...charges])).toBe('passed');
  expect(statusOf([...uploading('01 2 3', '003'), ...charges])).toBe('failed');
  expect(statusOf([...uploading('0123', '0'), ...charges.slice(1)])).toBe('failed');
});

const linesOf = (name: string | number, lines: object[]): Item[] =>
  callsOf('(api)', `PUT /files/${name}`, lines.map((each) => JSON.stringify(each)).join('\n'));

test.each([
  ['the input has two partitions', orders.map((each, index) => ({ ...each, partition: index % 2 })), () => ({})],
  ['a field is always 0', orders, () => ({ discount: 0 })],
  ['only one line has a field', orders, (id: string) => (id === 'order-4' ? { coupon: 'tea' } : {})],
])('a yes does not hide a line that a batch drops, if %s', (_, input, extraOf) => {
  const writing = (batches: string): Item[] =>
    batchesOf(batches).flatMap((batch, number) =>
      linesOf(
        number,
        batch.map((order) => ({ ...order, ...extraOf(order.id) })),
      ),
    );
  const reference = learning(writing('01 2 3'), [writing('123')], input, [0, 2, 3]);
  const result = verdict(reference, [...input, ...writing('123')], REBATCHED, { accept: ['batched'] });
  expect(result).toMatchObject({ status: 'failed', problem: 'lost' });
});

test.each<[string, (batch: Batch) => Item[]]>([
  ['a checkpoint', (batch) => inUploads({ last: batch.at(-1)!.id })],
  ['a range', (batch) => inUploads({ first: batch[0]!.id, last: batch.at(-1)!.id })],
  ['a file with a random name', (batch) => linesOf(randomUUID(), batch)],
])('an application that writes %s per batch is asked, and passes after a yes', (_, write) => {
  const writing = (batches: string): Item[] => batchesOf(batches).flatMap(write);
  const backlog = writing('0123');
  const reference = learning(writing('01 2 3'), [writing('01 2 3'), backlog], orders, [0, 2, 3]);
  const judged = (flags: ChaosFlags) => verdict(reference, [...orders, ...backlog], REBATCHED, flags);

  expect(judged({})).toMatchObject({ status: 'undecided', question: expect.stringContaining('accept: [batched in') });
  expect(judged({ accept: ['batched'] }).status).toBe('passed');
  expect(judged({ reject: ['changed'] }).status).toBe('failed');
});

describe('a run whose only fault is its batches', () => {
  const judged = (expected: Item[], written: Item[], input = orders, flags = {}) =>
    verdict(learning(expected, [written], input), [...input, ...written], REBATCHED, flags);
  const LOST = { status: 'failed', problem: 'lost', likelyMistake: expect.stringContaining('share a batch') };
  const updates = inTopic('orders', record('ada', 'created'), record('ada', 'shipped'));

  test('fails if a row is missing, or has an earlier value', () => {
    expect(judged(rowsOf('1|7\n2|8'), rowsOf('1|7'))).toMatchObject(LOST);
    expect(judged(rowsOf('ada|shipped'), rowsOf('ada|created'), updates)).toMatchObject(LOST);
  });

  test('fails if a batch lacks a record, even after a yes', () => {
    const writing = (batches: string) => batchesOf(batches).flatMap((batch) => inUploads({ ids: idsOf(batch) }));
    expect(judged(writing('01 2 3'), writing('012'), orders, { accept: ['batched'] })).toMatchObject(LOST);
  });

  test('is a question if it has an extra row, or if another partition has won', () => {
    const merged = updates.map((each, partition) => ({ ...each, partition }));
    expect(judged(rowsOf('1|7'), rowsOf('1|7\n2|8')).status).toBe('undecided');
    expect(judged(rowsOf('ada|shipped'), rowsOf('ada|created'), merged).status).toBe('undecided');
  });

  test('is a question if a call that follows each batch is made less often', () => {
    const refresh = call('POST /refresh');
    expect(judged([refresh, { ...refresh }], [refresh]).status).toBe('undecided');
  });

  test('fails if it runs a DELETE after a later PUT', () => {
    const calls = [call('DELETE /customers/ada'), call('PUT /customers/ada', { name: 'Ada' })];
    expect(judged(calls, calls.toReversed())).toMatchObject({ ...LOST, problem: 'stale' });
  });

  test('fails for that order even if a run without faults has had it with the same batches', () => {
    const calls = [call('DELETE /customers/ada'), call('PUT /customers/ada', { name: 'Ada' })];
    const expected = expecting(calls);
    const confirmed = agreeAcrossBatches(expected, calls.toReversed(), { waves: [], traits: new Set() });
    expect(verdict([confirmed], [...orders, ...calls.toReversed()], REBATCHED)).toMatchObject({ problem: 'stale' });
  });
});
