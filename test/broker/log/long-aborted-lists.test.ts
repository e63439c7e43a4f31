import { createRequire } from 'node:module';
import { expect, it } from 'vitest';
import { allBatches, records } from '../../../protocol/records/batch.ts';
import type { FetchData } from '../../../src/broker/log/log.ts';
import { foundBatches } from '../../../src/broker/share/acquisition.ts';
import { abortedFilter } from '../../../src/client/messages.ts';
import { append, batch, marker, openLog, produced } from './fixture.ts';

const kafkajsFilter: <T>(input: { messages: T[]; abortedTransactions: unknown }) => T[] = createRequire(
  import.meta.url,
)('kafkajs/src/consumer/filterAbortedMessages.js');

/** Opens `count` transactions, and aborts them in reverse. Some producers then commit, and abort again. */
async function spannedLog(count: number) {
  const bench = await openLog({ segmentBytes: 4 * 1024 ** 2 });
  const open = bench.fs.open.bind(bench.fs);
  bench.fs.open = async (...file) => Object.assign(await open(...file), { isSendable: true });
  const sequences = new Array<number>(count).fill(0);
  const write = (id: number, value: string) =>
    append(bench.log, produced(id, sequences[id]!++, [value], { isTransactional: true }));
  for (let id = 0; id < count; id++) await write(id, 'aborted');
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
  return { read };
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
  expect(offsets(foundBatches(data, () => {}).filter(({ isDeliverable }) => isDeliverable))).toEqual(committed);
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
