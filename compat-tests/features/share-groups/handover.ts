/**
 * Sets up a queue with records in every delivery state. One broker writes this state, and another broker must continue
 * from it.
 */

import assert from 'node:assert/strict';
import { numbered, once, type Queue } from './queue.ts';
import type { AckType, ShareClient } from './workers.ts';

/**
 * Leaves the queue partly consumed: two records that were delivered twice but are still unfinished lie among accepted
 * and rejected records, and one record has not been delivered at all.
 */
export async function leaveUnfinished(queue: Queue, client: ShareClient) {
  await queue.configure({ 'share.auto.offset.reset': 'earliest' });
  await queue.send(numbered(8));
  const worker = await client.open(queue.group, [queue.topic], { limit: 8 });
  const first = await worker.next();
  assert.deepEqual(
    first.map(({ seen }) => seen),
    once(numbered(8)),
  );
  const types: Record<string, AckType> = { r1: 'RELEASE', r4: 'REJECT', r6: 'RELEASE' };
  await worker.finish(first, ({ value }) => types[value] ?? 'ACCEPT');
  const second = await worker.next();
  assert.deepEqual(
    second.map(({ seen }) => seen),
    ['r1#2', 'r6#2'],
  );
  await worker.finish(second, () => 'RELEASE');
  await worker.close();
  await queue.send(['new']);
  await queue.reaches(/^1\+3$/);
}

export async function finishTheRest(queue: Queue, client: ShareClient) {
  assert.deepEqual(await queue.positions(), ['1+3']);
  const worker = await client.open(queue.group, [queue.topic]);
  assert.deepEqual((await worker.take(3)).sort(), ['new#1', 'r1#3', 'r6#3']);
  await queue.drained();
  await worker.close();
}
