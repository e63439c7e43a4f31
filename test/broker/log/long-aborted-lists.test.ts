import { createRequire } from 'node:module';
import { expect, it } from 'vitest';
import { allBatches, records } from '../../../protocol/records/batch.ts';
import { listForHead } from '../../../src/broker/log/aborted-list.ts';
import type { FetchData } from '../../../src/broker/log/log.ts';
import { foundBatches } from '../../../src/broker/share/acquisition.ts';
import { abortedFilter } from '../../../src/client/messages.ts';
import { append, batch, marker, openLog, produced } from './fixture.ts';

const kafkajsFilter: <T>(input: { messages: T[]; abortedTransactions: unknown }) => T[] = createRequire(
  import.meta.url,
)('kafkajs/src/consumer/filterAbortedMessages.js');

/** Opens `count` transactions, and aborts them in reverse. Some producers then commit, and abort again. */
async function spannedLog(count: number, abortedValue = 'aborted') {
  const bench = await openLog({ segmentBytes: 8 * 1024 ** 2 });
  const open = bench.fs.open.bind(bench.fs);
  bench.fs.open = async (...file) => Object.assign(await open(...file), { isSendable: true });
  const sequences = new Array<number>(count).fill(0);
  const write = (id: number, value: string) =>
    append(bench.log, produced(id, sequences[id]!++, [value], { isTransactional: true }));
  for (let id = 0; id < count; id++) await write(id, abortedValue);
  await append(bench.log, batch(['kept']));
  for (let id = count - 1; id >= 0; id--) {
    if (id % 7 === 0) await write(id, 'aborted');
    await append(bench.log, marker('abort', id), 'coordinator');
    if (id % 5 !== 0) continue;
    for (const type of ['commit', 'abort', 'commit'] as const) {
      await write(id, type === 'commit' ? 'kept' : 'aborted');
      await append(bench.log, marker(type, id), 'coordinator');
    }
  }
  await bench.log.close();
  const log = await bench.reopen({ wasCleanlyClosed: true });
  log.updateHighWatermark(log.logEndOffset);
  const read = (from: number, maxBytes: number, mayStayInFile = false) =>
    log.read(from, { maxBytes, minOneMessage: maxBytes > 0, isolation: 'lastStable', mayStayInFile });
  return { read, log };
}

function expectOnlyCommitted(data: FetchData): void {
  const abortedTransactions = data.abortedTransactions!;
  const messages = data.records.flatMap(allBatches).map((view) => {
    const [record] = records(view);
    const batchContext = { producerId: view.producerId, inTransaction: view.isTransactional };
    return { view, offset: view.baseOffset, key: record!.key, value: String(record!.value), batchContext };
  });
  expect(messages).not.toEqual([]);
  const offsets = (found: { view: (typeof messages)[number]['view'] }[]) =>
    found.filter(({ view }) => !view.isControl).map(({ view }) => view.baseOffset);
  const committed = offsets(messages.filter(({ value }) => value === 'kept'));
  const isAborted = abortedFilter(abortedTransactions);
  expect(offsets(messages.filter(({ view }) => !isAborted(view)))).toEqual(committed);
  expect(offsets(foundBatches(data).filter(({ isDeliverable }) => isDeliverable))).toEqual(committed);
  expect(offsets(kafkajsFilter({ messages, abortedTransactions }))).toEqual(committed);
}

it('lists all of up to 500 aborted transactions, in the order of their markers', async () => {
  const { read } = await spannedLog(500);
  const { abortedTransactions } = await read(500, 1);
  expect(abortedTransactions!.map(({ producerId }) => producerId)).toEqual([...Array(500).keys()].reverse());
});

it('shortens a long list to the producers of the returned batches, including markers', async () => {
  const { read } = await spannedLog(1000);
  expect((await read(1000, 1)).abortedTransactions).toEqual([]);
  expect((await read(1000, 0)).abortedTransactions).toEqual([]);
  expect((await read(1001, 1)).abortedTransactions).toEqual([{ producerId: 999, firstOffset: 999 }]);
  for (let from = 600; from < 2000; from += 37) {
    for (const maxBytes of [1, 500, 5000]) {
      const data = await read(from, maxBytes);
      expect(data.abortedTransactions!.length).toBeLessThanOrEqual(data.records.flatMap(allBatches).length);
      expectOnlyCommitted(data);
    }
  }
});

it('reads records with a long list into memory', async () => {
  const { read } = await spannedLog(1000);
  await read(0, 1);
  const data = await read(500, 1024 ** 2, true);
  expect(data.sizeInBytes).toBeGreaterThan(128 * 1024);
  expect(data.region).toBeUndefined();
  expectOnlyCommitted(data);
});

it.each([true, false])('ends a read with a long list after 1 MiB (may stay in file: %s)', async (mayStayInFile) => {
  // The index takes more than one step to search.
  const { read, log } = await spannedLog(9000, 'aborted'.repeat(20));
  let batches = 0;
  for (let from = 0; from < log.logEndOffset;) {
    const data = await read(from, 50 * 1024 ** 2, mayStayInFile);
    expect(data.sizeInBytes).toBeLessThanOrEqual(1024 ** 2);
    expectOnlyCommitted(data);
    batches += data.records.flatMap(allBatches).length;
    from = data.nextOffset;
  }
  expect(batches).toBe(log.logEndOffset);
});

it('returns a first batch above 1 MiB with a long list', async () => {
  const { log } = await openLog({ segmentBytes: 8 * 1024 ** 2, maxMessageBytes: 4 * 1024 ** 2 });
  for (let id = 0; id < 501; id++) await append(log, produced(id, 0, ['aborted'], { isTransactional: true }));
  await append(log, produced(7, 1, ['aborted'.repeat(100_000)], { isTransactional: true }));
  for (let id = 0; id < 501; id++) await append(log, marker('abort', id), 'coordinator');
  log.updateHighWatermark(log.logEndOffset);
  const data = await log.read(501, { maxBytes: 2 * 1024 ** 2, minOneMessage: false, isolation: 'lastStable' });
  expect(data).toMatchObject({ nextOffset: 502, abortedTransactions: [{ producerId: 7, firstOffset: 7 }] });
});

it('shortens a long list again for the head of a read', async () => {
  const { read } = await spannedLog(1000);
  const { abortedTransactions } = await read(500, 1024 ** 2);
  for (const maxBytes of [0, 1, 5000, 60_000]) {
    const head = await read(500, maxBytes);
    expect(listForHead(abortedTransactions!, head)).toEqual(head.abortedTransactions);
  }
});

it('reads nothing for a full response', async () => {
  const { log } = await spannedLog(10);
  const data = log.readNow(0, { maxBytes: 0, minOneMessage: false, isolation: 'lastStable' });
  expect(data).toEqual({ records: [], sizeInBytes: 0, nextOffset: 0, abortedTransactions: [] });
});

it('stops a search when the client disconnects', async () => {
  const { log } = await spannedLog(1000);
  let steps = 0;
  const limits = { maxBytes: 1, minOneMessage: true, isolation: 'lastStable', isAbandoned: () => ++steps > 1 } as const;
  await expect(log.read(0, limits)).rejects.toMatchObject({ error: 'NETWORK_EXCEPTION' });
  expect(steps).toBe(2);
});
