import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { batches } from '../../../protocol/records/batch.ts';
import { type BatchOptions, buildBatch } from '../../../protocol/records/builder.ts';
import { WaitingAppends } from '../../../src/broker/log/appends/waiting-appends.ts';
import type { AppendInfo, AppendOrigin, Log, LogOptions } from '../../../src/broker/log/log.ts';
import type { LogConfig } from '../../../src/broker/log/log-config.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import {
  type Executor,
  ExecutorError,
  type Job,
  type RunOptions,
} from '../../../src/common/platform/workers/executor.ts';
import { seeds } from '../../support/long.ts';
import { append, batch, DIRECTORY, marker, NOW, openLog, readAll, valuesIn } from './fixture.ts';

/**
 * An executor that holds back every job until the test completes it, so that the test controls the order in which jobs
 * finish.
 */
class HeldExecutor implements Executor {
  readonly held: {
    readonly finish: () => void;
    readonly fail: (error: Error) => void;
    readonly signal: AbortSignal | undefined;
  }[] = [];

  run<Input, Output>(job: Job<Input, Output>, input: Input, { signal }: RunOptions = {}): Promise<Output> {
    return new Promise((resolve, reject) => {
      signal?.addEventListener('abort', () => reject(signal.reason), { once: true });
      const finish = (): void => {
        try {
          const step = job.run(input).next();
          if (step.done === true) resolve(step.value);
        } catch (error) {
          reject(error);
        }
      };
      this.held.push({ finish, fail: reject, signal });
    });
  }

  async close(): Promise<void> {}
}

async function bench(config: Partial<LogConfig> = {}, options: Partial<LogOptions> = {}) {
  const executor = new HeldExecutor();
  return { executor, ...(await openLog({ compressionType: 'gzip', ...config }, { executor, ...options })) };
}

const LARGE_BYTES = 40_000;

/** A single-record batch that is too large to recompress on the event loop. */
function large(name: string, options: BatchOptions = {}): Buffer {
  return batch([name.padEnd(LARGE_BYTES, '.')], options);
}

function idempotent(name: string, baseSequence: number): Buffer {
  return large(name, { producerId: 5, producerEpoch: 0, baseSequence });
}

async function turns(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
}

function delayed(): Buffer {
  const headers = [{ key: 'samsa-delay-ms', value: Buffer.from('1000') }];
  return buildBatch([{ timestamp: NOW, key: null, value: Buffer.alloc(LARGE_BYTES), headers }]);
}

const urgent = (log: Log, records: Buffer, origin: AppendOrigin = 'client', leaderEpoch = 0) =>
  new Promise<AppendInfo>((appended, refused) =>
    log.startAppend(records, { leaderEpoch, origin }, { appended, refused, isUrgent: true }),
  );
const names = async (log: Log) =>
  (await readAll(log)).map(([offset, value]) => `${offset}:${value.replace(/\.+$/, '')}`);
const offsets = (infos: readonly AppendInfo[]) => infos.map(({ baseOffset }) => baseOffset);
const errorOf = (promise: Promise<unknown>) =>
  promise.then(
    () => 'none',
    (failure) => failure.error ?? failure.message,
  );

