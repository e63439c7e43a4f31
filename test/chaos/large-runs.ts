/** Runs with a large input, in the shapes that can make judging quadratic. The benchmark uses them too. */
import type { ExpectedOutput } from '../../src/chaos/outputs/expected.ts';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import type { Evidence } from '../../src/chaos/verdict/evidence.ts';
import { call, expecting, inTopic, record } from './items.ts';

interface LargeRun {
  readonly reference: ExpectedOutput[];
  readonly items: Item[];
  readonly facts?: Partial<Evidence>;
  readonly status: string;
}

const times = <T>(count: number, create: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => create(index));
const firstHalf = (items: Item[]): Item[] => items.slice(0, items.length / 2);
const secondHalf = (items: Item[]): Item[] => items.slice(items.length / 2);
const topic = (name: string, count: number, create: (index: number) => Item): Item[] =>
  times(count, (offset) => ({ ...create(offset), topic: name, partition: 0, offset }));
const rows = (count: number, line: (index: number) => string): Item[] => rowsOf(times(count, line).join('\n'));
const having = (...traits: Trait[]) => ({ traits: new Set(traits) });

const order = (index: number) => record(`order-${index}`, { id: `order-${index}`, cents: 500, status: 'created' });
const orders = (count: number) => topic('orders', count, order);
const invoices = (count: number) =>
  topic('invoices', count, (index) => record(`order-${index}`, { orderId: `order-${index}`, status: 'billed' }));

/** Half of the rows are missing. */
function withLetters(count: number, status: string, letters: (missing: Item[]) => Item[]): LargeRun {
  const all = () => rows(count, (index) => `order-${index}|500`);
  const dead = inTopic('orders.dlq', ...letters(secondHalf(orders(count))));
  return { reference: [expecting(all())], items: [...orders(count), ...firstHalf(all()), ...dead], status };
}

export const LARGE_RUNS: Record<string, (count: number) => LargeRun> = {
  'nothing missing': (count) => ({
    reference: [expecting(invoices(count))],
    items: [...orders(count), ...invoices(count)],
    status: 'passed',
  }),
  'half missing, no dead letters': (count) => withLetters(count, 'failed', () => []),
  'half missing, some dead-lettered': (count) =>
    withLetters(count, 'failed', (missing) => missing.slice(0, count / 20)),
  'half missing, all dead-lettered': (count) => withLetters(count, 'passed', (missing) => missing),
  'dead letters with only an ID': (count) =>
    withLetters(count, 'undecided', (missing) => missing.map(({ key }) => record(null, { orderId: key }))),
  'dead letters with only an offset': (count) =>
    withLetters(count, 'undecided', (missing) => missing.map(({ offset }) => record(null, { offset }))),
  'equal inputs, half dead-lettered': (count) => {
    const ticks = (name: string) => topic(name, count, () => record(null, { event: 'tick' }));
    const items = [...ticks('orders'), ...firstHalf(ticks('ticks')), ...firstHalf(ticks('orders.dlq'))];
    return { reference: [expecting(ticks('ticks'))], items, status: 'passed' };
  },
  'outputs unlike their inputs': (count) => {
    const hashes = () => rows(count, (index) => `h${index}x`);
    const items = [...orders(count), ...firstHalf(hashes()), ...topic('orders.dlq', count / 4, order)];
    return { reference: [expecting(hashes())], items, status: 'failed' };
  },
  'every row changed': (count) => ({
    reference: [expecting(rows(count, (index) => `order-${index}|500`))],
    items: [...orders(count), ...rows(count, (index) => `order-${index}|1000`)],
    status: 'failed',
  }),
  'running totals shifted': (count) => {
    const totals = (shift: number) =>
      topic('totals', count, (index) => record(`c${index % 5}`, { sum: 2 * index + shift }));
    const items = [...orders(count), ...totals(1)];
    return { reference: [expecting(totals(0))], items, facts: having('bad-record'), status: 'undecided' };
  },
  'every key reordered': (count) => {
    const updates = () => topic('updates', count, (index) => record(`k${index >> 1}`, { id: `order-${index}` }));
    return { reference: [expecting(updates())], items: [...orders(count), ...updates().reverse()], status: 'warning' };
  },
  'every history reordered': (count) => {
    const events = topic('orders', count, (index) => record(`k${index >> 1}`, { event: `e${index}` }));
    const history = times(count, (index) => ({ event: `e${index}` }));
    const items = [...events, ...rowsOf(JSON.stringify(history.toReversed()))];
    return { reference: [expecting(rowsOf(JSON.stringify(history)))], items, status: 'failed' };
  },
  'every ignored value out of range': (count) => {
    const reference = [
      expecting(
        rows(count, (index) => `hold|${index}`),
        { ignored: ['state.2 = 0..1000000'] },
      ),
    ];
    return { reference, items: [...orders(count), ...rows(count, () => 'hold|-1')], status: 'undecided' };
  },
  'half of the PUTs skipped': (count) => {
    const puts = () => times(count, (index) => call(`PUT /orders/${index % (count / 2)}`, { version: index }));
    return { reference: [expecting(puts())], items: [...orders(count), ...secondHalf(puts())], status: 'undecided' };
  },
  'generated IDs, all duplicated': (count) => {
    const events = (run: number) =>
      topic('events', count, (index) => record(null, { id: run * count + index, jobId: run }));
    const ids = ['value.id', 'value.jobId'];
    const reference = [expecting(events(1), { ignored: ids, generatedIds: ids })];
    return { reference, items: [...orders(count), ...events(2), ...events(3)], status: 'passed' };
  },
};
