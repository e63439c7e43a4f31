/** `samsa-kafka/queue` behaves the same on Samsa and on Apache Kafka. Each scenario has its own queue. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Queue,
  type QueueMessage,
  type QueueOptions,
  queue,
  Reject,
  type Worker,
  type WorkerEvents,
} from 'samsa-kafka/queue';
import { afterAll, describe, test, vi } from 'vitest';
import { TYPESCRIPT } from '../../harness/commands.ts';
import { folder } from '../../harness/install.ts';
import { fresh } from '../../harness/random.ts';
import { useBroker } from '../../harness/suite.ts';
import { HANG_MS, until } from '../../harness/wait.ts';
import { adminOf } from './admin.ts';

/** A short lock duration that still gives a worker on a busy machine enough time to renew the lock. */
const SHORT_LOCK_MS = 3000;
const settings = [
  `group.share.min.record.lock.duration.ms=${SHORT_LOCK_MS}`,
  'offsets.topic.num.partitions=2',
  'transaction.state.log.num.partitions=2',
  'share.coordinator.state.topic.num.partitions=2',
];

// The scenarios mostly wait, so they all run at once.
vi.setConfig({ maxConcurrency: 100, testTimeout: 2 * HANG_MS });

const range = (count: number) => Array.from({ length: count }, (_, index) => index);
const sorted = (numbers: number[]) => numbers.toSorted((a, b) => a - b);

/** A promise that resolves when `open` is called. */
function gate() {
  let open = (): void => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return Object.assign(opened, { open });
}

/** Collects the arguments of a worker's events in arrays. */
function watch<T>(worker: Worker<T>) {
  type Outcome = 'completed' | 'failed' | 'lost';
  const seen: { [Event in Outcome]: WorkerEvents<T>[Event][] } = { completed: [], failed: [], lost: [] };
  worker.on('completed', (...args) => seen.completed.push(args));
  worker.on('failed', (...args) => seen.failed.push(args));
  worker.on('lost', (...args) => seen.lost.push(args));
  worker.on('warning', () => {});
  return {
    ...seen,
    worker,
    has: (event: Outcome, count: number) => until(`${count} ${event}`, () => seen[event].length >= count),
    values: (event: Outcome) => seen[event].map(([message]) => [message.text(), message.deliveryCount]),
  };
}