describe('appends that are recompressed in a worker', () => {
  it('keep their arrival order relative to small appends that need no worker, even if those are ready first', async () => {
    const { log, executor } = await bench();
    const infos = Promise.all(
      [large('a'), batch(['b']), large('c'), large('d'), batch(['e'])].map((each) => append(log, each)),
    );
    await turns();
    expect(executor.held.length).toBe(3);
    expect(log.logEndOffset).toBe(0);
    executor.held[2]!.finish();
    await turns();
    expect(log.logEndOffset).toBe(0);
    executor.held[0]!.finish();
    await turns();
    expect(log.logEndOffset).toBe(2);
    executor.held[1]!.finish();
    expect(offsets(await infos)).toEqual([0, 1, 2, 3, 4]);
    expect(await names(log)).toEqual(['0:a', '1:b', '2:c', '3:d', '4:e']);
    log.updateHighWatermark(5);
    const { records: stored } = await log.read(0, { maxBytes: 1e6, minOneMessage: true, isolation: 'logEnd' });
    expect([...batches(Buffer.concat(stored))].map(({ compression }) => compression)).toEqual(Array(5).fill('gzip'));
  });

  it('can fail without affecting other appends or using up an offset', async () => {
    const { log, executor } = await bench({ maxMessageBytes: 1_000_000 });
    const broken = large('b', { compression: 'none' });
    broken.writeUInt8(broken[70]! ^ 1, 70);
    const [first, corrupt, third, fourth] = [large('a'), broken, large('c'), large('d')].map((each) =>
      append(log, each).then(
        ({ baseOffset }) => baseOffset,
        (failure) => failure.error,
      ),
    );
    executor.held[3]!.finish();
    executor.held[2]!.fail(new ExecutorError('WORKER_DIED', 'the worker thread died'));
    executor.held[1]!.finish();
    executor.held[0]!.finish();
    // Errors in the batch header or checksum are reported in preference to other errors, just as they are when no
    // worker is used.
    expect([await first, await corrupt, await third, await fourth]).toEqual([
      0,
      'CORRUPT_MESSAGE',
      'UNKNOWN_SERVER_ERROR',
      1,
    ]);
    expect(await names(log)).toEqual(['0:a', '1:d']);
  });

  it('are recompressed on the event loop if no worker is available', async () => {
    const { log, executor } = await bench();
    const stopping = append(log, batch(['a'.repeat(500_000)]));
    executor.held[0]!.fail(new ExecutorError('EXECUTOR_CLOSED', 'the broker stops'));
    expect(await stopping).toMatchObject({ baseOffset: 0 });
  });

  it.each<Partial<LogConfig>>([
    { retentionMs: 1e9 },
    { compressionType: 'zstd' },
    { messageTimestampType: 'LogAppendTime' },
  ])('are appended in order, under the config of their arrival, if %o is set while they wait', async (change) => {
    const { log, executor } = await bench();
    const sent = ['a', 'b', 'c'].map((name) => append(log, batch([name.padEnd(500_000, '.')], { compression: 'lz4' })));
    log.updateConfig({ ...log.config, ...change });
    for (const { finish } of executor.held) finish();
    expect((await Promise.all(sent)).map(({ logAppendTimeMs }) => logAppendTimeMs)).toEqual([-1, -1, -1]);
    expect(await names(log)).toEqual(['0:a', '1:b', '2:c']);
  });

  it('are deduplicated by sequence number, and rejected after a sequence gap', async () => {
    const { log, executor } = await bench();
    const sent = [
      append(log, idempotent('a', 0)),
      append(log, idempotent('a', 0)),
      append(log, idempotent('b', 1)),
      append(log, idempotent('c', 2)),
      append(log, idempotent('d', 3)),
    ];
    const outcomes = Promise.all(
      sent.map((each) =>
        each.then(
          ({ baseOffset, isDuplicate }) => `${baseOffset}${isDuplicate ? ' again' : ''}`,
          (failure) => failure.error,
        ),
      ),
    );
    // The third batch fails, which leaves a sequence gap, so the fourth must be rejected.
    executor.held[2]!.fail(new ExecutorError('WORKER_DIED', 'the worker thread died'));
    for (const at of [4, 3, 1, 0]) executor.held[at]!.finish();
    expect(await outcomes).toEqual([
      '0',
      '0 again',
      'UNKNOWN_SERVER_ERROR',
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
    ]);
    const again = [append(log, idempotent('b', 1)), append(log, idempotent('c', 2))];
    executor.held[6]!.finish();
    executor.held[5]!.finish();
    expect(offsets(await Promise.all(again))).toEqual([1, 2]);
    expect(await names(log)).toEqual(['0:a', '1:b', '2:c']);
  });

  it.each<[string, (log: Log) => Promise<unknown>]>([
    ['retention', (log) => log.deleteOldSegments()],
    ['truncation', (log) => log.truncateTo(0)],
    ['DeleteRecords', (log) => log.saveManifest()],
    ['settled()', (log) => log.settled()],
    [
      "a coordinator's append",
      (log) => log.appendAsLeader(marker('abort', 9), { leaderEpoch: 0, origin: 'coordinator' }),
    ],
  ])('do not hold up %s', async (_, task) => {
    const { log, executor } = await bench();
    const sent = Promise.all([append(log, large('a')), append(log, batch(['b']))]);
    await task(log);
    executor.held[0]!.finish();
    await sent;
    expect(await valuesIn(log)).toEqual(['a'.padEnd(LARGE_BYTES, '.'), 'b']);
  });

  it.each<[string, (log: Log) => unknown, string]>([
    ['closed', (log) => log.close(), 'NOT_LEADER_OR_FOLLOWER'],
    ['deleted', (log) => log.moveAway(`${DIRECTORY}-delete`), 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['in a new epoch', (log) => log.beginEpoch(1, 'follower'), 'NOT_LEADER_OR_FOLLOWER'],
  ])('are rejected, and their jobs aborted, once the log is %s', async (_, end, error) => {
    const { log, executor } = await bench();
    const outcomes = [errorOf(append(log, large('a'))), errorOf(urgent(log, large('b')))];
    await turns();
    outcomes.push(errorOf(append(log, large('c'))));
    await end(log);
    expect(await Promise.all(outcomes)).toEqual([error, error, error]);
    expect(executor.held.map(({ signal }) => signal?.aborted)).toEqual([true, true, true]);
    expect(log.logEndOffset).toBe(0);
  });

  it("complete before later tasks if they are a coordinator's", async () => {
    const { log, executor } = await bench();
    for (const records of [large('a'), batch(['b'])]) {
      void log.appendAsLeader(records, { leaderEpoch: 0, origin: 'coordinator' });
    }
    const settled = log.settled().then(() => names(log));
    await turns();
    executor.held[0]!.finish();
    expect(await settled).toEqual(['0:a', '1:b']);
  });

  it('keep their order if one turns out to need a worker after it has waited', async () => {
    const { log, executor, clock } = await bench({ compressionType: 'producer' });
    const noise = () => batch([randomBytes(LARGE_BYTES).toString('hex')], { compression: 'gzip' });
    const order: number[] = [];
    for (const [at, records] of [noise(), delayed(), batch(['a']), noise(), batch(['b'])].entries()) {
      const listener = { scheduled() {}, appended: () => void order.push(at), refused() {} };
      log.startAppend(records, { leaderEpoch: 0, origin: 'client' }, listener);
    }
    for (const [job, expected] of [
      [0, [0]],
      [1, [0]],
      [2, [0, 1, 2, 3, 4]],
    ] as const) {
      await turns();
      executor.held[job]!.finish();
      await turns();
      await clock.advance(1);
      await turns();
      expect(order).toEqual(expected);
    }
  });

  it('move to the successor of their log, ahead of its new appends and markers', async () => {
    const { log, executor } = await bench();
    const { log: successor } = await bench(log.config);
    successor.updateConfig(log.config);
    const transactional = large('aborted', { producerId: 5, producerEpoch: 0, baseSequence: 0, isTransactional: true });
    const sent = [append(log, large('a')), append(log, transactional)];
    const handedOver = log.handOver(async () => successor);
    const retention = log.deleteOldSegments();
    sent.push(append(log, batch(['b'])));
    await handedOver;
    sent.push(append(successor, batch(['c'])));
    const outcomes = Promise.all(sent.map(errorOf));
    await urgent(successor, marker('abort', 5), 'coordinator');
    await retention;
    await log.moveAway(`${DIRECTORY}-delete`);
    await log.abandon();
    for (const { finish } of executor.held) finish();
    expect(await outcomes).toEqual(['none', 'REQUEST_TIMED_OUT', 'none', 'none']);
    expect(await names(successor)).toEqual(['1:a', '2:b', '3:c']);
  });

  it('are rejected without waiting for a worker when the log is abandoned or its disk fails', async () => {
    const ended = await bench();
    const waiting = errorOf(append(ended.log, large('a')));
    await turns();
    await ended.log.abandon();
    expect(await waiting).toBe('NOT_LEADER_OR_FOLLOWER');

    const offline = await bench();
    const lost = errorOf(append(offline.log, large('a')));
    await turns();
    offline.log.takeOffline();
    expect(await lost).toBe('KAFKA_STORAGE_ERROR');
  });

  it('produce the same log as appends that use no worker, for any sequence of operations', {
    tags: 'both',
  }, async () => {
    for (const seed of seeds(3, 15)) {
      const random = seededRandom(seed);
      const config = { compressionType: seed % 2 === 0 ? ('gzip' as const) : ('zstd' as const), segmentBytes: 60_000 };
      const there = await bench(config);
      const here = await openLog(config);
      const outcomes: [Promise<string>, Promise<string>][] = [];
      let sequence = 0;
      const both = (act: (log: Log) => Promise<unknown>): void => {
        const [one, other] = [there.log, here.log].map((log) =>
          act(log).then(JSON.stringify, (failure) => `${failure.error} ${failure.message}`),
        );
        outcomes.push([one!, other!]);
      };
      for (let step = 0; step < 60; step++) {
        const chance = random.float();
        if (chance < 0.12) {
          // Tasks do not wait for workers, so both logs must reach the same state first.
          for (const { finish } of there.executor.held.splice(0)) finish();
          await Promise.all(outcomes.flat());
        }
        if (chance < 0.08) {
          const offset = Math.floor(random.float() * 40);
          both((log) => log.truncateTo(offset));
        } else if (chance < 0.12) {
          both((log) => log.deleteOldSegments());
        } else {
          const sent = anyBatch(random.float, step, () => {
            const wrong = random.float() < 0.1 ? Math.floor(random.float() * 3) : 0;
            return sequence++ - wrong;
          });
          both((log) => append(log, Buffer.from(sent)));
        }
        while (there.executor.held.length > 0 && random.float() < 0.6) {
          there.executor.held.splice(Math.floor(random.float() * there.executor.held.length), 1)[0]!.finish();
        }
        if (random.float() < 0.3) await turns();
      }
      for (const { finish } of there.executor.held.splice(0)) finish();
      for (const [one, other] of outcomes) expect(await one, `seed ${seed}`).toBe(await other);
      await Promise.all([there.log.close(), here.log.close()]);
      const files = async (fs: typeof here.fs) => {
        const listed = (await fs.list(DIRECTORY)).map(({ name }) => name).sort();
        return Promise.all(
          listed.map(async (name) => `${name} ${(await fs.readFile(`${DIRECTORY}/${name}`)).toString('hex')}`),
        );
      };
      expect((await files(there.fs)).join('\n') === (await files(here.fs)).join('\n'), `files of seed ${seed}`).toBe(
        true,
      );
    }
  });
});

describe('an urgent append', () => {
  it('overtakes batches that wait for a worker and those behind them, which keep their order', async () => {
    const { log, executor } = await bench();
    const others = [append(log, large('a')), log.settled(), log.deleteOldSegments(), append(log, batch(['b']))];
    await turns();
    void urgent(log, batch(['c']));
    await turns();
    expect(await names(log)).toEqual(['0:c']);
    executor.held[0]!.finish();
    await Promise.all(others);
    expect(await names(log)).toEqual(['0:c', '1:a', '2:b']);
  });

  it('waits for its own preparation, but not for that of another urgent append', async () => {
    const { log, executor } = await bench();
    for (const name of ['a', 'b']) void urgent(log, large(name));
    await turns();
    executor.held[1]!.finish();
    await turns();
    expect(await names(log)).toEqual(['0:b']);
  });

  it('overtakes a batch whose need for a worker is found only when it is validated', async () => {
    const { log, executor, clock } = await bench({ compressionType: 'producer' });
    const listener = { scheduled() {}, appended() {}, refused() {} };
    log.startAppend(delayed(), { leaderEpoch: 0, origin: 'client' }, listener);
    const last = append(log, batch(['a']));
    void urgent(log, batch(['b']));
    await turns();
    await clock.advance(1);
    await turns();
    expect(await names(log)).toEqual(['0:b']);
    executor.held[0]!.finish();
    await last;
    expect(await valuesIn(log)).toEqual(['b', 'a']);
  });

  it('follows the start of its leader epoch, which does not wait for the batches of the previous one', async () => {
    const { log } = await bench();
    const events: unknown[] = [];
    void errorOf(append(log, large('a'))).then((error) => events.push(error));
    await turns();
    log.beginEpoch(1, 'leader', (startOffset) => events.push(startOffset));
    void urgent(log, batch(['b']), 'client', 1);
    await turns();
    expect(new Set(events)).toEqual(new Set(['NOT_LEADER_OR_FOLLOWER', 0]));
    expect(await names(log)).toEqual(['0:b']);
  });

  it("does not let a batch that its marker overtook join the producer's next transaction", async () => {
    const { log, executor } = await bench();
    const verify = (producerId: number, baseSequence: number) =>
      log.producers.beginVerification({ producerId, producerEpoch: 0, baseSequence }, false, 0)!.end();
    const write = (name: string, producerId: number) =>
      log.appendAsLeader(large(name, { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true }), {
        leaderEpoch: 0,
        origin: 'client',
        mustBeVerified: true,
      });
    verify(5, 0);
    verify(6, 0);
    const outcomes = Promise.all([errorOf(write('aborted', 5)), errorOf(write('other', 6))]);
    void urgent(log, marker('abort', 5), 'coordinator');
    await turns();
    expect(log.logEndOffset).toBe(1);
    verify(5, 1);
    for (const { finish } of executor.held) finish();
    expect(await outcomes).toEqual(['REQUEST_TIMED_OUT', 'none']);
    expect(await names(log)).toEqual(['1:other']);
  });

  it("does not let a batch that waits behind its marker join the producer's next transaction", async () => {
    const { log, executor } = await bench();
    const producer = { producerId: 5, producerEpoch: 0, baseSequence: 0, isTransactional: true };
    log.producers.beginVerification(producer, false, 0)!.end();
    const ended = urgent(log, marker('abort', 5), 'coordinator');
    const source = { leaderEpoch: 0, origin: 'client', mustBeVerified: true } as const;
    const outcome = errorOf(log.appendAsLeader(large('aborted', producer), source));
    await ended;
    await turns();
    log.producers.beginVerification(producer, false, 0)!.end();
    executor.held[0]!.finish();
    expect(await outcome).toBe('REQUEST_TIMED_OUT');
  });
});

it('a long line is not moved as a whole for each batch that has to wait again', async () => {
  const count = 2000;
  let moved = 0;
  let appended = 0;
  type Append = { preparation: { done: Promise<void> | undefined } | undefined; listener: object };
  const prepare = (append: Append): void => {
    const done = Promise.resolve().then(() => {
      append.preparation = { done: undefined };
    });
    append.preparation = { done };
  };
  let queue: unknown = Promise.resolve();
  const waiting = new WaitingAppends<Append>({
    isObsolete: () => false,
    enqueue: (task) => {
      queue = Promise.resolve(queue).then(task);
    },
    appendAll(appends) {
      for (const append of appends) {
        moved++;
        if (waiting.hold(append)) continue;
        if (append.preparation === undefined) prepare(append);
        if (!waiting.hold(append)) appended++;
      }
      return undefined;
    },
  });
  const appends = Array.from({ length: count }, (): Append => ({ preparation: undefined, listener: {} }));
  prepare(appends[0]!);
  for (const append of appends) waiting.hold(append);
  await turns();
  expect(appended).toBe(count);
  expect(moved).toBeLessThan(count * 300);
});

it("a mirror partition rejects a client's batch without preparing it", async () => {
  const { log, executor } = await bench({ mirror: { mirror: 'm', source: 's', isStopping: false, error: null } });
  const outcome = errorOf(append(log, large('a')));
  expect(executor.held).toEqual([]);
  expect(await outcome).toBe('POLICY_VIOLATION');
});

/** A random batch: large or small, any codec, idempotent or not, and occasionally with a corrupt byte. */
function anyBatch(float: () => number, step: number, nextSequence: () => number): Buffer {
  const compression = (['none', 'gzip', 'lz4'] as const)[Math.floor(float() * 3)]!;
  const values = Array.from(
    { length: 1 + Math.floor(float() * 3) },
    (_, at) =>
      `${step}-${at}-${Array.from({ length: Math.floor(float() * 3000) }, () => float().toString(36).slice(2, 8)).join('')}`,
  );
  const producer = float() < 0.5 ? { producerId: 9, producerEpoch: 0, baseSequence: nextSequence() } : {};
  const made = batch(values, { compression, ...producer });
  if (float() < 0.1) {
    const at = 21 + Math.floor(float() * (made.length - 21));
    made[at] = made[at]! ^ (1 << Math.floor(float() * 8));
  }
  return made;
}

it('an uncompressed batch with few records is validated on the event loop, not in a worker', async () => {
  const { log, executor } = await bench({ compressionType: 'uncompressed' });
  const appended = append(log, large('a'));
  expect(executor.held).toEqual([]);
  expect(await appended).toMatchObject({ baseOffset: 0 });
});
