import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { valuesIn } from '../../src/chaos/outputs/expected.ts';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { outputNameOf } from '../../src/chaos/outputs/output-name.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import { call, expecting, inTopic, record, verdict } from './items.ts';
import { called, commit, fetch, history } from './timelines.ts';

const IDS = ['order-1', 'order-2', 'order-3'];
const orders = inTopic('orders', ...IDS.map((id) => record(null, { id, cents: 450 })));
const charges = IDS.map((id) => call('POST /charges', { id, cents: 450 }));
const invoices = inTopic('invoices', ...IDS.map((id) => record(id, { orderId: id, status: 'paid' })));
const having = (...traits: Trait[]) => ({ traits: new Set(traits) });
const lastLine = (text: string | null) => text?.split('\n').at(-1);

test('accepting a repeated token request does not accept a double charge', () => {
  const token = call('POST /oauth2/token?scope=all');
  const reference = [expecting([token, ...charges])];
  const restarted = [token, token, ...charges];
  const flags = { exactlyOnce: true, accept: ['repeated in POST /oauth2/token'] };

  expect(lastLine(verdict(reference, restarted).advice)).toBe(`accept: [${flags.accept}]`);
  expect(verdict(reference, restarted, having('duplicate-input'), flags).status).toBe('passed');
  expect(verdict(reference, [...restarted, charges[0]!], {}, flags)).toMatchObject({
    status: 'failed',
    summary: '1 call repeated, 1 call repeated (accepted)',
    duplicates: [charges[0]],
  });
});

test('no line accepts a token request and a charge together', () => {
  const calls = [call('POST /token'), charges[0]!];
  const { advice } = verdict([expecting(calls)], [...calls, ...calls]);
  expect(advice).not.toContain('accept: [');
  expect(advice!.split('\n').slice(-2)).toEqual(['repeated in POST /token', 'repeated in POST /charges']);
});

test('with exactly-once, the advice on a duplicated event does not accept a double charge', () => {
  const reference = [expecting(invoices), expecting(charges)];
  const items = [invoices[0]!, ...invoices, ...charges];
  const { advice, likelyMistake } = verdict(reference, items, {}, { exactlyOnce: true });
  expect(lastLine(advice)).toBe('accept: [duplicated in invoices]');
  expect(likelyMistake).not.toContain('--exactly-once');

  const flags = { exactlyOnce: true, accept: ['duplicated in invoices'] };
  expect(verdict(reference, items, {}, flags).status).toBe('passed');
  expect(verdict(reference, [...items, charges[0]!], {}, flags).status).toBe('failed');
});

test('a printed line keeps the entries that the option already has', () => {
  const { advice } = verdict([expecting(charges)], [...charges, charges[0]!], {}, { accept: ['acks-1'] });
  expect(lastLine(advice)).toBe('accept: [acks-1, repeated in POST /charges]');
  expect(advice).toContain('Replace the line');
});

test('accepting a lost record or call is never advised', () => {
  expect(verdict([expecting(charges)], []).advice).toBeNull();
  expect(verdict([expecting(invoices), expecting(charges)], []).advice).toBeNull();
});

test.each([
  [['/v1/customers/ada/search', '/v1/customers/bob/search', '/v2/customers/bob/search'], '/v1/customers/*/search'],
  [['/orders/17/capture', '/orders/18/capture', '/orders/17/cancel'], '/orders/*/capture'],
  [['/token', '/charges'], '/token'],
  [['/refund'], '/refund'],
])('the first of the paths %j is named %s', (paths, name) => {
  const calls = paths.map((path) => call(`POST ${path}`));
  const inputValues = valuesIn([record('ada', 'refund'), record('bob', 'refund')]);
  expect(outputNameOf(calls[0]!, [expecting(calls, { inputValues })])).toBe(`POST ${name}`);
});

test('accepting an extra event does not accept one that replaces the expected event', () => {
  const retrying = inTopic('invoices', record('order-1', { orderId: 'order-1', status: 'retrying' }));
  const judged = (items: Item[], accept: string[] = []) =>
    verdict([expecting(invoices)], [...retrying, ...items], having('call-failed'), { accept });

  expect(lastLine(judged(invoices).question)).toBe('accept: [unexpected in invoices]');
  expect(judged(invoices, ['unexpected in invoices']).status).toBe('passed');
  expect(judged(invoices.slice(1), ['unexpected in invoices']).status).toBe('failed');
});

test('accepting the output for a bad record does not accept a stall', () => {
  const items = [...charges, call('POST /alerts')];
  const flags = { accept: ['bad-record in POST /alerts'] };
  expect(verdict([expecting(charges)], items, having('bad-record'), flags).status).toBe('passed');
  expect(verdict([expecting(charges)], items, { ...having('bad-record'), stall: 'crashed' }, flags).status).toBe(
    'warning',
  );
});

test.each([
  ['state.failed', rowsOf(`7|${orders[0]!.value}|timeout`, '(state.failed)')[0]!],
  ['POST /failed', call('POST /failed', { order: orders[0]!.value })],
])('%s can hold dead letters, which excuse only their own input', (name, letter) => {
  const judged = (lost: number, deadLetterOutputs: string[] = []) =>
    verdict([expecting(charges)], [...orders, letter, ...charges.slice(lost)], { deadLetterOutputs });

  expect(lastLine(judged(1).question)).toBe(`dead-letters: [${name}]`);
  expect(judged(1, [name]).status).toBe('passed');
  expect(judged(2, [name]).status).toBe('failed');
});

