/** Compares the memory of the scheduler's state with what its owner is charged (ADR 0126). */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { MessageIndex } from '../../../src/broker/scheduler/message-index.ts';
import { type SchedulerRecord, schedulerRecordSerde } from '../../../src/broker/scheduler/records.ts';
import { SchedulerState } from '../../../src/broker/scheduler/scheduler-state.ts';

const COUNT = 8000;
/** A message takes about 56 bytes. The rest allows for the differences between Node.js versions. */
const MAX_BYTES_PER_MESSAGE = 100;
const TARGET = { topicId: 'A'.repeat(22), partition: 0 };

/** The longest name that is not replaced by its digest, in characters that take two bytes. */
const longName = (i: number): string => String(i).padEnd(100, '€');

function message(i: number, fields = {}): SchedulerRecord {
  const value = { ...TARGET, dueMs: 2e12, owner: 'alice', key: null, value: null, headers: [], ...fields };
  return { kind: 'message', key: { id: 2 ** 45 + i }, value };
}

function receipts(i: number, owner: string): SchedulerRecord {
  const batch = { producerEpoch: 0, count: 1, storedCount: 1, result: 2 ** 45 };
  const batches = Array.from({ length: 10 }, (_, baseSequence) => ({ ...batch, baseSequence }));
  return {
    kind: 'receipts',
    key: { ...TARGET, producerId: 2 ** 40 + i },
    value: { timestampMs: 2e12, owner, batches },
  };
}

function memoryUsage(): NodeJS.MemoryUsage {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  // Array buffers are freed in the background, and the second collection waits for that.
  collectGarbage();
  collectGarbage();
  return process.memoryUsage();
}

test.each<[string, (i: number) => SchedulerRecord]>([
  ['receipts', (i) => receipts(i, longName(0))],
  ['owners', (i) => message(i, { owner: longName(i) })],
  ['owners of copies', (i) => message(i, { owner: longName(i), originalId: i })],
])('%s are charged for their memory', (_, recordOf) => {
  const load = (count: number): SchedulerState => {
    const state = new SchedulerState();
    for (let i = 0; i < count; i++) {
      const { key, value } = schedulerRecordSerde.encode(recordOf(i));
      state.replay(i, -1, schedulerRecordSerde.decode(key, value)!);
    }
    return state;
  };
  load(1000);
  const before = memoryUsage().heapUsed;
  const state = load(COUNT);
  const bytes = memoryUsage().heapUsed - before;
  expect(bytes / state.usage.total.messages).toBeLessThan(MAX_BYTES_PER_MESSAGE);
});

test('the index returns the memory of deleted messages while others are pending', () => {
  const count = 200_000;
  const keptEvery = 100;
  const index = new MessageIndex();
  const before = memoryUsage();
  for (let id = 0; id < count; id++) {
    index.add(id, { offset: id, dueMs: id, target: 0, account: 0, bytes: 0 });
    index.enqueue(id);
  }
  for (let id = count - 1; id >= 0; id--) if (id % keptEvery !== 0) index.delete(id);
  const after = memoryUsage();
  // At the peak, the smallest array took 800 KB off the heap, and the due queue at least as much on it.
  expect(after.arrayBuffers - before.arrayBuffers).toBeLessThan(400_000);
  expect(after.heapUsed - before.heapUsed).toBeLessThan(800_000);
  expect(index.size).toBe(count / keptEvery);
});
