import { expect, it, onTestFinished, vi } from 'vitest';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { allBatches, BATCH_HEADER_BYTES, BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { COUNT } from '../../../protocol/records/layout.ts';
import { Log } from '../../../src/broker/log/log.ts';
import { acquire, type FoundBatch, foundBatches } from '../../../src/broker/share/acquisition.ts';
import { SharePartition } from '../../../src/broker/share/share-partition.ts';
import { RecordState, Window } from '../../../src/broker/share/window.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { bitFlips } from '../../support/bit-flips.ts';
import { buildLegacy } from '../../support/legacy-messages.ts';
import { ACCEPT, partitionsOf, RELEASE } from '../../support/share-member.ts';
import { batch, marker, NOW, produced } from '../log/fixture.ts';
import { GROUP, Scene } from './scene.ts';

function at(offset: number, bytes: Buffer): Buffer {
  new BatchView(bytes).setBaseOffset(offset);
  return bytes;
}

const legacy = { timestamp: NOW, key: null, value: Buffer.from('old') };
/** Offsets 3 and 4 are aborted, 8 and 9 are an empty batch, and compaction has removed 10 and 11. */
const LOG = Buffer.concat([
  at(0, batch(['a', 'b'])),
  at(2, batch(['c'])),
  at(3, produced(7, 0, ['aborted'], { isTransactional: true })),
  at(4, produced(7, 1, ['aborted'], { isTransactional: true })),
  at(5, marker('abort', 7)),
  at(6, produced(7, 2, ['committed'], { isTransactional: true })),
  at(7, marker('commit', 7)),
  buildBatch([], { baseOffset: 8, lastOffsetDelta: 1 }),
  at(12, batch(['d'])),
  buildLegacy([legacy, legacy], { magic: 1, baseOffset: 13, compression: 'gzip' }),
  buildLegacy([legacy], { magic: 0, baseOffset: 15 }),
]);

function find(bytes: Buffer, onCorruption = () => {}): FoundBatch[] {
  return foundBatches({ records: [bytes], abortedTransactions: [{ producerId: 7, firstOffset: 3 }] }, onCorruption);
}

it('accepts gaps, empty batches and legacy messages', () => {
  const onCorruption = vi.fn();
  const deliverable = find(LOG, onCorruption).filter(({ isDeliverable }) => isDeliverable);
  expect(deliverable.map(({ firstOffset }) => firstOffset)).toEqual([0, 2, 5, 6, 7, 12, 13, 15]);
  expect(onCorruption).not.toHaveBeenCalled();
});

it('no flipped header bit archives a committed record or delivers an intact aborted one', () => {
  const failures: string[] = [];
  for (const { start } of allBatches(LOG).filter(({ baseOffset }) => baseOffset < 12)) {
    for (const { where, flipped } of bitFlips(LOG, start, start + BATCH_HEADER_BYTES)) {
      let found: FoundBatch[] = [];
      try {
        found = find(flipped);
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
      }
      const sent = found.filter(({ isDeliverable }) => isDeliverable);
      const isArchived = (offset: number) =>
        offset <= (found.at(-1)?.lastOffset ?? -1) &&
        !sent.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset);
      if ([0, 1, 2, 6, 12, 13, 14, 15].some(isArchived)) failures.push(`${where} archives`);
      if (sent.some(({ view }) => view.bytes().includes('aborted') && view.isValid())) {
        failures.push(`${where} exposes`);
      }
    }
  }
  expect(failures).toEqual([]);
});

it('stops at a batch that only looks empty, reports it, and delivers it after a repair', () =>
  Scene.of({}, async (scene) => {
    await scene.produce(2, 1, 2);
    const { acquire: original } = SharePartition.prototype;
    const reported = vi.spyOn(Log.prototype, 'reportCorruption').mockImplementation(() => {});
    const corruption = vi.spyOn(SharePartition.prototype, 'acquire');
    onTestFinished(() => void vi.restoreAllMocks());
    corruption.mockImplementation(function (this: SharePartition, demand, next, read) {
      const bytes = Buffer.concat(read.data.records);
      for (const { baseOffset, start } of allBatches(bytes)) if (baseOffset === 2) bytes.writeInt32BE(0, start + COUNT);
      return original.call(this, demand, next, { ...read, data: { ...read.data, records: [bytes] } });
    });
    const member = await scene.member();
    expect(await member.take()).toBe('0-1#1');
    expect(partitionsOf(await member.fetch())).toMatchObject([{ errorCode: ErrorCode.CORRUPT_MESSAGE }]);
    expect(reported).toHaveBeenCalledWith(2);
    corruption.mockRestore();
    expect(await member.take()).toBe('2-4#1');
  }));

