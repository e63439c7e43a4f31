/**
 * Scenarios for a `samsa-kafka/queue` worker that work with any broker. Each scenario has its own queue, so the scenarios can
 * run concurrently.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { queue, Reject } from 'samsa-kafka/queue';
import { folder } from '../../harness/install.ts';
import { fresh, until } from '../../harness/wait.ts';

/** A short lock duration that still gives a worker on a busy machine enough time to renew the lock. */
export const SHORT_LOCK_MS = 3000;

const range = (count) => Array.from({ length: count }, (_, index) => index);
const sorted = (numbers) => numbers.toSorted((a, b) => a - b);
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** A promise that resolves when `open` is called. */
function gate() {
  let open;
  const opened = new Promise((resolve) => {
    open = resolve;
  });
  return Object.assign(opened, { open });
}

/** Collects the arguments of a worker's events in arrays. */
function watch(worker) {
  const seen = { worker, completed: [], failed: [], lost: [], warning: [] };
  for (const event of ['completed', 'failed', 'lost', 'warning']) worker.on(event, (...args) => seen[event].push(args));
  seen.has = (event, count) => until(`${count} ${event}`, () => seen[event].length >= count, 60_000);
  seen.values = (event) => seen[event].map(([message]) => [message.text(), message.deliveryCount]);
  return seen;
}

/**
 * @param kind `samsa` or `kafka`
 * @param queues an array to which every opened queue is added, so that the caller can close them
 */