describe.concurrent.each(['samsa', 'kafka'] as const)('%s', async (kind) => {
  const { address: brokers } = await useBroker({ kind, settings });
  const admin = adminOf(brokers);
  const closers: (() => unknown)[] = [];

  afterAll(async () => {
    await Promise.all(closers.map((close) => close()));
    admin.close();
  });

  const open = <T>(options: QueueOptions = {}, name = fresh('queue')) => {
    const jobs = queue<T>(name, { brokers, ...options });
    closers.push(() => jobs.close({ force: true }));
    return jobs;
  };
  const lagIsGone = (jobs: { name: string }) =>
    until('no lag', async () => {
      const { lags } = await admin.describe(jobs.name);
      return lags.length > 0 && lags.every(({ lag }) => lag === 0);
    });

  async function stuckWorker(jobs: Queue) {
    const child = spawn(process.execPath, [
      ...TYPESCRIPT,
      folder('features/queue', 'stuck-worker.ts'),
      brokers,
      jobs.name,
    ]);
    closers.push(() => child.kill('SIGKILL'));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    const exited = once(child, 'close');
    await until('the other worker', () => output.includes('started'), 60_000);
    return { child, exited, output: () => output };
  }

  test('with startAt latest, earlier messages are skipped', async () => {
    const jobs = open({ startAt: 'latest' });
    await jobs.send({ value: 'early' });
    const seen = watch(jobs.process(() => {}));
    await until('a later message', async () => (await jobs.send({ value: 'late' })) && seen.completed.length > 0);
    assert.equal(seen.completed[0]![0].text(), 'late');
  });

  test('three workers on four partitions handle each message once, within their concurrency limit', async () => {
    const name = fresh('queue');
    await admin.createTopic(name, 4);
    const jobs = open({}, name);
    await jobs.send(range(300).map((index) => ({ value: `${index}`, partition: index % 4 })));
    const all = gate();
    const running = [0, 0, 0];
    const handled: number[] = [];
    const workers = running.map((_, at) => {
      const handle = async (message: QueueMessage) => {
        assert.ok(++running[at]! <= 5);
        await all;
        handled.push(Number(message.text()));
        running[at]!--;
      };
      return watch(jobs.process(handle, { concurrency: 5 }));
    });
    await until('15 handlers', () => running.every((count) => count === 5), 60_000);
    all.open();
    await until('all', () => workers.flatMap(({ completed }) => completed).length === 300);
    assert.deepEqual(sorted(handled), range(300));
    assert.deepEqual(
      workers.flatMap(({ failed, lost }) => [...failed, ...lost]),
      [],
    );
    await lagIsGone(jobs);
  });

  test('a busy worker does not withhold messages from other workers, in any partition', async () => {
    const name = fresh('queue');
    await admin.createTopic(name, 4);
    const jobs = open({}, name);
    await jobs.send(range(8).map((index) => ({ value: `${index}`, partition: index % 4 })));
    const started = gate();
    const end = gate();
    jobs.process(() => Promise.all([started.open(), end]));
    await started;
    const other = watch(jobs.process(() => {}));
    await other.has('completed', 7);
    assert.ok(other.completed.every(([message]) => message.deliveryCount === 1));
    end.open();
  });

  test('a message is redelivered if its handler throws', async () => {
    const jobs = open();
    await jobs.send({ value: 'v' });
    const seen = watch(jobs.process(({ deliveryCount }) => assert.equal(deliveryCount, 3)));
    await seen.has('completed', 1);
    assert.deepEqual(seen.values('failed'), [
      ['v', 1],
      ['v', 2],
    ]);
    assert.ok(seen.failed[0]![1] instanceof assert.AssertionError);
  });

  test('a queue without settings keeps a rejected message, and warns only if it cannot back off', async () => {
    const jobs = open();
    await jobs.send({ value: 'v' });
    const warnings: string[] = [];
    const { worker } = watch(jobs.process(() => Promise.reject(new Reject('never'))));
    await worker.on('warning', ({ message }) => warnings.push(message)).ready();
    assert.equal(
      warnings.some((each) => each.includes('without a delay')),
      kind === 'kafka',
    );
    await until('the dead letter', async () => (await jobs.deadLetters()).length === 1);
    await open({ retryDelayMs: 0, deadLetterTopic: '' })
      .process(() => {})
      .ready();
  });

  test('a dead-letter topic that somebody else has created keeps a message at the size limit', async () => {
    const name = fresh('queue');
    await admin.createTopic(`dlq.${name}`, 1);
    const jobs = open({}, name);
    const value = 'x'.repeat(1_048_400);
    await jobs.send({ value });
    watch(jobs.process(() => Promise.reject(new Reject('never'))));
    await until('the dead letter', async () => (await jobs.deadLetters()).length === 1);
    assert.equal((await jobs.deadLetters())[0]!.text().length, value.length);
  });

  test('rejected messages and those out of attempts are dead-lettered', async () => {
    const name = fresh('queue');
    // After a delay, Kafka's header would count only the deliveries of the record in the retry topic.
    const jobs = open({ attempts: 2, retryDelayMs: 0, deadLetterTopic: `dlq.${name}` }, name);
    await jobs.send([{ value: '"rejected"' }, { value: '"failing"' }, { value: 'no JSON' }, { value: '"good"' }]);
    const seen = watch(
      jobs.process((message) => {
        if (message.json() === 'rejected') throw new Reject('never');
        if (message.json() === 'failing') throw new Error('not now');
      }),
    );
    await seen.worker.ready();
    const dead = watch(open({ topics: [`dlq.${name}`] }).process(() => {}));
    await Promise.all([dead.has('completed', 3), seen.has('completed', 1), seen.has('failed', 4)]);
    const letters = dead.completed.map(([each]) => [each.text(), `${each.headers['__dlq.errors.delivery.count']}`]);
    assert.deepEqual(letters.sort(), [
      ['"failing"', '2'],
      ['"rejected"', '1'],
      ['no JSON', '1'],
    ]);
    assert.deepEqual(seen.values('completed'), [['"good"', 1]]);
    await lagIsGone(jobs);
    const { waiting, attempts, deadLetters } = await admin.describeQueue(name);
    assert.deepEqual([waiting, attempts, deadLetters], [0, 2, 3]);
  });

  test('with startAt latest, the first retried dead letter is delivered', async () => {
    const name = fresh('queue');
    const jobs = open({ startAt: 'latest', deadLetterTopic: `dlq.${name}` }, name);
    let isBroken = true;
    const seen = watch(
      jobs.process((message) => {
        if (message.text() === 'job' && isBroken) throw new Reject('broken');
      }),
    );
    const hasStarted = async () => (await jobs.send({ value: 'probe' })) && seen.completed.length > 0;
    await until('a first message', hasStarted, 60_000);
    await jobs.send({ value: 'job' });
    await until('the dead letter', async () => (await jobs.deadLetters()).length === 1);
    isBroken = false;
    assert.equal(await jobs.retryDeadLetters('all'), 1);
    await until('the retried job', () => seen.completed.some(([message]) => message.text() === 'job'));
  });

  test('the lock is renewed while a handler outlasts the lock duration', async () => {
    const jobs = open({ lockMs: SHORT_LOCK_MS });
    await jobs.send({ value: 'slow' });
    // The concurrency is 2, so the worker has a free slot and would receive the message again if its lock expired.
    const seen = watch(jobs.process(() => sleep(2.2 * SHORT_LOCK_MS), { concurrency: 2 }));
    await seen.has('completed', 1);
    assert.deepEqual([seen.values('completed'), seen.lost, seen.worker.running], [[['slow', 1]], [], 0]);
  });

  test('a handler that takes too long is aborted, and the message is redelivered', async () => {
    const jobs = open();
    await jobs.send({ value: 'v' });
    const handle = ({ deliveryCount }: QueueMessage) => (deliveryCount === 1 ? gate() : undefined);
    const seen = watch(jobs.process(handle, { timeoutMs: 200 }));
    await seen.has('completed', 1);
    const [message, error] = seen.failed[0]!;
    assert.deepEqual([error.message, message.signal.reason], ['the handler did not finish within 200 ms', error]);
  });

  test('close() waits for the running handler, and fetches no more messages', async () => {
    const jobs = open();
    await jobs.send([{ value: 'first' }, { value: 'second' }]);
    const started = gate();
    const end = gate();
    const seen = watch(jobs.process(() => Promise.all([started.open(), end])));
    await started;
    const closed = seen.worker.close();
    end.open();
    await closed;
    assert.deepEqual(seen.values('completed'), [['first', 1]]);
    const next = watch(jobs.process(() => {}));
    await next.has('completed', 1);
    assert.deepEqual(next.values('completed'), [['second', 1]]);
  });

  test('a paused worker receives nothing until it resumes', async () => {
    const jobs = open();
    const seen = watch(jobs.process(() => {}, { concurrency: 3 }));
    await seen.worker.ready();
    await seen.worker.pause();
    await jobs.send({ value: 'while paused' });
    const other = watch(jobs.process(() => {}));
    await other.has('completed', 1);
    await other.worker.close();
    await jobs.send({ value: 'resumed' });
    seen.worker.resume();
    await seen.has('completed', 1);
    assert.deepEqual([other.values('completed'), seen.values('completed')], [[['while paused', 1]], [['resumed', 1]]]);
  });

  test('a killed worker’s message goes to another worker before its lock expires', async () => {
    const jobs = open();
    await jobs.send({ value: 'v' });
    await admin.setGroupConfig(jobs.name, 'share.record.lock.duration.ms', '60000');
    const { child } = await stuckWorker(jobs);
    const seen = watch(jobs.process(() => {}));
    await seen.worker.ready();
    child.kill('SIGKILL');
    await until('the message', () => seen.completed.length > 0, 30_000);
    // Apache Kafka does not guarantee an exact delivery count (KIP-932), and has been seen to report 1 here on a busy
    // machine.
    const count = kind === 'kafka' ? seen.completed[0]![0].deliveryCount : 2;
    assert.deepEqual(seen.values('completed'), [['v', count]]);
  });

  test('a frozen worker loses its lock, is notified, and its process exits after close()', async () => {
    const jobs = open();
    await jobs.send({ value: 'v' });
    await admin.setGroupConfig(jobs.name, 'share.record.lock.duration.ms', `${SHORT_LOCK_MS}`);
    const { child, exited, output } = await stuckWorker(jobs);
    child.kill('SIGSTOP');
    const frozenAtMs = performance.now();
    const seen = watch(jobs.process(() => {}));
    await seen.has('completed', 1);
    // The worker's lock timer starts when the message arrives, so it expires later than the broker's timer. Wait
    // until it has expired. Otherwise the worker would renew the lock, and Apache Kafka confirms a renewal even for a
    // message that is already finished.
    await until('the worker to lose its lock', () => performance.now() - frozenAtMs > SHORT_LOCK_MS);
    child.kill('SIGCONT');
    assert.deepEqual(await exited, [0, null]);
    assert.deepEqual([seen.values('completed'), output()], [[['v', 2]], 'started\nlost INVALID_RECORD_STATE\n']);
  });

  test('each committed message is delivered once from compressed and transactional batches', async () => {
    const jobs = open();
    const codecs = ['gzip', 'snappy', 'lz4', 'zstd'] as const;
    for (const codec of codecs) await admin.produce(jobs.name, [`${codec} 1`, `${codec} 2`, `${codec} 3`], codec);
    await admin.transact(jobs.name, 'aborted', true);
    await admin.transact(jobs.name, 'committed', false);
    await jobs.send({ value: 'last' });
    const seen = watch(jobs.process(() => {}, { concurrency: 2 }));
    await seen.has('completed', 14);
    await lagIsGone(jobs);
    const expected = [...codecs.flatMap((codec) => [1, 2, 3].map((n) => `${codec} ${n}`)), 'committed', 'last'];
    assert.deepEqual(seen.values('completed').sort(), expected.map((text) => [text, 1]).sort());
  });

  test('one queue reads two topics', async () => {
    const topics = [fresh('first'), fresh('second')];
    const jobs = open({ topics });
    for (const topic of topics) await jobs.send({ value: topic }, { topic });
    const seen = watch(jobs.process((message) => assert.equal(message.text(), message.topic)));
    await seen.has('completed', 2);
  });

  test('usage errors have helpful messages', async () => {
    const failureOf = (jobs: Queue) => jobs.process(() => {}).ready();
    await assert.rejects(failureOf(open({ lockMs: 1 })), {
      error: 'INVALID_CONFIG',
      message: /\blockMs\b/,
    });
    await assert.rejects(failureOf(open({ deadLetterTopic: 'dead' })), { message: /use dlq\.dead$/ });
    // Only Samsa supports retry delays.
    await failureOf(open({ retryDelayMs: 100 })).catch(({ message }) => assert.match(message, /omit .*retryDelayMs$/));
    const taken = open();
    await taken.send({ value: 'v' });
    await admin.commit(taken.name, taken.name);
    const [error] = await once(
      taken.process(() => {}),
      'error',
    );
    assert.equal(error.message, `${taken.name} is already a group of another type: choose a different queue name`);
  });

  // A closing worker allows only 2 s for leaving its group, so this runs after the others, which keep the machine busy.
  test('messages sent before the first worker starts are delivered with their key, value and headers', {
    concurrent: false,
  }, async () => {
    const jobs = open<{ to: string }>();
    const sent = await jobs.add({ to: 'ada' }, { key: 'k', headers: { trace: 't' } });
    const seen = watch(jobs.process((message) => message.json().to));
    await seen.has('completed', 1);
    const [message, result] = seen.completed[0]!;
    assert.deepEqual(
      [message.topic, message.offset, message.timestamp, `${message.key}`, `${message.headers.trace}`, result],
      [jobs.name, 0, sent.timestamp, 'k', 't', 'ada'],
    );
    await lagIsGone(jobs);
    const { type, members } = await admin.describe(jobs.name);
    assert.deepEqual([type, members.map(({ clientId }) => clientId)], ['share', ['samsa-queue']]);
    await seen.worker.close();
    assert.deepEqual((await admin.describe(jobs.name)).members, []);
  });
});