/** Flips a bit in the records of the batch at `offset` whenever it is read, until `repair` is called. */
function rot(offset: number) {
  const { acquire: original } = SharePartition.prototype;
  const reported = vi.spyOn(Log.prototype, 'reportCorruption').mockImplementation(() => {});
  const corruption = vi.spyOn(SharePartition.prototype, 'acquire');
  onTestFinished(() => void vi.restoreAllMocks());
  corruption.mockImplementation(function (this: SharePartition, demand, next, read) {
    const bytes = Buffer.concat(read.data.records);
    for (const { baseOffset, start, sizeInBytes } of allBatches(bytes)) {
      if (baseOffset === offset) bytes[start + sizeInBytes - 2]! ^= 1;
    }
    return original.call(this, demand, next, { ...read, data: { ...read.data, records: [bytes] } });
  });
  return { reported, repair: () => corruption.mockRestore() };
}

it('a corrupt value uses only one attempt, is reported, and is delivered after a repair', () =>
  Scene.of({ group: { 'share.delivery.count.limit': '5' } }, async (scene) => {
    await scene.produce(2, 1, 2);
    const { reported, repair } = rot(2);
    const member = await scene.member();
    expect(await member.take()).toBe('0-4#1');
    await member.say([0, 2, RELEASE], [3, 4, ACCEPT]);
    expect(await member.take()).toBe('0-1#2');
    for (let attempt = 0; attempt < 5; attempt++) {
      expect(partitionsOf(await member.fetch())).toMatchObject([{ errorCode: ErrorCode.CORRUPT_MESSAGE }]);
    }
    expect(reported).toHaveBeenCalledWith(2);
    repair();
    expect(await member.take()).toBe('2-2#2');
  }));

it('a group with a dead-letter topic reports a corrupt value, and does not wait for the repair', () =>
  Scene.of({ group: { 'errors.deadletterqueue.topic.name': 'dlq.jobs' } }, async (scene) => {
    await scene.produce(1);
    const { reported } = rot(0);
    const member = await scene.member();
    expect(await member.take()).toBe('0-0#1');
    await member.say([0, 0, RELEASE]);
    expect(await member.take()).toBe('0-0#2');
    expect(reported).toHaveBeenCalledWith(0);
  }));

it.each([
  { deliveryCount: 0, checksums: 0 },
  { deliveryCount: 1, checksums: 1 },
])('checksums only the batches that it sends again (%j)', ({ deliveryCount, checksums }) => {
  const found = find(Buffer.concat([0, 1, 2].map((offset) => at(offset, batch(['a'])))));
  const window = new Window(0, [
    { firstOffset: 0, lastOffset: 2, deliveryState: RecordState.AVAILABLE, deliveryCount },
  ]);
  const isValid = vi.spyOn(BatchView.prototype, 'isValid');
  onTestFinished(() => isValid.mockRestore());
  const demand = { memberId: 'm', maxRecords: 1, batchSize: 1, isStrict: true };
  const settings = { maxRecordLocks: 100, deliveryCountLimit: 5, deadLetters: undefined };
  expect(acquire(window, { fetchOffset: 0, found }, demand, settings, 1000).acquired).toHaveLength(1);
  expect(isValid).toHaveBeenCalledTimes(checksums);
});

it('a corrupt value does not use the only attempt', () =>
  Scene.of({ group: { 'samsa.retry.attempts': '1' } }, async (scene) => {
    await scene.produce(1, 1);
    const { repair } = rot(1);
    const member = await scene.member();
    expect(await member.take()).toBe('0-0#1');
    repair();
    expect(await member.take()).toBe('1-1#1');
  }));

it('a corrupt value in the retry topic does not use what may be the last attempt', () =>
  Scene.of({}, async (scene) => {
    const topic = `samsa.retry.${GROUP}`;
    scene.topicId = await scene.createTopic(topic);
    await scene.initialize(1, 0);
    await new Producer(scene.client, { acks: -1 }).send(topic, [{ partition: 0, value: 'job' }]);
    const { repair } = rot(0);
    const member = await scene.member();
    expect(partitionsOf(await member.fetch())).toMatchObject([{ errorCode: ErrorCode.CORRUPT_MESSAGE }]);
    repair();
    expect(await member.take()).toBe('0-0#1');
  }));
