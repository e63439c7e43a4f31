import { expect, onTestFinished, test, vi } from 'vitest';
import { MessageIndex } from '../../../src/broker/scheduler/message-index.ts';
import { Heap } from '../../../src/common/collections/heap.ts';

test.each([
  ['in order', 0, 1],
  ['with the earliest last', 1, 200],
])('messages that were deleted %s do not all leave the heap in one step', (_, firstId, maxRemovals) => {
  const index = new MessageIndex();
  for (let id = 0; id < 3200; id++) {
    index.add(id, { offset: id, dueMs: id, target: 0, account: 0, bytes: 0 });
    index.enqueue(id);
  }
  for (let id = firstId; id < 1400; id++) index.delete(id);
  const removeFirst = vi.spyOn(Heap.prototype, 'removeFirst');
  onTestFinished(() => removeFirst.mockRestore());
  index.delete(0);
  expect(index.nextDueMs(0)).toBe(1400);
  expect(removeFirst.mock.calls.length).toBeLessThanOrEqual(maxRemovals);
  expect(index.due(0, 1402, 10)).toEqual([1400, 1401, 1402]);
});