describe('a dead letter without the whole input', () => {
  const accept = ['unmatched-letter in orders.dlq'];
  const judged = (lost: number, letters: object[], flags = { accept }) => {
    const dead = inTopic('orders.dlq', ...letters.map((letter) => record(null, letter)));
    const items = [...orders, ...dead, ...charges.slice(lost), ...invoices.slice(lost)];
    return verdict([expecting(charges), expecting(invoices)], items, {}, flags);
  };

  test('needs one answer for all outputs and faults', () => {
    expect(lastLine(judged(1, [{ orderId: 'order-1' }], { accept: [] }).question)).toBe(`accept: [${accept}]`);
  });

  test.each([
    [1, [{ orderId: 'order-1' }], 'passed'],
    [2, [{ orderIds: ['order-1', 'order-2'] }], 'passed'],
    [2, [{ offset: 0 }, { offset: 1 }], 'passed'],
    [1, [], 'failed'],
    [1, [{ orderId: 'order-2' }], 'failed'],
    [2, [{ orderId: 'order-1' }, { orderId: 'order-1' }], 'failed'],
    [2, [{ offset: 0 }], 'failed'],
  ])('with that answer, a run that misses %i orders and has the letters %j has %s', (lost, letters, status) => {
    expect(judged(lost, letters).status).toBe(status);
  });
});

test('a binary dead letter is matched by the strings in it', () => {
  const encoded = IDS.map((id) => ({ ...record('ada', ''), value: { base64: btoa(`\n\x07${id}\x15\xc1`) } }));
  const statusWith = (letter: Item) =>
    verdict([expecting(invoices)], [...inTopic('orders', ...encoded), ...inTopic('dlq', letter), ...invoices.slice(1)])
      .status;
  expect(encoded.map(statusWith)).toEqual(['passed', 'failed', 'failed']);
});

describe('a dead letter', () => {
  const letter = inTopic('orders.dlq', orders[0]!);
  const release = call('POST /releases', { id: 'order-1', cents: 450 });
  const cancelled = inTopic('invoices', record('order-1', { orderId: 'order-1', status: 'cancelled' }));
  const failedCharge = history(fetch(0, 2), called('HTTP 500', charges[0]!), commit(3));

  test.each([[[]], [['POST /releases']]])('does not excuse a different output, with dead-letters: %j', (declared) => {
    const items = [...orders, release, ...charges.slice(1), ...cancelled, ...invoices.slice(1)];
    const facts = { ...failedCharge, deadLetterOutputs: declared };
    expect(verdict([expecting(charges), expecting(invoices)], items, facts)).toMatchObject({
      status: 'failed',
      summary: '1 record changed in value.status',
      likelyMistake: expect.stringContaining('taken for a final answer'),
    });
  });

  test('does not excuse an extra output', () => {
    const { question } = verdict(
      [expecting(charges)],
      [...orders, ...letter, call('POST /refunds'), ...charges.slice(1)],
    );
    expect(lastLine(question)).toBe('accept: [unexpected in POST /refunds]');
  });

  test('excuses a row that lacks its update, but not a row with another value', () => {
    const updates = inTopic('orders', record('ada', 'created'), record('ada', 'shipped'));
    const leaving = (state: string) =>
      verdict([expecting(rowsOf('ada|shipped'))], [...updates, ...inTopic('dlq', updates[1]!), ...rowsOf(state)])
        .status;
    expect([leaving('ada|created'), leaving('ada|void')]).toEqual(['passed', 'failed']);
  });
});

describe('the line for no', () => {
  const extra = call('POST /alerts');
  const puts = ['paid', 'shipped'].map((status) => call('PUT /status', { status }));
  const retries = inTopic('retries', orders[0]!);
  const list = (...words: string[]) => rowsOf(JSON.stringify(words.map((word) => ({ word }))));

  test.each<[string, Item[][], Item[], object, string]>([
    ['a possible dead letter', [charges], [...inTopic('failed', orders[0]!), ...charges.slice(1)], {}, 'lost'],
    ['an unmatched letter', [charges], [...inTopic('dlq', record(null, 'oops')), ...charges.slice(1)], {}, 'lost'],
    ['a skipped update', [puts], puts.slice(1), {}, 'lost'],
    ['unseen input', [charges], charges.slice(1), { mayStillSend: true }, 'lost'],
    ['a retry topic', [charges, retries], charges, { readTopics: new Set(['orders', 'retries']) }, 'lost'],
    ['output after an error', [charges], [...charges, extra], having('call-failed'), 'unexpected'],
    ['a shifted total', [rowsOf('seen|2')], rowsOf('seen|3'), having('bad-record'), 'changed'],
    ['an overwritten row', [rowsOf('ada|paid')], rowsOf('ada|void'), having('two-instances'), 'changed'],
    ['the order of a list', [list('x', 'y')], list('y', 'x'), {}, 'stale'],
  ])('turns the question about %s into a failure that shows the difference', (_, outputs, written, facts, problem) => {
    const reference = outputs.map((items) => expecting(items, { interim: rowsOf('ada|void') }));
    const judged = (flags = {}) =>
      verdict(reference, [...orders, ...written], { ...facts, timeline: [fetch(0, 2)] }, flags);
    const { status, question, timeline } = judged();
    expect([status, timeline]).toEqual(['undecided', ['Fetch']]);

    const result = judged(parse(/^reject: .*/m.exec(question!)![0]));
    expect(result).toMatchObject({ status: 'failed', problem, question: null, timeline: ['Fetch'] });
    expect([...result.missing, ...result.unexpected, ...result.reorderings]).not.toEqual([]);
  });

  test('leaves another question about that output to its yes', () => {
    const items = [...orders, ...inTopic('dlq', record(null, 'oops')), ...charges.slice(1)];
    const flags = { reject: ['lost in POST /charges'], accept: ['unmatched-letter in dlq'] };
    expect(verdict([expecting(charges)], items, {}, flags).status).toBe('passed');
  });
});
