/** The list of aborted transactions must make every reader drop the same records. kafkajs is the strictest one. */
import { createRequire } from 'node:module';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { allBatches, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { FetchData, Log } from '../../../src/broker/log/log.ts';
import { foundBatches } from '../../../src/broker/share/acquisition.ts';
import { abortedFilter } from '../../../src/client/messages.ts';
import { compact } from './compaction/fixture.ts';
import { append, batch, marker, NOW, openLog, produced } from './fixture.ts';

const require = createRequire(import.meta.url);
const Decoder = require('kafkajs/src/protocol/decoder.js');
const decodeMessages = require('kafkajs/src/protocol/requests/fetch/v4/decodeMessages.js');
const KafkajsBatch = require('kafkajs/src/consumer/batch.js');

/** The offsets that a kafkajs consumer delivers from a response. */
async function readByKafkajs(data: FetchData, from: number): Promise<number[]> {
  const size = Buffer.alloc(4);
  size.writeInt32BE(data.sizeInBytes);
  const messages = await decodeMessages(new Decoder(Buffer.concat([size, ...data.records])));
  const abortedTransactions = data.abortedTransactions!.map(({ producerId, firstOffset }) => ({
    producerId: String(producerId),
    firstOffset: String(firstOffset),
  }));
  const delivered: { offset: string }[] = new KafkajsBatch('orders', String(from), { messages, abortedTransactions })
    .messages;
  return delivered.map(({ offset }) => Number(offset));
}

/** @param isKept whether the record at an offset must be delivered */
async function expectDelivered(data: FetchData, from: number, isKept: (offset: number) => boolean): Promise<void> {
  const all = data.records.flatMap(allBatches);
  const offsetsOf = (views: typeof all): number[] =>
    views
      .filter(({ isControl }) => !isControl)
      .flatMap((view) => Array.from(records(view), ({ offset }) => offset))
      .filter((offset) => offset >= from);
  const kept = offsetsOf(all).filter(isKept);
  const isAborted = abortedFilter(data.abortedTransactions!);

  expect(await readByKafkajs(data, from)).toEqual(kept);
  expect(offsetsOf(all.filter((view) => !isAborted(view)))).toEqual(kept);
  expect(offsetsOf(foundBatches(data).flatMap(({ view, isDeliverable }) => (isDeliverable ? view : [])))).toEqual(kept);
  expect(data.abortedTransactions!.length).toBeLessThanOrEqual(all.length + 1);

  // librdkafka and franz-go take a producer's next entry at each of its abort markers.
  const unused = [...data.abortedTransactions!];
  for (const { isControl, count, baseOffset, producerId } of all) {
    if (!isControl || count === 0 || isKept(baseOffset)) continue;
    const at = unused.findIndex((entry) => entry.producerId === producerId);
    // Once compaction has removed a transaction's records, it drops the entry before the marker, as Kafka does.
    if (at >= 0 && unused[at]!.firstOffset < baseOffset) unused.splice(at, 1);
    expect(unused.filter((entry) => entry.producerId === producerId && entry.firstOffset < baseOffset)).toEqual([]);
  }
}

function read(log: Log, from: number, maxBytes: number, mayStayInFile = false): Promise<FetchData> {
  return log.read(from, { maxBytes, minOneMessage: maxBytes > 0, isolation: 'lastStable', mayStayInFile });
}

const PRODUCERS = [0, 1, 2, 3];
const anyStep = fc.record({
  producerId: fc.constantFrom(...PRODUCERS),
  action: fc.constantFrom('send', 'send', 'send', 'send', 'plain', 'commit', 'abort', 'abort'),
  keys: fc.array(fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'), { minLength: 1, maxLength: 3 }),
});
type Step = typeof anyStep extends fc.Arbitrary<infer T> ? T : never;

/** Writes a history, aborts what is still open, and returns the offsets of the aborted records and their markers. */
async function write(log: Log, steps: readonly Step[]): Promise<Set<number>> {
  const aborted = new Set<number>();
  const producers = PRODUCERS.map(() => ({ sequence: 0, open: [] as number[] }));
  const ends = PRODUCERS.map((producerId): Step => ({ producerId, action: 'abort', keys: [] }));

  for (const { producerId, action, keys } of [...steps, ...ends]) {
    const producer = producers[producerId]!;
    const offset = log.logEndOffset;
    const keyed = keys.map((key) => ({ timestamp: NOW, key: Buffer.from(key), value: Buffer.from(key) }));
    if (action === 'plain') await append(log, buildBatch(keyed));
    else if (action === 'send') {
      const header = { producerId, producerEpoch: 0, baseSequence: producer.sequence, isTransactional: true };
      await append(log, buildBatch(keyed, header));
      producer.sequence += keys.length;
      producer.open.push(...keys.map((_, at) => offset + at));
    } else if (producer.open.length > 0) {
      await append(log, marker(action, producerId), 'coordinator');
      if (action === 'abort') for (const each of [...producer.open, offset]) aborted.add(each);
      producer.open = [];
    }
  }
  log.updateHighWatermark(log.logEndOffset);
  return aborted;
}

it('every reader gets exactly the committed records of overlapping transactions', async () => {
  const history = fc.record({
    steps: fc.array(anyStep, { maxLength: 50, size: 'max' }),
    segmentBytes: fc.constantFrom(400, 1500, 100_000),
    compactions: fc.nat(3),
    isReopened: fc.boolean(),
    fetchBytes: fc.array(fc.integer({ min: 1, max: 3000 }), { minLength: 1, maxLength: 5 }),
  });
  const property = fc.asyncProperty(history, async ({ steps, segmentBytes, compactions, isReopened, fetchBytes }) => {
    const bench = await openLog({ segmentBytes, cleanupPolicy: new Set(['compact']), deleteRetentionMs: 1000 });
    const aborted = await write(bench.log, steps);
    // The first pass removes aborted records, and the later ones remove or empty their markers.
    for (let pass = 0; pass < compactions && bench.log.compactable.activeOffset > 0; pass++) {
      await compact(bench.log, bench.clock, { from: 0 });
      await bench.clock.advance(2000);
    }
    if (isReopened) await bench.log.close();
    const log = isReopened ? await bench.reopen({ wasCleanlyClosed: true }) : bench.log;
    log.updateHighWatermark(log.logEndOffset);

    // A consumer may start anywhere, also inside a batch.
    for (let from = 0; from < log.logEndOffset; from++) {
      const data = await read(log, from, fetchBytes[from % fetchBytes.length]!);
      await expectDelivered(data, from, (offset) => !aborted.has(offset));

      // A remote read that was started ahead may be cut afterwards, and keeps its list.
      const all = data.records.flatMap(allBatches);
      const head = Buffer.concat(all.slice(0, all.length / 2).map((view) => view.bytes()));
      const delivered = await readByKafkajs({ ...data, records: [head], sizeInBytes: head.length }, from);
      expect(delivered).toEqual((await readByKafkajs(data, from)).slice(0, delivered.length));
    }
    await log.close();
  });
  await fc.assert(property, { numRuns: 100 });
});

/** Opens `count` transactions, writes one plain record, and aborts them in reverse. The log is then only in its file. */
async function nestedLog(count: number, value = 'aborted'): Promise<Log> {
  const bench = await openLog({ segmentBytes: 8 * 1024 ** 2 });
  const open = bench.fs.open.bind(bench.fs);
  bench.fs.open = async (...file) => Object.assign(await open(...file), { isSendable: true });
  for (let id = 0; id < count; id++) await append(bench.log, produced(id, 0, [value], { isTransactional: true }));
  await append(bench.log, batch(['kept']));
  for (let id = count - 1; id >= 0; id--) await append(bench.log, marker('abort', id), 'coordinator');
  await bench.log.close();

  const log = await bench.reopen({ wasCleanlyClosed: true });
  log.updateHighWatermark(log.logEndOffset);
  await read(log, 0, 1);
  return log;
}

it('lists the transactions that have a record or a marker in the response, and no others', async () => {
  const log = await nestedLog(3);
  const listed = async (from: number, maxBytes: number) =>
    (await read(log, from, maxBytes)).abortedTransactions!.map(({ producerId }) => producerId);
  expect(await listed(0, 1000)).toEqual([0, 1, 2]);
  expect(await listed(1, 1000)).toEqual([1, 2, 0]);
  expect(await listed(3, 1)).toEqual([]);
  expect(await listed(4, 1)).toEqual([2]);
});

it('orders a list that takes several steps to search', async () => {
  const log = await nestedLog(9000);
  const data = await read(log, 100, 50 * 1024 ** 2, true);
  expect(data.nextOffset).toBe(log.logEndOffset);
  await expectDelivered(data, 100, (offset) => offset === 9000);
});

it.each([
  [1, true],
  [2, false],
])('a large response with the aborts of %i producers stays in the file: %s', async (producers, isInFile) => {
  const data = await read(await nestedLog(producers, 'x'.repeat(100_000)), 0, 1024 ** 2, true);
  expect(data.region !== undefined).toBe(isInFile);
  expect(data.abortedTransactions).toHaveLength(producers);
});

it('reads nothing for a full response', async () => {
  const log = await nestedLog(10);
  const data = log.readNow(0, { maxBytes: 0, minOneMessage: false, isolation: 'lastStable' });
  expect(data).toEqual({ records: [], sizeInBytes: 0, nextOffset: 0, abortedTransactions: [] });
});

it('stops a search when the client disconnects', async () => {
  const log = await nestedLog(10);
  let steps = 0;
  const limits = { maxBytes: 1, minOneMessage: true, isolation: 'lastStable', isAbandoned: () => ++steps > 1 } as const;
  await expect(log.read(0, limits)).rejects.toMatchObject({ error: 'NETWORK_EXCEPTION' });
  expect(steps).toBe(2);
});
