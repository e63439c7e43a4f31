import { expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { COUNT } from '../../../protocol/records/layout.ts';
import { intactPrefix } from '../../../src/broker/log/segments/intact-batches.ts';
import { foundBatches } from '../../../src/broker/share/acquisition.ts';
import { buildLegacy } from '../../support/legacy-messages.ts';
import { partitionsOf } from '../../support/share-member.ts';
import { batch, marker, NOW, produced } from '../log/fixture.ts';
import { Scene, TOPIC } from './scene.ts';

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

it('accepts gaps, empty batches and legacy messages', () => {
  expect(intactPrefix(LOG)).toEqual({ sizeInBytes: LOG.length, nextOffset: 16 });
  const found = foundBatches({ records: [LOG], abortedTransactions: [{ producerId: 7, firstOffset: 3 }] });
  const deliverable = found.filter(({ isDeliverable }) => isDeliverable);
  expect(deliverable.map(({ firstOffset }) => firstOffset)).toEqual([0, 2, 5, 6, 7, 12, 13, 15]);
});

it.each([
  { what: 'a corrupt value', position: 68, group: {} },
  { what: 'a batch that only looks empty', position: COUNT + 3, group: {} },
  { what: 'a corrupt value', position: 68, group: { 'errors.deadletterqueue.topic.name': 'dlq.jobs' } },
])('a group with $group stops at $what, reports it, and uses no attempt until it is repaired', ({ position, group }) =>
  Scene.of({ group }, async (scene) => {
    // After a large batch, a log without readers no longer keeps its records in memory.
    await scene.produce(1, 1);
    for (const size of [200_000, 1]) await scene.send([{ value: 'x'.repeat(size) }]);
    const { disk } = scene.world.machine;
    const path = `/data/${TOPIC}-0/${'0'.repeat(20)}.log`;
    const intact = await disk.readFile(path);
    const where = new BatchView(intact).sizeInBytes + position;
    const byte = intact[where]!;
    const file = await disk.open(path);
    await file.write([Buffer.of(byte ^ 1)], where);

    const member = await scene.member();
    expect(await member.take()).toBe('0-0#1');
    for (let attempt = 0; attempt < 6; attempt++) {
      expect(partitionsOf(await member.fetch())).toMatchObject([{ errorCode: ErrorCode.CORRUPT_MESSAGE }]);
    }
    await scene.world.sleep(1000);
    expect(scene.world.broker.problems()).toEqual([expect.stringContaining('cannot serve 1 partition')]);

    await file.write([Buffer.of(byte)], where);
    expect(await member.take()).toMatch(/^1-\d#1$/);
  }),
);
