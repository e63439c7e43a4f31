import { setImmediate } from 'node:timers/promises';
import crc32c from 'crc-32/crc32c.js';
import { expect, test, vi } from 'vitest';
import { BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { DELAY_HEADER } from '../../../protocol/samsa/scheduling.ts';
import { Preparation } from '../../../src/broker/log/appends/preparation.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { BytePool } from '../../../src/common/async/byte-pool.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { type Clock, SystemClock } from '../../../src/common/platform/clock.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { append, openLog } from './fixture.ts';

const rules = { origin: 'client', config: defaultLogConfig, nowMs: 0, name: 'a-0' } as const;
const zeros = () => buildBatch([{ timestamp: 0, key: null, value: Buffer.alloc(200_000) }], { compression: 'gzip' });

/** A broker on which each piece of inline work takes 4 ms, and whose workers never finish. */
function slowBroker(memory?: BytePool) {
  const due: (() => void)[] = [];
  let nowMs = 0;
  const clock = { monotonic: () => (nowMs += 4), nextIteration: (callback) => void due.push(callback) } as Clock;
  const runJob = vi.fn(() => new Promise(() => {}));
  const options = { executor: { run: runJob } as never, timeBudget: new TimeBudget(clock), memory };
  return {
    runJob,
    beginOne: (records: Buffer, config = defaultLogConfig) =>
      Preparation.begin({ ...rules, config, records }, { ...options, client: 'c0' })!,
    /** Begins a batch from each of 40 clients. */
    begin: (records: Buffer) =>
      Array.from(
        { length: 40 },
        (_, at) => Preparation.begin({ ...rules, records }, { ...options, client: `c${at}` })!,
      ),
    async endTurn() {
      for (const callback of due.splice(0)) callback();
      await setImmediate();
    },
  };
}

/** A gzip batch with one ordinary record and one delayed record. */
function withDelayed(value: Buffer): Buffer {
  const ordinary = { timestamp: 0, key: null, value };
  const delayed = { ...ordinary, value: null, headers: [{ key: DELAY_HEADER, value: Buffer.from('1000') }] };
  return buildBatch([ordinary, delayed], { compression: 'gzip' });
}

/** Random text of two letters, which is the slowest input for gzip. */
function noise(bytes: number): Buffer {
  const random = seededRandom(1);
  return Buffer.from(Array.from({ length: bytes }, () => (random.float() < 0.5 ? 97 : 98)));
}

const finished = (preparations: Preparation[]) => preparations.filter(({ done }) => done === undefined);

test('the small batches of all clients together get 10 ms of each event loop iteration, and the rest wait for later ones', async () => {
  const { begin, endTurn } = slowBroker();
  const preparations = [...begin(zeros()), ...begin(zeros())];
  for (let count = 3; count < preparations.length; count += 3) {
    expect(finished(preparations)).toHaveLength(count);
    await endTurn();
  }
  expect(finished(preparations)).toHaveLength(preparations.length);
});

test('a waiting batch is not touched after its append has been rejected', async () => {
  const { begin, endTurn } = slowBroker();
  for (const preparation of begin(zeros())) preparation.abort(new Error('rejected'));
  const records = zeros();
  // A preparation would correct this timestamp in place.
  new BatchView(records).setMaxTimestamp('CreateTime', 5);

  const preparations = begin(records);
  for (const preparation of preparations) preparation.abort(new Error('rejected'));
  while (finished(preparations).length < preparations.length) await endTurn();
  expect(new BatchView(records).maxTimestamp).toBe(5);
});

test('batches that fail to decompress are charged too', () => {
  const records = zeros();
  // gzip's own checksum comes last, so the failure is found only after all the work.
  records[records.length - 6]! ^= 1;
  records.writeUInt32BE(crc32c.buf(records.subarray(21)) >>> 0, 17);
  expect(finished(slowBroker().begin(records))).toHaveLength(3);
});

test("batches that grow wait for their client's memory, and are all appended in order", async () => {
  const memory = new BytePool(500_000);
  const executor = new InlineExecutor({ clock: new SystemClock() });
  const { log } = await openLog({ compressionType: 'uncompressed' }, { executor, preparedMemory: memory });
  let mostBytes = 0;
  const sent = Array.from({ length: 20 }, () =>
    append(log, zeros()).finally(() => {
      mostBytes = Math.max(mostBytes, memory.heldBytes);
    }),
  );
  expect((await Promise.all(sent)).map(({ baseOffset }) => baseOffset)).toEqual([...sent.keys()]);
  // The client's share, and the estimate for one more batch.
  expect(mostBytes).toBeLessThan(400_000 + 2 * 1024 ** 2);
  expect([mostBytes > 0, memory.heldBytes]).toEqual([true, 0]);
});

test('batches that wait for time on the event loop hold no memory', async () => {
  const memory = new BytePool(64 * 1024 ** 2);
  const { begin, endTurn } = slowBroker(memory);
  const preparations = begin(zeros());
  while (finished(preparations).length < preparations.length) {
    expect(memory.heldBytes).toBe(0);
    await endTurn();
  }
});

test("a small batch that does not grow does not wait for its client's memory", () => {
  const memory = new BytePool(1000);
  memory.take('c0', 1000);
  const { beginOne } = slowBroker(memory);
  expect(beginOne(zeros()).done).toBeUndefined();
  expect(beginOne(withDelayed(Buffer.alloc(100))).done).toBeDefined();
});

// The later batch could not be appended, and so would never release the memory that the earlier one waits for.
test('a large batch does not take the memory ahead of a small one that waits for time', async () => {
  const { begin, beginOne, endTurn } = slowBroker(new BytePool(1000));
  const others = begin(zeros());
  const small = beginOne(withDelayed(Buffer.alloc(100)));
  beginOne(withDelayed(noise(300_000)));
  for (const _ of others) await endTurn();
  expect(small.done).toBeUndefined();
});

test.each([
  { valueBytes: 100, jobs: 0 },
  { valueBytes: 20_000, jobs: 1 },
  { valueBytes: 190_000, jobs: 1 },
])(
  'removing a delayed record from beside $valueBytes bytes of noise takes $jobs worker jobs',
  ({ valueBytes, jobs }) => {
    const { beginOne, runJob } = slowBroker();
    const records = withDelayed(noise(valueBytes));
    expect(records.length).toBeLessThan(32 * 1024);
    const preparation = beginOne(records);
    expect(runJob).toHaveBeenCalledTimes(jobs);
    expect(finished([preparation])).toHaveLength(1 - jobs);
  },
);
