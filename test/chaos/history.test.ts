import { expect, test } from 'vitest';
import type { TracedRequest } from '../../protocol/samsa/diagnostics.ts';
import { Journal } from '../../src/chaos/journal.ts';
import { History } from '../../src/chaos/run/history.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { expecting, inTopic, record, verdict } from './items.ts';

type Event = Partial<TracedRequest> | string;

const at = (topic: string, offset: number, records = 0) => ({
  topics: [topic],
  partitions: [{ topic, partition: 0, offset, endOffset: offset + records, records, bytes: records, error: null }],
});
const fetch = (offset: number) => ({ api: 'Fetch', ...at('orders', offset, 1) });
const produce = (offset: number, topic = 'invoices') => ({ api: 'Produce', ...at(topic, offset, 1) });
const commit = (offset: number) => ({ api: 'OffsetCommit', groupId: 'billing', ...at('orders', offset) });
const transaction = (offset: number, transactionalId = 'a') => [
  { api: 'AddOffsetsToTxn', transactionalId },
  { ...commit(offset), api: 'TxnOffsetCommit', transactionalId },
  { api: 'EndTxn', transactionalId, committed: true },
];

/** A string is an action. Only `invoices` is an output. */
function historyOf(events: readonly Event[]): History {
  const clock = new SystemClock();
  const history = new History(['invoices'], new Journal(clock), clock);
  const defaults = {
    client: { connectionId: '1', clientId: 'billing', softwareName: 'unknown', softwareVersion: 'unknown' },
    topics: [],
    partitions: [],
    groupId: null,
    transactionalId: null,
    outcome: 'completed',
    error: null,
    request: null,
    timestampMs: 0,
  };
  for (const event of events) {
    if (typeof event === 'string') history.record({ text: event, isAction: true }, 'chaos');
    else history.add({ ...defaults, ...event } as TracedRequest);
  }
  return history;
}

test.each<[string, Event[]]>([
  ['an empty transaction', transaction(1)],
  ['an empty transaction of each of two producers', [...transaction(1), ...transaction(1, 'b')]],
  ['a transaction that writes to no output', [{ ...produce(0, 'metrics'), transactionalId: 'a' }, ...transaction(1)]],
  ['a commit of the same offset', [commit(1)]],
  ['a fetch of the same record', [fetch(0)]],
])('%s is not activity when it is repeated', (_, periodic) => {
  const work = [fetch(0), produce(0), ...transaction(1), ...periodic];
  const { activity, progress, steps } = historyOf(work);
  expect(historyOf([...work, ...periodic, ...periodic])).toMatchObject({ activity, progress, steps });
});

test.each<[string, Event[]]>([
  ['output', [produce(1), ...transaction(1)]],
  ['a new offset', transaction(2)],
])('the end of a transaction with %s is progress', (_, events) => {
  const all = [...transaction(1), ...transaction(1), ...events];
  expect(historyOf(all).progress).toBe(historyOf(all.slice(0, -1)).progress + 1);
});

const ORDERS = inTopic('orders', ...Array.from({ length: 20 }, (_, index) => record(`order-${index}`, 'tea')));
const INVOICES = inTopic('invoices', ...ORDERS);

test.each<[(offset: number) => Event[], string[]]>([
  [(offset) => [commit(offset)], ['OffsetCommit orders-0 at 11']],
  [transaction, ['TxnOffsetCommit orders-0 at 11', 'EndTxn commit']],
])('"What happened" has the fetch and commit of a lost record, and the end of the run (%#)', (commitAt, lines) => {
  const work = ORDERS.flatMap((_, offset) => [fetch(offset), ...commitAt(offset + 1)]);
  const { timeline } = historyOf(['input keeps arriving', ...work]);
  const items = [...ORDERS, ...INVOICES.toSpliced(10, 1)];
  const excerpt = verdict([expecting(INVOICES)], items, { timeline }).timeline;
  expect(excerpt.slice(4, -3)).toEqual(['…', 'Fetch orders-0 offset 10', ...lines, '…']);
  expect(excerpt.slice(-lines.length)).toEqual(lines.map((line) => line.replace('11', '20')));
});

test('the timeline has a fetch of the same record, which shows a retry', () => {
  expect(historyOf([fetch(0), fetch(0)]).timeline.map(({ text }) => text)).toEqual(
    Array(2).fill('Fetch orders-0 offset 0'),
  );
});

test('a very long timeline keeps its actions and its end', () => {
  const { timeline } = historyOf(['restart', ...Array.from({ length: 10_200 }, (_, offset) => commit(offset + 1))]);
  expect(timeline).toHaveLength(10_000);
  expect([timeline[0]?.text, timeline.at(-1)?.text]).toEqual(['restart', 'OffsetCommit orders-0 at 10200']);
});

test.each([
  ['confluent-kafka-python', transaction(1), 'broker-down', true],
  ['librdkafka', transaction(1), 'response-lost', true],
  ['librdkafka', transaction(1), 'call-failed', false],
  ['librdkafka', [commit(1)], 'broker-down', false],
  ['apache-kafka-java', transaction(1), 'broker-down', false],
] as const)(
  'only a stall that can be the hang of librdkafka names its remedy (%s, case %#)',
  (softwareName, requests, fault, isNamed) => {
    const client = { connectionId: '1', clientId: 'billing', softwareName, softwareVersion: '1' };
    const { traits } = historyOf(requests.map((each) => ({ ...each, client }) as Event));
    const invoices = inTopic('invoices', record('ada', 'tea'));
    const facts = { traits: new Set([...traits, fault]), stall: 'no progress' };
    const { likelyMistake } = verdict([expecting(invoices)], invoices, facts);
    expect(likelyMistake?.includes('metadata.recovery.strategy=none')).toBe(isNamed);
  },
);
