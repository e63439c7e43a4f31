import { describe, expect, it, vi } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { BatchView, records } from '../../../../protocol/records/batch.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import type { Job } from '../../../../src/common/platform/workers/executor.ts';
import { add, counters, later, outcome, settled } from '../support/counters.ts';

const refused = new KafkaError('NOT_LEADER_OR_FOLLOWER', 'lost');

describe('coordinator runtime', () => {
  it('responds only once the records are committed, not as soon as they are appended', async () => {
    const { runtime, writer, read } = counters();
    await runtime.elect(0, 0);
    writer.commitsAtOnce = false;
    const response = runtime.write('add', 0, add('a'));
    expect(await outcome(response)).toBe('pending');
    expect(await read('a')).toBeUndefined();
    writer.commit(0);
    expect(await outcome(response)).toBe(1);
    expect(await read('a')).toBe(1);
  });

  it('lets later operations see records that are not committed yet', async () => {
    const { runtime, writer } = counters();
    await runtime.elect(0, 0);
    writer.commitsAtOnce = false;
    const responses = [runtime.write('add', 0, add('a')), runtime.write('add', 0, add('a'))];
    await settled();
    writer.commit(0);
    expect(await Promise.all(responses)).toEqual([1, 2]);
  });

  it('accumulates operations in the next batch while the current batch is being written', async () => {
    const { runtime, writer } = counters();
    await runtime.elect(0, 0);
    writer.holdsAppends = true;
    const responses = [1, 2, 3].map(() => runtime.write('add', 0, add('a')));
    await settled();
    expect(writer.appends).toHaveLength(1);
    writer.releaseNext();
    await settled();
    writer.releaseNext();
    expect(await Promise.all(responses)).toEqual([1, 2, 3]);
    expect(writer.appends.map(({ batch }) => new BatchView(batch).count)).toEqual([1, 2]);
  });

  it('batches concurrent operations when the linger time is adaptive', async () => {
    const { runtime, writer } = counters({ appendLingerMs: -1 });
    await runtime.elect(0, 0);
    await Promise.all([1, 2, 3].map(() => runtime.write('add', 0, add('a'))));
    expect(writer.appends.map(({ batch }) => new BatchView(batch).count)).toEqual([3]);
  });

  it('waits for the linger time before writing', async () => {
    const { runtime, writer, clock } = counters({ appendLingerMs: 10 });
    await runtime.elect(0, 0);
    const first = runtime.write('add', 0, add('a'));
    await clock.advance(9);
    const second = runtime.write('add', 0, add('a'));
    expect(writer.appends).toHaveLength(0);
    await clock.advance(1);
    expect(await Promise.all([first, second])).toEqual([1, 2]);
    expect(writer.appends).toHaveLength(1);
  });

  it('starts a new batch when one is full, regardless of the linger time', async () => {
    const { runtime, writer } = counters({ appendLingerMs: 1000, maxBatchBytes: 61 + 3 * 45 });
    await runtime.elect(0, 0);
    const responses = [1, 2, 3, 4, 5, 6, 7].map(() => runtime.write('add', 0, add('12345678')));
    await settled();
    expect(writer.appends.map(({ batch }) => new BatchView(batch).count)).toEqual([3, 3]);
    expect(await outcome(responses[5]!)).toBe(6);
    expect(await outcome(responses[6]!)).toBe('pending');
  });

  it('rejects an operation whose records do not fit in one batch, unless the operation may be split across batches', async () => {
    const { runtime, writer, read } = counters({ maxBatchBytes: 61 + 3 * 45 });
    await runtime.elect(0, 0);
    const many = [1, 2, 3, 4, 5].map((value) => ({ name: `counter${value}`, value }));
    const whole = runtime.write('many', 0, () => ({ records: many, response: 'done' }));
    expect(await outcome(whole)).toBe('MESSAGE_TOO_LARGE');
    expect(await read('counter1')).toBeUndefined();
    await runtime.write('many', 0, () => ({ records: many, response: 'done', isDivisible: true }));
    expect(writer.appends.map(({ batch }) => new BatchView(batch).count)).toEqual([3, 2]);
    expect(await read('counter5')).toBe(5);
  });

  it('stops encoding the records of an operation once they exceed a batch', async () => {
    const { runtime } = counters({ maxBatchBytes: 100 });
    await runtime.elect(0, 0);
    const first = { name: 'x'.repeat(200), value: 1 };
    const unread = {
      value: 1,
      get name(): string {
        throw new Error('this record was encoded');
      },
    };
    const write = runtime.write('many', 0, () => ({ records: [first, unread], response: 'done' }));
    expect(await outcome(write)).toBe('MESSAGE_TOO_LARGE');
  });

  it('rolls back the records of a failed append, and all operations that depend on them', async () => {
    const { runtime, writer, read, shards } = counters();
    await runtime.elect(0, 0);
    await runtime.write('add', 0, add('a', 10));
    writer.holdsAppends = true;
    const errors: unknown[] = [];
    const responses = [1, 2, 3].map(() =>
      later(
        runtime.write('add', 0, (shard) => ({
          ...add('a')(shard),
          onCompleted: (error) => errors.push([error?.error, shard.counters.get('a')]),
        })),
      ),
    );
    await settled();
    writer.failNext(refused);
    for (const response of responses) expect(await outcome(response)).toBe('NOT_LEADER_OR_FOLLOWER');
    expect(errors).toEqual([1, 2, 3].map(() => ['NOT_LEADER_OR_FOLLOWER', 10]));
    expect(shards[0]!.events).toEqual(['loaded', 'reverted']);
    expect(writer.appends).toHaveLength(2);
    writer.holdsAppends = false;
    expect(await runtime.write('add', 0, add('a'))).toBe(11);
    expect(await read('a')).toBe(11);
  });

  it.each([
    { marker: { producerEpoch: 5, transactionVersion: 2 }, expected: 'INVALID_PRODUCER_EPOCH' },
    { marker: { producerEpoch: 4, transactionVersion: 1 }, expected: 'INVALID_TXN_STATE' },
    // These markers end an earlier transaction, or that of another producer.
    { marker: { producerEpoch: 4, transactionVersion: 2 }, expected: 1 },
    { marker: { producerEpoch: 5, transactionVersion: 2, producerId: 2 }, expected: 1 },
  ])(
    'responds with $expected to a write in epoch 4 behind the unwritten marker $marker',
    async ({ marker, expected }) => {
      const { runtime, writer, shards } = counters();
      await runtime.elect(0, 0);
      writer.holdsAppends = true;
      const ended = runtime.endTransaction(0, { producerId: 1, coordinatorEpoch: 0, committed: false, ...marker });
      const producer = { transactionalId: 't', producerId: 1, producerEpoch: 4, addsPartition: true };
      const written = later(runtime.writeInTransaction('add', 0, producer, add('a')));
      const other = runtime.write('add', 0, add('b'));
      await settled();
      writer.holdsAppends = false;
      writer.releaseNext();
      await ended;
      expect([await outcome(written), await other]).toEqual([expected, 1]);
      expect(shards[0]!.events).toEqual(['loaded']);
    },
  );

  it('keeps accepting writes after it fails to build a batch', async () => {
    const { runtime, writer } = counters();
    await runtime.elect(0, 0);
    const end = { producerId: 1, producerEpoch: 1e6, coordinatorEpoch: 0, committed: true, transactionVersion: 2 };
    expect(await outcome(runtime.endTransaction(0, end))).toBe('UNKNOWN_SERVER_ERROR');
    expect(writer.appends).toHaveLength(0);
    expect(await runtime.write('add', 0, add('a'))).toBe(1);
  });

  it('picks up an increase in max.message.bytes', async () => {
    const { runtime, writer } = counters({ maxBatchBytes: 100 });
    await runtime.elect(0, 0);
    const long = add('a name that needs more than a hundred bytes together with its batch');
    expect(await outcome(runtime.write('add', 0, long))).toBe('MESSAGE_TOO_LARGE');
    writer.largestBatchBytes = 1000;
    expect(await runtime.write('add', 0, long)).toBe(1);
  });

  it('keeps records that were written before a failed append, even if they are not committed yet', async () => {
    const { runtime, writer, shards } = counters();
    await runtime.elect(0, 0);
    writer.commitsAtOnce = false;
    const written = runtime.write('add', 0, add('a'));
    await settled();
    writer.nextFailure = refused;
    expect(await outcome(runtime.write('add', 0, add('a')))).toBe('NOT_LEADER_OR_FOLLOWER');
    expect(await outcome(written)).toBe('pending');
    expect(shards[0]!.counters.get('a')).toBe(1);
    writer.commit(0);
    expect(await outcome(written)).toBe(1);
  });

  it('fails a batch if one of its records cannot be applied to the state', async () => {
    const { runtime, shards } = counters({ appendLingerMs: 10 });
    await runtime.elect(0, 0);
    const innocent = later(runtime.write('add', 0, add('a')));
    const poisoned = runtime.write('add', 0, add('poison'));
    expect(await outcome(poisoned)).toBe('INVALID_RECORD');
    expect(await outcome(innocent)).toBe('INVALID_RECORD');
    expect(shards[0]!.counters.has('a')).toBe(false);
  });

  it('delays the response to an operation that writes no records until all earlier records are committed', async () => {
    const { runtime, writer } = counters();
    await runtime.elect(0, 0);
    writer.commitsAtOnce = false;
    const nothing = () => ({ records: [], response: 'seen' });
    expect(await outcome(runtime.write('look', 0, nothing))).toBe('seen');
    const added = runtime.write('add', 0, add('a'));
    const looked = runtime.write('look', 0, nothing);
    await settled();
    const lookedAgain = runtime.write('look', 0, nothing);
    expect([await outcome(looked), await outcome(lookedAgain)]).toEqual(['pending', 'pending']);
    writer.commit(0);
    expect([await outcome(added), await outcome(looked), await outcome(lookedAgain)]).toEqual([1, 'seen', 'seen']);
  });

  it('times out a write that is not replicated in time, but keeps its records', async () => {
    const { runtime, writer, clock, shards } = counters();
    await runtime.elect(0, 0);
    writer.commitsAtOnce = false;
    const first = later(runtime.write('add', 0, add('a')));
    await clock.advance(3000);
    const second = runtime.write('add', 0, add('a'));
    await clock.advance(2000);
    expect([await outcome(first), await outcome(second)]).toEqual(['REQUEST_TIMED_OUT', 'pending']);
    writer.commit(0);
    expect(await outcome(second)).toBe(2);
    expect(shards[0]!.counters.get('a')).toBe(2);
  });

  it('times out if an append never completes', async () => {
    const { runtime, writer, clock } = counters();
    await runtime.elect(0, 0);
    writer.holdsAppends = true;
    const stuck = later(runtime.write('add', 0, add('a')));
    await clock.advance(5000);
    expect(await outcome(stuck)).toBe('REQUEST_TIMED_OUT');
    writer.releaseNext();
    writer.holdsAppends = false;
    expect(await outcome(runtime.write('add', 0, add('a')))).toBe(2);
  });

  it('fails operations with NOT_COORDINATOR if it does not lead the partition, and with COORDINATOR_LOAD_IN_PROGRESS while it loads the partition', async () => {
    const { runtime, writer, read } = counters();
    expect(await outcome(runtime.write('add', 0, add('a')))).toBe('NOT_COORDINATOR');
    writer.fill(0, buildBatch([{ timestamp: 0, key: Buffer.from('a'), value: Buffer.from('7') }]));
    const loaded = runtime.elect(0, 0);
    expect(runtime.state(0)).toBe('LOADING');
    expect(await outcome(read('a'))).toBe('COORDINATOR_LOAD_IN_PROGRESS');
    await loaded;
    expect(await read('a')).toBe(7);
  });

  it('loads a record whose append as a follower was still in progress when the replica became the leader', async () => {
    const { runtime, writer, read } = counters();
    const written = settled().then(() => {
      writer.fill(0, buildBatch([{ timestamp: 0, key: Buffer.from('a'), value: Buffer.from('7') }]));
    });
    writer.settled = () => written;
    await runtime.elect(0, 0);
    expect(await read('a')).toBe(7);
  });

  it('can resign as coordinator of a partition that is still loading', async () => {
    const { runtime, writer } = counters();
    writer.fill(0, buildBatch([{ timestamp: 0, key: Buffer.from('a'), value: Buffer.from('7') }]));
    const loaded = later(runtime.elect(0, 1));
    runtime.resign(0, 2);
    expect(await outcome(loaded)).toBe('NOT_COORDINATOR');
    expect(runtime.state(0)).toBeUndefined();
  });

  it('fails pending operations with NOT_COORDINATOR exactly once when it resigns', async () => {
    const { runtime, writer, shards } = counters();
    await runtime.elect(0, 3);
    writer.commitsAtOnce = false;
    const written = later(runtime.write('add', 0, add('a')));
    await settled();
    writer.holdsAppends = true;
    const writing = later(runtime.write('add', 0, add('a')));
    const open = later(runtime.write('add', 0, add('a')));
    await settled();
    runtime.resign(0, 3);
    expect(runtime.state(0)).toBe('ACTIVE');
    runtime.resign(0, 4);
    for (const response of [written, writing, open]) expect(await outcome(response)).toBe('NOT_COORDINATOR');
    writer.releaseNext();
    await settled();
    expect(shards[0]!.events).toEqual(['loaded', 'unloaded']);
    expect(writer.log(0).listeners.size).toBe(0);
  });

  it('restores the same state after a reload', async () => {
    const { runtime, read } = counters();
    await runtime.elect(0, 0);
    for (let i = 0; i < 50; i++) await runtime.write('add', 0, add(`counter${i % 7}`));
    await runtime.write('delete', 0, () => ({ records: [{ name: 'counter3', value: null }], response: null }));
    const before = await Promise.all([0, 1, 2, 3, 4, 5, 6].map((i) => read(`counter${i}`)));
    runtime.resign(0, null);
    await runtime.elect(0, 1);
    expect(before).toEqual([8, 7, 7, undefined, 7, 7, 7]);
    expect(await Promise.all([0, 1, 2, 3, 4, 5, 6].map((i) => read(`counter${i}`)))).toEqual(before);
  });

  it('waits only for the local append, not for replication, during shutdown', async () => {
    const { runtime, writer } = counters();
    await runtime.elect(0, 0);
    writer.commitsAtOnce = false;
    const response = runtime.write('add', 0, add('a'));
    expect(await outcome(response)).toBe('pending');
    runtime.stopWaiting();
    expect(await outcome(response)).toBe('NOT_COORDINATOR');
    expect(await outcome(runtime.write('add', 0, add('a')))).toBe('NOT_COORDINATOR');
    writer.commitsAtOnce = true;
    expect(await outcome(runtime.write('add', 0, add('a')))).toBe(3);
  });

  it('skips records of unknown types, and does not serve a partition with a corrupt record', async () => {
    const { runtime, writer, read } = counters();
    const record = (key: string) => ({ timestamp: 0, key: Buffer.from(key), value: Buffer.from('1') });
    writer.fill(0, buildBatch([record('?new'), record('a')]));
    writer.fill(1, buildBatch([record('damaged')]));
    await runtime.elect(0, 0);
    expect(await read('a')).toBe(1);
    await expect(runtime.elect(1, 0)).rejects.toThrow('damaged');
    expect(runtime.state(1)).toBe('FAILED');
    expect(await outcome(runtime.write('add', 1, add('a')))).toBe('NOT_COORDINATOR');
  });

  it('does not reload the partition when the broker is re-elected as its leader in a later epoch', async () => {
    const { runtime, writer, shards } = counters();
    await runtime.elect(0, 1);
    await runtime.elect(0, 4);
    await runtime.write('add', 0, add('a'));
    expect(shards).toHaveLength(1);
    expect(writer.appends[0]!.leaderEpoch).toBe(4);
  });

  it('reloads the partition if an append returns an unexpected offset', async () => {
    const { runtime, writer, shards, read } = counters();
    await runtime.elect(0, 0);
    const foreign = buildBatch([{ timestamp: 0, key: Buffer.from('b'), value: Buffer.from('9') }]);
    writer.fill(0, foreign);
    expect(await outcome(runtime.write('add', 0, add('a')))).toBe('NOT_COORDINATOR');
    await settled();
    expect(shards).toHaveLength(2);
    expect([await read('a'), await read('b')]).toEqual([1, 9]);
  });

  it('stops serving the partition if the reload after an unexpected offset fails', async () => {
    const { runtime, writer, lines } = counters();
    await runtime.elect(0, 0);
    writer.fill(0, buildBatch([{ timestamp: 0, key: Buffer.from('damaged'), value: null }]));
    expect(await outcome(runtime.write('add', 0, add('a')))).toBe('NOT_COORDINATOR');
    await expect.poll(() => lines).toContainEqual(expect.stringContaining('a coordinator partition failed'));
    expect(runtime.state(0)).toBe('FAILED');
  });

  it('keeps retrying to load a partition until its corrupt batch is repaired', async () => {
    const { runtime, writer, clock, read } = counters();
    writer.fill(0, buildBatch([{ timestamp: 0, key: Buffer.from('a'), value: Buffer.from('1') }]));
    const corrupt = new KafkaError('CORRUPT_MESSAGE', 'invalid checksum');
    vi.spyOn(writer, 'read').mockRejectedValueOnce(corrupt).mockRejectedValueOnce(corrupt);
    await expect(runtime.elect(0, 0)).rejects.toBe(corrupt);
    await clock.advance(600_000);
    expect(await read('a')).toBe(1);
  });

  it('logs a completion callback that throws, and still responds', async () => {
    const { runtime, lines } = counters();
    await runtime.elect(0, 0);
    const onCompleted = (): void => {
      throw new Error('broken');
    };
    expect(await runtime.write('add', 0, (shard) => ({ ...add('a')(shard), onCompleted }))).toBe(1);
    expect(lines).toContain('operation completion callback failed');
  });

  it('runs a computation in the background and applies its result as an operation', async () => {
    const { runtime, clock, shards, read } = counters();
    await runtime.elect(0, 0);
    const { background } = shards[0]!.ports;
    const count: Job<number, number> = {
      name: 'count',
      *run(to) {
        for (let i = 0; i < to; i++) yield;
        return to;
      },
    };
    const decide = (by: number) => ({ ...add('counted', by)(shards[0]!), response: undefined });
    background.run('count', count, 1000, decide);
    expect(background.isRunning('count')).toBe(true);
    // Other operations do not wait for the background computation. The operation that applies its result sees the
    // changes that they made in the meantime.
    await runtime.write('add', 0, add('counted'));
    await clock.advance(1);
    await settled();
    expect([await read('counted'), background.isRunning('count')]).toEqual([1001, false]);

    background.run('cancelled', count, 1000, decide);
    runtime.resign(0, null);
    await clock.advance(1);
    await settled();
    expect(shards[0]!.counters.get('counted')).toBe(1001);
  });

  it('runs timer callbacks as operations, replaces or cancels timers by key, and retries failed callbacks if configured to', async () => {
    const { runtime, writer, clock, shards, read } = counters();
    await runtime.elect(0, 0);
    const shard = shards[0]!;
    const { timers } = shard.ports;
    const fire = (name: string) => () => ({ ...add(name)(shard), response: undefined });
    timers.schedule('replaced', 10, fire('never'));
    timers.schedule('replaced', 20, fire('once'));
    timers.schedule('cancelled', 10, fire('never'));
    timers.cancel('cancelled');
    await clock.advance(20);
    expect([await read('never'), await read('once'), timers.size]).toEqual([undefined, 1, 0]);

    timers.schedule('retried', 10, fire('retried'), 500);
    writer.nextFailure = refused;
    await clock.advance(10);
    expect(await read('retried')).toBeUndefined();
    await clock.advance(500);
    expect(await read('retried')).toBe(1);

    // An operation that fails because the partition was unloaded must not be retried on the old state.
    timers.schedule('unloaded', 10, fire('never'), 500);
    writer.holdsAppends = true;
    await clock.advance(10);
    timers.schedule('later', 10, fire('never'));
    runtime.close();
    writer.failNext(refused);
    await clock.advance(10);
    expect(timers.size).toBe(0);
    expect(await outcome(runtime.write('add', 0, add('a')))).toBe('COORDINATOR_NOT_AVAILABLE');
  });

  it('spreads slow timers that fire together over event loop iterations', async () => {
    const { runtime, clock, shards } = counters();
    await runtime.elect(0, 0);
    const due: (() => void)[] = [];
    vi.spyOn(clock, 'after').mockImplementation((_delayMs, callback) => {
      due.push(callback);
      return { cancel: () => {} };
    });
    let fired = 0;
    // Each operation takes 20 ms.
    vi.spyOn(clock, 'monotonic').mockImplementation(() => 20 * fired);
    const slow = () => {
      fired++;
      return { records: [], response: undefined };
    };
    for (const key of ['a', 'b', 'c']) shards[0]!.ports.timers.schedule(key, 10, slow);
    for (const fire of due.splice(0)) fire();
    expect(fired).toBe(1);
    await expect.poll(() => fired).toBe(3);
  });

  it('writes the same batch headers as Kafka: CreateTime timestamps, no producer ID and sequence 0', async () => {
    const { runtime, writer, clock } = counters();
    await runtime.elect(0, 0);
    await runtime.write('add', 0, add('a'));
    const batch = new BatchView(writer.log(0).batches[0]!);
    const { baseSequence, producerId, producerEpoch, timestampType, maxTimestamp } = batch;
    expect({ baseSequence, producerId, producerEpoch, timestampType, maxTimestamp }).toEqual({
      baseSequence: 0,
      producerId: -1,
      producerEpoch: -1,
      timestampType: 'CreateTime',
      maxTimestamp: clock.now(),
    });
    expect([...records(batch)].map(({ key }) => key!.toString())).toEqual(['a']);
  });
});