export function workerScenarios(kind, brokers, admin, queues) {
  const open = (options = {}, name = fresh('queue')) => {
    queues.push(queue(name, { brokers, ...options }));
    return queues.at(-1);
  };
  const lagIsGone = (jobs) =>
    until('no lag', async () => {
      const { lags } = await admin.describe(jobs.name);
      return lags.length > 0 && lags.every(({ lag }) => lag === 0);
    });

  async function stuckWorker(jobs) {
    const child = spawn(process.execPath, [folder('features/queue', 'stuck-worker.mjs'), brokers, jobs.name]);
    queues.push({ close: () => child.kill('SIGKILL') });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    const exited = once(child, 'close');
    await until('the other worker', () => output.includes('started'), 60_000);
    return { child, exited, output: () => output };
  }

  return {
    async 'messages sent before the first worker starts are delivered with their key, value and headers'() {
      const jobs = open();
      const sent = await jobs.add({ to: 'ada' }, { key: 'k', headers: { trace: 't' } });
      const seen = watch(jobs.process((message) => message.json().to));
      await seen.has('completed', 1);
      const [[message, result]] = seen.completed;
      assert.deepEqual(
        [message.topic, message.offset, message.timestamp, `${message.key}`, `${message.headers.trace}`, result],
        [jobs.name, 0, sent.timestamp, 'k', 't', 'ada'],
      );
      await lagIsGone(jobs);
      const { type, members } = await admin.describe(jobs.name);
      assert.deepEqual([type, members.map(({ clientId }) => clientId)], ['share', ['samsa-queue']]);
      await seen.worker.close();
      assert.deepEqual((await admin.describe(jobs.name)).members, []);
    },

    async 'with startAt latest, earlier messages are skipped'() {
      const jobs = open({ startAt: 'latest' });
      await jobs.send({ value: 'early' });
      const seen = watch(jobs.process(() => {}));
      await until('a later message', async () => (await jobs.send({ value: 'late' })) && seen.completed.length > 0);
      assert.equal(seen.completed[0][0].text(), 'late');
    },

    async 'three workers on four partitions handle each message once, within their concurrency limit'() {
      const name = fresh('queue');
      await admin.createTopic(name, 4);
      const jobs = open({}, name);
      await jobs.send(range(300).map((index) => ({ value: `${index}`, partition: index % 4 })));
      const all = gate();
      const running = [0, 0, 0];
      const handled = [];
      const workers = running.map((_, at) => {
        const handle = async (message) => {
          assert.ok(++running[at] <= 5);
          await all;
          handled.push(Number(message.text()));
          running[at]--;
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
    },

    async 'a busy worker does not withhold messages from other workers, in any partition'() {
      const name = fresh('queue');
      await admin.createTopic(name, 4);
      const jobs = open({}, name);
      await jobs.send(range(8).map((index) => ({ value: `${index}`, partition: index % 4 })));
      const [started, end] = [gate(), gate()];
      jobs.process(() => started.open() ?? end);
      await started;
      const other = watch(jobs.process(() => {}));
      await other.has('completed', 7);
      assert.ok(other.completed.every(([message]) => message.deliveryCount === 1));
      end.open();
    },

    async 'a message is redelivered if its handler throws'() {
      const jobs = open();
      await jobs.send({ value: 'v' });
      const seen = watch(jobs.process(({ deliveryCount }) => assert.equal(deliveryCount, 3)));
      await seen.has('completed', 1);
      assert.deepEqual(seen.values('failed'), [
        ['v', 1],
        ['v', 2],
      ]);
      assert.equal(seen.failed[0][1].code, 'ERR_ASSERTION');
    },

    async 'rejected messages and those out of attempts are dead-lettered'() {
      const name = fresh('queue');
      const jobs = open({ attempts: 2, deadLetterTopic: `dlq.${name}` }, name);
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
    },

    async 'with startAt latest, the first retried dead letter is delivered'() {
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
    },

    async 'the lock is renewed while a handler outlasts the lock duration'() {
      const jobs = open({ lockMs: SHORT_LOCK_MS });
      await jobs.send({ value: 'slow' });
      // The concurrency is 2, so the worker has a free slot and would receive the message again if its lock expired.
      const seen = watch(jobs.process(() => pause(2.2 * SHORT_LOCK_MS), { concurrency: 2 }));
      await seen.has('completed', 1);
      assert.deepEqual([seen.values('completed'), seen.lost, seen.worker.running], [[['slow', 1]], [], 0]);
    },

    async 'a handler that takes too long is aborted, and the message is redelivered'() {
      const jobs = open();
      await jobs.send({ value: 'v' });
      const handle = ({ deliveryCount }) => (deliveryCount === 1 ? gate() : undefined);
      const seen = watch(jobs.process(handle, { timeoutMs: 200 }));
      await seen.has('completed', 1);
      const [[message, error]] = seen.failed;
      assert.deepEqual([error.message, message.signal.reason], ['the handler did not finish within 200 ms', error]);
    },

    async 'close() waits for the running handler, and fetches no more messages'() {
      const jobs = open();
      await jobs.send([{ value: 'first' }, { value: 'second' }]);
      const [started, end] = [gate(), gate()];
      const seen = watch(jobs.process(() => started.open() ?? end));
      await started;
      const closed = seen.worker.close();
      end.open();
      await closed;
      assert.deepEqual(seen.values('completed'), [['first', 1]]);
      const next = watch(jobs.process(() => {}));
      await next.has('completed', 1);
      assert.deepEqual(next.values('completed'), [['second', 1]]);
    },

    async 'a paused worker receives nothing until it resumes'() {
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
      assert.deepEqual(
        [other.values('completed'), seen.values('completed')],
        [[['while paused', 1]], [['resumed', 1]]],
      );
    },

    async 'a killed worker’s message goes to another worker before its lock expires'() {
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
      const count = kind === 'kafka' ? seen.completed[0][0].deliveryCount : 2;
      assert.deepEqual(seen.values('completed'), [['v', count]]);
    },

    async 'a frozen worker loses its lock, is notified, and its process exits after close()'() {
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
    },

    async 'each committed message is delivered once from compressed and transactional batches'() {
      const jobs = open();
      const codecs = ['gzip', 'snappy', 'lz4', 'zstd'];
      for (const codec of codecs) await admin.produce(jobs.name, [`${codec} 1`, `${codec} 2`, `${codec} 3`], codec);
      await admin.transact(jobs.name, 'aborted', true);
      await admin.transact(jobs.name, 'committed', false);
      await jobs.send({ value: 'last' });
      const seen = watch(jobs.process(() => {}, { concurrency: 2 }));
      await seen.has('completed', 14);
      await lagIsGone(jobs);
      const expected = [...codecs.flatMap((codec) => [1, 2, 3].map((n) => `${codec} ${n}`)), 'committed', 'last'];
      assert.deepEqual(seen.values('completed').sort(), expected.map((text) => [text, 1]).sort());
    },

    async 'one queue reads two topics'() {
      const topics = [fresh('first'), fresh('second')];
      const jobs = open({ topics });
      for (const topic of topics) await jobs.send({ value: topic }, { topic });
      const seen = watch(jobs.process((message) => assert.equal(message.text(), message.topic)));
      await seen.has('completed', 2);
    },

    async 'usage errors have helpful messages'() {
      const failureOf = (jobs) => jobs.process(() => {}).ready();
      await assert.rejects(failureOf(open({ lockMs: 1 })), {
        error: 'INVALID_CONFIG',
        message: /\blockMs\b/,
      });
      await assert.rejects(failureOf(open({ deadLetterTopic: 'dead' })), { message: /use dlq\.dead$/ });
      // Only Samsa supports retry delays.
      await failureOf(open({ retryDelayMs: 100 })).catch(({ message }) =>
        assert.match(message, /omit .*retryDelayMs$/),
      );
      const taken = open();
      await taken.send({ value: 'v' });
      await admin.commit(taken.name, taken.name);
      const [error] = await once(
        taken.process(() => {}),
        'error',
      );
      assert.equal(error.message, `${taken.name} is already a group of another type: choose a different queue name`);
    },
  };
}
