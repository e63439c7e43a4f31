import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import { expecting, inTopic, record, verdict } from './items.ts';

const UNRELATED_TOPICS = ['audit', 'app-logs', 'payment-deadlines', 'parking-tickets', 'deadly-sins', 'dlt-trades'];

/** A service that writes one record or row per order, next to other topics and rows. */
const services = fc
  .record({
    names: fc.uniqueArray(fc.stringMatching(/^[a-z]{4,8}$/), { minLength: 2, maxLength: 6 }),
    field: fc.constantFrom('id', 'customerId', 'order_id', 'amount'),
    step: fc.integer({ min: 1, max: 2 }),
    kind: fc.constantFrom('topic', 'table', 'rows'),
    sides: fc.uniqueArray(
      fc.record({ topic: fc.constantFrom(...UNRELATED_TOPICS), role: fc.constantFrom('compared', 'ignored', 'new') }),
      { selector: ({ topic }) => topic },
    ),
    traits: fc.subarray<Trait>(['bad-record', 'two-instances', 'dependency-down', 'write-refused']),
  })
  .map(({ names, field, step, kind, sides, traits }) => {
    const itemOf = (key: string, value: object): Item =>
      kind === 'rows' ? rowsOf(JSON.stringify(value))[0]! : { ...record(key, value), topic: 'invoices' };
    const invoiceOf = (name: string, number: unknown) => itemOf(name, { invoice: name, [field]: number });
    const orders = inTopic('orders', ...names.map((name) => record(name, { item: name })));
    const invoices = names.map((name, index) => invoiceOf(name, 1 + index * step));
    const copiesIn = (topic: string) => inTopic(topic, ...orders.map(({ value }) => record(null, { order: value })));
    const reference = [
      expecting(invoices, { isTable: kind === 'table' }),
      ...sides.filter(({ role }) => role === 'compared').map(({ topic }) => expecting(copiesIn(topic))),
    ];
    const baseline = new Map(sides.filter(({ role }) => role !== 'new').map(({ topic }) => [topic, copiesIn(topic)]));
    const others = [...orders, ...sides.flatMap(({ topic }) => copiesIn(topic))];
    const statusOf = (written: Item[]) =>
      verdict(reference, [...others, ...written], { baseline, traits: new Set(traits) }).status;
    return { names, orders, invoices, itemOf, invoiceOf, statusOf };
  });

const NOT_A_PASS = /failed|undecided/;
const RUNS = { numRuns: 500 };

test('removing a required output never passes, whatever else is written', async () => {
  const additions = fc.subarray(['failure event', 'duplicates', 'other invoice', 'other dead letters'] as const);
  await fc.assert(
    fc.property(services, fc.nat(), additions, ({ names, orders, invoices, itemOf, invoiceOf, statusOf }, n, added) => {
      const index = n % names.length;
      const rest = invoices.toSpliced(index, 1);
      const extras = {
        'failure event': [itemOf(names[index]!, { status: 'rejected' })],
        duplicates: rest,
        'other invoice': [invoiceOf('x', 99)],
        'other dead letters': inTopic('orders.dlq', ...orders.toSpliced(index, 1)),
      };
      expect(statusOf([...rest, ...added.flatMap((name) => extras[name])])).toMatch(NOT_A_PASS);
    }),
    RUNS,
  );
});

test('changing a required output never passes', async () => {
  const values = fc.oneof(fc.constantFrom(null, undefined, ''), fc.integer({ min: 0, max: 12 }));
  await fc.assert(
    fc.property(services, fc.nat(), values, ({ names, invoices, invoiceOf, statusOf }, n, value) => {
      const index = n % names.length;
      const changed = invoiceOf(names[index]!, value);
      fc.pre(changed.value !== invoices[index]!.value);
      expect(statusOf(invoices.with(index, changed))).toMatch(NOT_A_PASS);
    }),
    RUNS,
  );
});

test('redelivery alone never fails', async () => {
  await fc.assert(
    fc.property(services, fc.nat(6), fc.nat(6), ({ invoices, statusOf }, committed, uncommitted) => {
      expect(statusOf([...invoices.slice(0, committed + uncommitted), ...invoices.slice(committed)])).toMatch(
        /passed|warning/,
      );
    }),
    RUNS,
  );
});

test('redelivered updates of a compacted topic never fail', async () => {
  const updates = fc.array(fc.tuple(fc.constantFrom('a', 'b'), fc.constantFrom('on', 'off', 'idle')), { minLength: 1 });
  await fc.assert(
    fc.property(updates, fc.nat(9), fc.nat(9), (pairs, committed, uncommitted) => {
      const items = pairs.map(([key, value]) => record(key, value));
      const written = [...items.slice(0, committed + uncommitted), ...items.slice(committed)];
      expect(verdict([expecting(items, { isTable: true })], written).status).toBe('passed');
    }),
    RUNS,
  );
});
