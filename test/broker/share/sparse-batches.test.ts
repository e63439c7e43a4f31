/** A batch from compaction, a mirror or an archive can span far more offsets than it has records. */
import { expect, it } from 'vitest';
import { allBatches } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { createMirrorTopic, promoteTopics } from '../../../src/admin/mirror/mirror-topics.ts';
import { MirrorPartitionWriter } from '../../../src/admin/mirror/partition-writer.ts';
import { acquire, foundBatches } from '../../../src/broker/share/acquisition.ts';
import { RecordState, sizeOf, Window } from '../../../src/broker/share/window.ts';
import { excerpt } from '../../../src/common/records/excerpt.ts';
import { REJECT } from '../../support/share-member.ts';
import { GROUP, Scene } from './scene.ts';

const SPAN = 2 ** 30;
const DLQ = 'dlq.jobs';
const ENABLED = { 'errors.deadletterqueue.group.enable': 'true' };

function sparse(offsets: readonly number[], lastOffsetDelta: number, value = Buffer.from('job')): Buffer {
  const records = offsets.map((offsetDelta) => ({ timestamp: 0, key: null, value, offsetDelta }));
  return buildBatch(records, { lastOffsetDelta, compression: 'gzip' });
}

/** Lets the group consume a restored topic that has these batches. */
async function restore(scene: Scene, batches: Buffer): Promise<void> {
  const topic = 'restored';
  await scene.createTopic(DLQ, ENABLED);
  await scene.configure({ 'errors.deadletterqueue.topic.name': DLQ });
  const configs = new Map([['retention.ms', '-1']]);
  await createMirrorTopic(scene.client, { name: topic, partitions: 1, configs, mirror: 'old', source: 'old' });
  await (await MirrorPartitionWriter.open(scene.client, { topic, partition: 0 })).append(batches);
  await promoteTopics(scene.client, [topic]);
  scene.topicId = (await scene.client.topic(topic)).topicId;
  await scene.initialize(1, 0, GROUP);
}

/** Restores these batches, and rejects all that the group receives. */
async function rejectAll(scene: Scene, batches: Buffer): Promise<string[]> {
  await restore(scene, batches);
  const member = await scene.member();
  const taken: string[] = [];
  for (let range = await member.take({ maxWaitMs: 1000 }); range !== '' && taken.length < 5;) {
    taken.push(range);
    const [first, last] = range.split(/[-#]/).map(Number);
    await member.say([first!, last!, REJECT]);
    range = await member.take({ maxWaitMs: 1000 });
  }
  return taken;
}

async function letteredOffsets(scene: Scene): Promise<number[]> {
  const letters = await scene.read(DLQ);
  return letters.map(({ headers }) => Number(headers.find(({ key }) => key.endsWith('.offset'))!.value));
}

it.each(['true', 'false'])('only stored records become dead letters (copy.record.enable=%s)', (copies) =>
  Scene.of({ group: { 'errors.deadletterqueue.copy.record.enable': copies } }, async (scene) => {
    expect(await rejectAll(scene, sparse([3, 400], 499))).toEqual(['0-499#1']);
    expect(await letteredOffsets(scene)).toEqual([3, 400]);
  }),
);

it('a batch that compaction has nearly emptied is delivered whole, as in Apache Kafka', () =>
  Scene.of({}, async (scene) => {
    expect(await rejectAll(scene, sparse([0, 5000], 5999))).toEqual(['0-5999#1']);
    expect(await letteredOffsets(scene)).toEqual([0, 5000]);
  }));

it.each([500, 2 ** 31 - 1])(
  'a gap between stored states does not lift the lock limit (maxRecords %i)',
  (maxRecords) => {
    const finished = { firstOffset: SPAN, lastOffset: SPAN, deliveryState: RecordState.ACKNOWLEDGED, deliveryCount: 1 };
    const window = new Window(0, [finished]);
    const found = foundBatches({ records: [sparse([0], SPAN)], abortedTransactions: null } as never);
    const demand = { memberId: 'm', maxRecords, batchSize: 500, isStrict: false };
    const settings = { maxRecordLocks: 2000, deliveryCountLimit: 5, deadLetters: undefined };
    const take = () => acquire(window, { fetchOffset: 0, found }, demand, settings, 1000).acquired;
    expect([...take(), ...take(), ...take()].reduce((sum, range) => sum + sizeOf(range), 0)).toBe(2000 + 8192);
  },
);

it('an oversized record fails only the excerpt that starts at its offset', () => {
  const limits = { records: sparse([700], 999, Buffer.alloc(200)), maxRecords: 1, maxBytes: 1, maxRecordBytes: 100 };
  const [gap] = allBatches(Buffer.from(excerpt.run({ ...limits, fromOffset: 0 })));
  expect([gap!.count, gap!.nextOffset]).toEqual([0, 700]);
  expect(() => excerpt.run({ ...limits, fromOffset: 700 })).toThrow('offset 700');
});

it('a record that is too large to copy gets a dead letter behind a gap, and so do the records after it', () =>
  Scene.of({}, async (scene) => {
    const values = [Buffer.alloc(1_500_000), Buffer.from('job'), Buffer.from('job')];
    const records = values.map((value, i) => ({ timestamp: 0, key: null, value, offsetDelta: 5000 + i }));
    await rejectAll(scene, buildBatch(records, { lastOffsetDelta: 5002, compression: 'gzip' }));
    await scene.world.sleep(1000);
    expect(await letteredOffsets(scene)).toEqual([5000, 5001, 5002]);
  }));