describe('a new coordinator whose high watermark lags', () => {
  /** The previous leader may have acknowledged all three values. */
  async function lagging() {
    const bench = counters();
    const batch = (value: number, baseOffset: number) =>
      buildBatch([{ timestamp: 0, key: Buffer.from('a'), value: Buffer.from(String(value)) }], { baseOffset });
    bench.writer.fill(0, Buffer.concat([batch(1, 0), batch(2, 1), batch(3, 2)]));
    bench.writer.log(0).highWatermark = 1;
    bench.writer.commitsAtOnce = false;
    await bench.runtime.elect(0, 5);
    return bench;
  }

  it('holds reads until the loaded records are committed', async () => {
    const { runtime, writer, read } = await lagging();
    const reads: Promise<unknown>[] = [
      read('a'),
      runtime.listAll((shard, committed) => [shard.counters.get('a', committed)]),
    ];
    expect(await Promise.all(reads.map(outcome))).toEqual(['pending', 'pending']);
    writer.commit(0);
    expect(await Promise.all(reads.map(outcome))).toEqual([3, [3]]);
  });

  it('serves the loaded records, but no later ones, if they are still not committed after five seconds', async () => {
    const { runtime, clock, read } = await lagging();
    const first = read('a');
    void later(runtime.write('add', 0, add('a')));
    await clock.advance(4999);
    expect(await outcome(first)).toBe('pending');
    await clock.advance(1);
    expect(await outcome(first)).toBe(3);
    expect(await outcome(read('a'))).toBe(3);
  });

  it('does not hold the reads of metrics', async () => {
    const { runtime } = await lagging();
    const [peeked] = runtime.peekAll((shard, committed) => shard.counters.get('a', committed));
    expect(await outcome(peeked!)).toBe(3);
  });

  it.each(['resigns', 'shuts down'])('fails the waiting reads when it %s', async (event) => {
    const { runtime, read } = await lagging();
    const waiting = later(read('a'));
    if (event === 'resigns') runtime.resign(0, null);
    else runtime.stopWaiting();
    expect(await outcome(waiting)).toBe('NOT_COORDINATOR');
    expect(await outcome(read('a'))).toBe('NOT_COORDINATOR');
  });
});
