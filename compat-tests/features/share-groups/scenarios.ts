/**
 * The behaviour expected of a share consumer, for any client and any broker. The cases are modelled on Apache Kafka's
 * `ShareConsumerTest`, which is not published as a jar. To prove that no further records are delivered, a scenario
 * waits for a final "end" record or for a lag of 0.
 */

import assert from 'node:assert/strict';
import { until } from '../../harness/wait.ts';
import { type Configs, numbered, once, Queue, type TopicOptions } from './queue.ts';
import type { AckType, OpenOptions, ShareClient, Worker } from './workers.ts';

const INVALID_RECORD_STATE = 121;
const HOUR_MS = 3_600_000;

interface Context {
  /** Creates a topic, and a share group that starts at its first record. */
  queue(configs?: Configs, options?: TopicOptions): Promise<Queue>;
  /** Opens a share consumer. */
  open(queue: Queue, options?: OpenOptions): Promise<Worker>;
  readonly leader: number | undefined;
}

type Scenario = (context: Context) => Promise<void>;

export const scenarios: Record<string, Scenario> = {
  async 'implicitly accepted records stay accepted'({ queue, open }) {
    const q = await queue();
    await q.send(numbered(10));
    const first = await open(q, { mode: 'implicit' });
    assert.deepEqual(await first.take(10), once(numbered(10)));
    await q.drained();
    await first.close();
    await q.send(['end']);
    assert.deepEqual(await (await open(q)).take(1), ['end#1']);
  },

  async 'released records are redelivered, accepted and rejected ones are not'({ queue, open }) {
    for (const compression of ['none', 'gzip'] as const) {
      const q = await queue();
      await q.send(numbered(6), { compression });
      const worker = await open(q);
      const types: Record<string, AckType> = { 'r1#1': 'RELEASE', 'r2#1': 'REJECT', 'r4#1': 'RELEASE' };
      assert.deepEqual(await worker.take(8, ({ seen }) => types[seen] ?? 'ACCEPT'), [
        ...once(numbered(6)),
        'r1#2',
        'r4#2',
      ]);
      await q.drained();
    }
  },

  async 'a record is archived at the delivery limit'({ queue, open }) {
    const q = await queue({ 'share.delivery.count.limit': 3 });
    await q.send(['bad']);
    const worker = await open(q);
    assert.deepEqual(await worker.take(3, () => 'RELEASE'), ['bad#1', 'bad#2', 'bad#3']);
    await q.send(['end']);
    assert.deepEqual(await worker.take(1), ['end#1']);
    await q.drained();
  },

  async 'a closing worker releases its unacknowledged records'({ queue, open }) {
    const q = await queue();
    await q.send(numbered(3));
    const first = await open(q, { limit: 10 });
    const records = await first.next();
    await first.finish(records.slice(1, 2));
    await q.reaches(/^0\+2$/);
    await first.close();
    assert.deepEqual(await (await open(q)).take(2), ['r0#2', 'r2#2']);
  },

  async 'after its lock has expired, a record goes to another worker and cannot be acknowledged'({ queue, open }) {
    const q = await queue({ 'share.record.lock.duration.ms': 1000 });
    await q.send(['slow']);
    const first = await open(q, { limit: 10 });
    const records = await first.next();
    // Raise the lock duration, so that the next lock does not expire on a slow machine.
    await q.configure({ 'share.record.lock.duration.ms': 30_000 });
    const second = await open(q, { limit: 10 });
    const again = await second.next();
    assert.deepEqual(
      again.map(({ seen }) => seen),
      ['slow#2'],
    );
    await first.ack('ACCEPT', records);
    assert.deepEqual(await first.commit(), [INVALID_RECORD_STATE]);
    await second.finish(again);
    await q.drained();
  },

  async 'a renewal restarts the lock timeout'({ queue, open }) {
    const q = await queue({ 'share.record.lock.duration.ms': 60_000 });
    await q.send(['long']);
    const worker = await open(q, { limit: 10 });
    const records = await worker.next();
    // A renewal uses the lock timeout that is currently configured. Shortening the timeout lets the test verify this
    // without racing against the old timeout.
    await q.configure({ 'share.record.lock.duration.ms': 1000 });
    const startMs = Date.now();
    await worker.finish(records, () => 'RENEW');
    assert.deepEqual(
      (await (await open(q, { limit: 10 })).next()).map(({ seen }) => seen),
      ['long#2'],
    );
    assert.ok(Date.now() - startMs >= 1000);
  },

  async 'a strict record limit splits a batch'({ queue, open }) {
    const q = await queue();
    await q.send(numbered(10));
    const first = await open(q, { limit: 4 });
    const second = await open(q, { limit: 4 });
    const held = await first.next();
    assert.deepEqual(
      held.map(({ seen }) => seen),
      once(numbered(4)),
    );
    assert.deepEqual(await second.take(6), once(numbered(6, 4)));
    await q.reaches(/^0\+4$/);
    await first.finish(held);
    await q.drained();
  },

  async 'no more records are in flight than the group allows'({ queue, open }) {
    const q = await queue({ 'share.partition.max.record.locks': 100 });
    for (let from = 0; from < 150; from += 50) await q.send(numbered(50, from));
    const first = await open(q, { limit: 500 });
    const held = await first.next();
    assert.deepEqual(
      held.map(({ seen }) => seen),
      once(numbered(100)),
    );
    await first.finish(held);
    assert.deepEqual(await first.take(50), once(numbered(50, 100)));
  },

  async 'by default a group starts at the log end'({ queue, open }) {
    const q = await queue({ 'share.auto.offset.reset': 'latest' });
    await q.send(['old']);
    const worker = await open(q);
    // The group starts at whatever the log end offset is when it first fetches. The test cannot observe that moment, so
    // it keeps producing until a record arrives.
    const records = await until('a new record', async () => {
      await q.send(['new']);
      const polled = await worker.poll();
      return polled.length > 0 && polled;
    });
    assert.deepEqual([...new Set(records.map(({ seen }) => seen))], ['new#1']);
  },

  async 'a group can start from a duration in the past'({ queue, open }) {
    const q = await queue({ 'share.auto.offset.reset': 'by_duration:PT1H' });
    await q.send(['old'], { timestamp: Date.now() - 2 * HOUR_MS });
    await q.send(['recent'], { timestamp: Date.now() - HOUR_MS / 2 });
    assert.deepEqual(await (await open(q)).take(1), ['recent#1']);
  },

  async 'read_committed waits for transactions and skips aborted ones; read_uncommitted does not'({ queue, open }) {
    const q = await queue({ 'share.isolation.level': 'read_committed' });
    await q.send(['before']);
    const endFirst = await q.sendInTransaction(['aborted']);
    const endSecond = await q.sendInTransaction(['committed']);
    const worker = await open(q);
    assert.deepEqual(await worker.take(1), ['before#1']);
    await endFirst(false);
    await endSecond(true);
    assert.deepEqual(await worker.take(1), ['committed#1']);
    await q.send(['end']);
    assert.deepEqual(await worker.take(1), ['end#1']);
    const other = new Queue(q.address, q.topic, `${q.group}-uncommitted`);
    await other.configure({ 'share.auto.offset.reset': 'earliest' });
    assert.deepEqual(await (await open(other)).take(4), once(['before', 'aborted', 'committed', 'end']));
  },

  async 'deleted records are not delivered'({ queue, open }) {
    const q = await queue();
    await q.send(numbered(5));
    const first = await open(q, { limit: 10 });
    await first.next();
    await first.close();
    await q.send(numbered(5, 5));
    await q.deleteRecords(5);
    assert.deepEqual(await (await open(q)).take(5), once(numbered(5, 5)));
    await q.drained();
  },

  async 'three workers share two partitions, and each record is delivered once'({ queue, open }) {
    const q = await queue({}, { partitions: 2 });
    const workers = [await open(q), await open(q), await open(q)];
    await until('partitions for all', async () => {
      for (const worker of workers) await worker.poll();
      const { members, groupEpoch } = await q.describe();
      const isReady = ({ memberEpoch, assignment }: (typeof members)[number]) =>
        memberEpoch === groupEpoch && assignment.topicPartitions.length > 0;
      return members.length === 3 && members.every(isReady);
    });
    const seen: string[] = [];
    let sent = 0;
    await until('all records', async () => {
      for (const partition of sent < 200 ? [0, 1] : []) {
        await q.send(numbered(20, sent), { partition });
        sent += 20;
      }
      for (const worker of workers) {
        const records = await worker.poll();
        seen.push(...records.map((record) => record.seen));
        await worker.finish(records);
      }
      return seen.length >= 200;
    });
    assert.deepEqual(seen.sort(), once(numbered(200)).sort());
    await q.drained();
  },

  async 'a new partition is read from its beginning'({ queue, open, leader }) {
    const q = await queue({ 'share.auto.offset.reset': 'latest' });
    await q.alterOffset(0);
    await q.send(['first']);
    const worker = await open(q);
    assert.deepEqual(await worker.take(1), ['first#1']);
    await worker.close();
    await q.addPartitions(2, leader);
    await q.send(['added'], { partition: 1 });
    assert.deepEqual(await (await open(q)).take(1), ['added#1']);
  },

  async 'offsets are altered and deleted, and the group is deleted'({ queue, open }) {
    const q = await queue();
    await q.send(numbered(5));
    const readAll = async (expected: string[]) => {
      const worker = await open(q);
      assert.deepEqual(await worker.take(expected.length), once(expected));
      await worker.close();
      await until('an empty group', async () => (await q.describe()).groupState === 'Empty');
    };
    await readAll(numbered(5));
    await q.alterOffset(3);
    assert.deepEqual(await q.positions(), ['3+2']);
    await readAll(numbered(2, 3));
    await q.deleteOffsets();
    assert.deepEqual(await q.positions(), []);
    await readAll(numbered(5));
    await q.deleteGroup();
    await readAll(numbered(5));
  },

  async 'a rejected record goes to the dead-letter topic'({ queue, open }) {
    const q = await queue();
    const dead = await new Queue(q.address, `dlq.${q.topic}`).create({
      configs: { 'errors.deadletterqueue.group.enable': true },
    });
    await q.configure({
      'errors.deadletterqueue.topic.name': dead.topic,
      'errors.deadletterqueue.copy.record.enable': true,
    });
    await q.send(['good', 'bad']);
    await (await open(q)).take(2, ({ value }) => (value === 'bad' ? 'REJECT' : 'ACCEPT'));
    const headers = {
      '__dlq.errors.topic': q.topic,
      '__dlq.errors.partition': '0',
      '__dlq.errors.offset': '1',
      '__dlq.errors.group': q.group,
      '__dlq.errors.delivery.count': '1',
      '__dlq.errors.message': 'Offset rejected by client.',
    };
    const letters = await dead.stored();
    // Only Samsa adds the original's timestamp.
    for (const letter of letters) delete letter.headers['samsa-dlq-timestamp'];
    assert.deepEqual(letters, [{ value: 'bad', headers }]);
    await q.drained();
  },
};

interface Placement {
  /** The broker that leads the topics. */
  readonly leader?: number;
  /** May change the queue's group before it is used. */
  readonly chooseGroup?: (queue: Queue) => Promise<void>;
}

export async function runScenario(
  scenario: Scenario,
  client: ShareClient,
  address: string,
  { leader, chooseGroup }: Placement = {},
): Promise<void> {
  const queue: Context['queue'] = async (configs = {}, options = {}) => {
    const made = await new Queue(address).create({ leader, ...options });
    await chooseGroup?.(made);
    await made.configure({ 'share.auto.offset.reset': 'earliest', ...configs });
    return made;
  };
  const open: Context['open'] = ({ group, topic }, options) => client.open(group, [topic], options);
  await scenario({ queue, open, leader }).finally(() => client.closeAll());
}
