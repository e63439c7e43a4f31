/**
 * Tests backups and restores while leaders change, records are deleted, and commands are interrupted or run
 * concurrently.
 */
import { describe, expect, it, vi } from 'vitest';
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../protocol/constants.ts';
import { Archive } from '../../src/admin/backup/archive.ts';
import { takeBackup } from '../../src/admin/backup/backup.ts';
import type { BackupOptions } from '../../src/admin/backup/backup-pass.ts';
import { listBackups, prune, verify } from '../../src/admin/backup/maintenance.ts';
import { restore } from '../../src/admin/backup/restore.ts';
import type { RestoreOptions } from '../../src/admin/backup/restore-options.ts';
import { readGroupOffsets, writeGroupOffsets } from '../../src/admin/copy/group-offsets.ts';
import { mirrorFindings } from '../../src/admin/mirror/mirror-status.ts';
import { promoteMirror, startMirror } from '../../src/admin/mirror/mirrors.ts';
import { deleteRecords } from '../../src/admin/partitions.ts';
import { Fetcher } from '../../src/client/consume/fetch.ts';
import { listOffsets } from '../../src/client/consume/offsets.ts';
import type { Message } from '../../src/client/messages.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import { deleteTopics, ensureTopic } from '../../src/client/resources/topics.ts';
import { ShareConsumer } from '../../src/client/share/share-consumer.ts';
import { TransactionalProducer } from '../../src/client/transactions/transactional-producer.ts';
import type { Store } from '../../src/common/storage/store.ts';
import { BrokerCluster, imageOf } from './broker-cluster.ts';

const { signal } = new AbortController();
const ORDERS = { topic: 'orders', partition: 0 };
const SETTINGS = {
  'log.cleaner.backoff.ms': '500',
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};
const renamed = (name: string) => new Map([['orders', name]]);

class Backups extends BrokerCluster {
  readonly bucket = this.store.connect(this.time);
  #client: ReturnType<BrokerCluster['newClient']> | undefined;

  static async start(ids: readonly number[], numPartitions = 1, configs = {}): Promise<Backups> {
    const world = new Backups(1);
    await world.boot(ids, ids, SETTINGS);
    await world.finish(ensureTopic(world.client, { name: 'orders', numPartitions, configs }));
    return world;
  }

  get client() {
    this.#client ??= this.newClient();
    return this.#client;
  }

  /** Produces each message in a separate batch. */
  async produce(...messages: readonly (string | Message)[]): Promise<void> {
    for (const each of messages) {
      const message = { partition: 0, ...(typeof each === 'string' ? { value: each } : each) };
      expect(await this.finish(new Producer(this.client).send('orders', [message]))).toMatchObject([{ error: null }]);
    }
  }

  /** Returns the committed records of a partition, each formatted as `offset:value`. */
  async read(topic: string, partition = 0): Promise<string[]> {
    const offsetAt = async (timestamp: number) =>
      (await this.finish(listOffsets(this.client, [{ topic, partition }], timestamp))).get(`${topic}-${partition}`)!;
    const found: string[] = [];
    for (let offset = await offsetAt(EARLIEST_TIMESTAMP), end = await offsetAt(LATEST_TIMESTAMP); offset < end;) {
      const { messages, nextOffset } = await this.fetch(topic, partition, offset);
      expect(nextOffset).toBeGreaterThan(offset);
      found.push(...messages.map((each) => `${each.offset}:${each.value}`));
      offset = nextOffset;
    }
    return found;
  }

  async fetch(topic: string, partition: number, offset: number) {
    const partitions = [{ topic, partition, offset }];
    const [fetched] = await this.finish(new Fetcher(this.client).fetch({ partitions, isolation: 'read_committed' }));
    expect(fetched!.error).toBeNull();
    return fetched!;
  }

  backUp(options: Partial<BackupOptions> = {}, store = this.bucket) {
    return this.finish(takeBackup(this.client, store, { signal, segmentBytes: 1, ...options }));
  }

  restore(options: Partial<RestoreOptions> = {}, client = this.client) {
    return this.finish(restore(client, this.bucket, { signal, ...options }));
  }

  async deleteTopic(name: string): Promise<void> {
    const link = await this.finish(this.client.any());
    await this.finish(deleteTopics((api, maxVersion, body) => link.send(api, body, { maxVersion }), [name]));
    await this.run(1000);
  }

  async damage() {
    return (await this.finish(verify(this.bucket, { signal }))).damaged;
  }

  leaderOf(topic: string) {
    const { leader } = imageOf(this.nodes[0]!).topicsByName.get(topic)!.partitions.get(0)!;
    return this.nodes.find(({ id }) => id === leader)!.machine;
  }

  /** Returns a wrapper around the bucket that awaits the `before` hook ahead of every modification. */
  hooked(before: (key: string) => unknown): Store {
    const { bucket } = this;
    const hook = async (key: string) => before(key);
    return {
      ...bucket,
      put: (key, ...rest) => hook(key).then(() => bucket.put(key, ...rest)),
      delete: (key, ...rest) => hook(key).then(() => bucket.delete(key, ...rest)),
    };
  }

  /** Returns a function that resets the bucket to its current content. */
  snapshot(): () => void {
    const { objects } = this.store;
    const saved = [...objects];
    return () => {
      objects.clear();
      for (const [key, bytes] of saved) objects.set(key, bytes);
    };
  }
}

/** Returns a hook that throws on its `n`th call and on every later call, as if the process had been killed. */
function killedAt(n: number): () => void {
  let calls = 0;
  return () => {
    if (++calls >= n) throw new Error('killed');
  };
}

async function isKilled(work: Promise<unknown>): Promise<boolean> {
  const failure = await work.then(() => undefined, String);
  if (failure !== undefined) expect(failure).toContain('killed');
  return failure !== undefined;
}

describe('with three nodes', () => {
  it('backups and restores survive leader failures between backups, during a backup and during a restore', async () => {
    const world = await Backups.start([1, 2, 3], 2);
    const producer = new TransactionalProducer('shop');
    const transact = (value: string) => {
      const messages = [0, 1].map((partition) => ({ partition, value }));
      return world.finish(producer.run(world.client, (transaction) => transaction.send('orders', messages)));
    };
    const settle = () => world.run(15_000);
    await transact('a');
    await world.backUp();
    world.crash(world.leaderOf('orders'), false);
    await settle();
    await transact('b');
    const offset = { ...ORDERS, group: 'billing', offset: 2, metadata: '', isShareGroup: false };
    await world.finish(writeGroupOffsets(world.client, [offset]));
    await settle();
    let crashes = 0;
    const crashOnce = (topic: string, wanted: string) => {
      const before = crashes;
      return ({ label }: { label: string }) => {
        if (label !== wanted || crashes > before) return;
        crashes++;
        world.crash(world.leaderOf(topic), false);
      };
    };
    expect(await world.backUp({ onProgress: crashOnce('orders', 'copying') })).toMatchObject({
      topics: [{ topic: 'orders', newOffsets: 4 }],
      warnings: [],
    });
    await settle();
    await world.restore({ renames: renamed('copy'), onProgress: crashOnce('copy', 'restoring') });
    await settle();
    expect(crashes).toBe(2);
    for (const partition of [0, 1]) expect(await world.read('copy', partition)).toEqual(['0:a', '2:b']);
    expect(await world.finish(readGroupOffsets(world.client, new Set(['copy'])))).toMatchObject([{ offset: 2 }]);
    expect(imageOf(world.nodes[0]!).topicsByName.get('copy')!.partitions.get(0)!.isr).toHaveLength(3);
  });

  it('a backup and a restore work while a node is down', async () => {
    const world = await Backups.start([1, 2, 3]);
    await world.produce('a');
    world.leaderOf('orders').losePower();
    await world.time.finish(takeBackup(world.client, world.bucket, { signal }), 120_000);
    await world.restore({ renames: renamed('copy') });
    expect(await world.read('copy')).toEqual(['0:a']);
  });

  it.each([{}, { 'cleanup.policy': 'compact', 'delete.retention.ms': '1000' }])(
    'records that were replaced after an unclean election are included in the next backup, with %o',
    async (more) => {
      const world = await Backups.start([1, 2, 3]);
      await world.deleteTopic('orders');
      const configs = { 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1', ...more };
      await world.finish(
        ensureTopic(world.client, { name: 'orders', numPartitions: 1, replicationFactor: 2, configs }),
      );
      const produce = (...values: string[]) => world.produce(...values.map((value) => ({ key: value, value })));
      await produce('a');
      const leader = world.leaderOf('orders');
      const { replicas } = imageOf(world.nodes[0]!).topicsByName.get('orders')!.partitions.get(0)!;
      const follower = world.nodes.find(({ id, machine }) => replicas.includes(id) && machine !== leader)!.machine;
      follower.kill();
      await world.run(15_000);
      await produce('lost');
      const first = await world.backUp();
      leader.kill();
      world.start(follower);
      await world.run(30_000);
      await produce('b', 'c');
      expect((await world.backUp()).warnings).toEqual([expect.stringContaining('orders-0 has lost records')]);
      await world.restore({ renames: renamed('new'), replicationFactor: 1 });
      await world.restore({ renames: renamed('old'), replicationFactor: 1, backupId: first.id! });
      expect([await world.read('old'), await world.read('new')]).toEqual([
        ['0:a', '1:lost'],
        ['0:a', '1:b', '2:c'],
      ]);
      await world.backUp();
      for (const keep of [1, 2]) {
        const { warnings } = await world.finish(prune(world.bucket, { signal, keep, dryRun: true }));
        expect(warnings).toEqual([`backup ${first.id} has the last copy of records that orders-0 lost afterwards`]);
      }
    },
  );
});

describe('between two backups', () => {
  it('deleted records stay deleted, but a restore to an earlier point in time includes them', async () => {
    const world = await Backups.start([1]);
    await world.produce('a', 'b', 'c');
    await world.backUp({ segmentBytes: 1000 });
    await world.produce('d');
    const atMs = world.time.now();
    await world.run(1000);
    await world.produce('e');
    await world.finish(deleteRecords(world.client, [ORDERS], 2));
    expect((await world.backUp()).topics).toMatchObject([{ newOffsets: 2 }]);
    await world.restore({ renames: renamed('latest') });
    await world.restore({ renames: renamed('earlier'), atMs });
    expect(await world.read('latest')).toEqual(['2:c', '3:d', '4:e']);
    expect(await world.read('earlier')).toEqual(['0:a', '1:b', '2:c', '3:d']);

    await world.produce('f', 'g');
    await world.finish(deleteRecords(world.client, [ORDERS], 6));
    await world.backUp();
    await world.restore({ renames: renamed('last'), topics: ['orders'] });
    expect(await world.read('last')).toEqual(['6:g']);
  });

  it('a key stays deleted even if compaction has removed its tombstone', async () => {
    const configs = {
      'cleanup.policy': 'compact',
      'delete.retention.ms': '5000',
      'min.cleanable.dirty.ratio': '0',
      'segment.ms': '1000',
    };
    const world = await Backups.start([1], 1, configs);
    await world.produce({ key: 'gone', value: 'a' }, { key: 'kept', value: 'b' });
    await world.backUp();
    await world.produce({ key: 'gone', value: null });
    for (const value of ['c', 'd', 'e']) {
      await world.run(6000);
      await world.produce({ key: value, value });
    }
    await world.run(2000);
    const compacted = ['1:b', '3:c', '4:d', '5:e'];
    expect(await world.read('orders')).toEqual(compacted);
    await world.backUp();
    await world.produce({ key: 'kept', value: null });
    expect((await world.backUp()).topics).toMatchObject([{ newOffsets: 1 }]);
    await world.restore({ renames: renamed('copy'), configs: new Map([['cleanup.policy', 'delete']]) });
    expect(await world.read('copy')).toEqual([...compacted, '6:null']);
  });

  it('a recreated topic is stored separately from the old one, and pruning warns about a backup that holds the last copy of the old topic', async () => {
    const world = await Backups.start([1]);
    await world.produce('old');
    const { id } = await world.backUp();
    const atMs = world.time.now();
    await world.deleteTopic('orders');
    await world.backUp();
    await expect(world.restore({ topics: ['orders'] })).rejects.toThrow('If it was deleted earlier, add --at');
    await world.finish(ensureTopic(world.client, { name: 'orders', numPartitions: 1 }));
    await world.produce('new', 'newer');
    await world.backUp();
    await world.restore({ renames: renamed('latest') });
    await world.restore({ renames: renamed('earlier'), atMs });
    expect([await world.read('earlier'), await world.read('latest')]).toEqual([['0:old'], ['0:new', '1:newer']]);
    expect(await world.finish(prune(world.bucket, { signal, keep: 1, dryRun: true }))).toMatchObject({
      warnings: [expect.stringContaining(`backup ${id} has the last copy of orders`)],
    });
  });
});

describe('a restore', () => {
  it('serves no records until all of them have been copied, and the topic being restored cannot be promoted the way a mirror topic can', async () => {
    const world = await Backups.start([1], 6);
    const messages = [0, 5].map((partition) => ({ partition, value: 'a' }));
    await world.finish(new TransactionalProducer('shop').run(world.client, (tx) => tx.send('orders', messages)));
    await world.run(1000);
    const { id } = await world.backUp();
    await world.deleteTopic('orders');
    const stop = new AbortController();
    const onProgress = ({ label, done }: { label: string; done: number }) =>
      label === 'restoring' && done > 0 && stop.abort();
    await expect(world.restore({ signal: stop.signal, onProgress })).rejects.toThrow('aborted');
    expect(world.nodes[0]!.broker.replicas.get(ORDERS).log.highWatermark).toBe(2);

    // A consumer whose position is beyond the records copied so far must not get an out-of-range error, which would
    // reset its position.
    for (const offset of [0, 1, 9]) expect((await world.fetch('orders', 0, offset)).messages).toEqual([]);
    expect(await world.read('orders')).toEqual([]);
    const queue = new ShareConsumer(world.newClient(), { groupId: 'jobs', topics: ['orders'] });
    const receive = () => world.finish(queue.receive({ max: 9, waitMs: 10_000 }));
    expect(await receive()).toEqual([]);

    const [finding] = await world.finish(mirrorFindings(world.client, [1], 1000));
    expect(finding).toMatchObject({ text: expect.stringContaining('a restore of 1 topic'), topics: ['orders'] });
    expect(finding!.advice).not.toContain('promote');
    await expect(world.finish(promoteMirror(world.client, 'restore', { force: true }))).rejects.toThrow(
      'Run the same samsa restore command again',
    );
    await expect(world.finish(startMirror(world.client, 'restore', undefined!))).rejects.toThrow('is reserved');
    expect(await world.backUp()).toMatchObject({
      topics: [{ topic: 'dlq.jobs' }],
      warnings: ['orders is not backed up, because its restore is unfinished'],
    });

    await world.restore({ backupId: id! });
    for (const partition of [0, 5]) expect(await world.read('orders', partition)).toEqual(['0:a']);
    expect(await receive()).not.toEqual([]);
  });

  it('can be killed during any request, and completes when it is run again', async () => {
    const world = await Backups.start([1], 2);
    await world.produce('a', 'b', { partition: 1, value: 'c' });
    await world.finish(deleteRecords(world.client, [ORDERS], 1));
    const offset = { ...ORDERS, group: 'billing', offset: 2, metadata: '', isShareGroup: false };
    await world.finish(writeGroupOffsets(world.client, [offset]));
    await world.backUp();
    for (let step = 1; ; step++) {
      const name = `copy${step}`;
      const client = world.newClient();
      const kill = killedAt(step);
      const retrying = client.retrying.bind(client);
      vi.spyOn(client, 'retrying').mockImplementation(async (...args) => {
        kill();
        return retrying(...args);
      });
      const wasKilled = await isKilled(world.restore({ renames: renamed(name) }, client));
      client.close();
      // Running the restore again fails only if the killed attempt had already made its last change, in which case the
      // topic exists.
      if (wasKilled) {
        await world
          .restore({ renames: renamed(name) })
          .catch((error) => expect(error.message).toContain('never overwrites a topic'));
      }
      expect([await world.read(name), await world.read(name, 1)]).toEqual([['1:b'], ['0:c']]);
      expect(await world.finish(readGroupOffsets(world.client, new Set([name])))).toMatchObject([{ offset: 2 }]);
      expect(world.nodes[0]!.broker.replicas.get({ topic: name, partition: 0 }).log.config.mirror).toBeNull();
      if (!wasKilled) return void expect(step).toBeGreaterThan(10);
    }
  });

  it('reports the delayed messages that the backup includes', async () => {
    const world = await Backups.start([1]);
    await world.produce({ value: 'a', delayMs: 3_600_000 }, { value: 'b', delayMs: 3_600_000 });
    expect(await world.backUp()).toMatchObject({ delayedMessages: 2, warnings: [] });
    expect(await world.restore({ renames: renamed('copy') })).toMatchObject({ delayedMessages: 2, warnings: [] });
  });
});

describe('an archive', () => {
  it('stays intact if a backup or prune operation is killed at any step, and unrelated objects in the bucket are left untouched', async () => {
    const world = await Backups.start([1], 2);
    await world.produce('a', { partition: 1, value: 'b' });
    await world.backUp();
    await world.produce('c');
    const foreign = ['notes.txt', 'backups/db.json.gz', 'segments/orders/0/00000000000000000000.log'];
    for (const key of foreign) world.store.objects.set(key, Buffer.from('mine'));
    const commands = [
      (store: Store) => world.backUp({ full: true }, store),
      (store: Store) => world.finish(prune(store, { signal, keep: 1 })),
    ];
    for (const command of commands) {
      const reset = world.snapshot();
      for (let step = 1; await isKilled(command(world.hooked(killedAt(step)))); step++) {
        expect(await world.damage()).toEqual([]);
        await command(world.bucket);
        expect(await world.damage()).toEqual([]);
        reset();
      }
    }
    expect(await world.finish(listBackups(world.bucket))).toHaveLength(1);
    expect([...world.store.objects.keys()]).toEqual(expect.arrayContaining(foreign));
    await world.restore({ renames: renamed('copy') });
    expect([await world.read('copy'), await world.read('copy', 1)]).toEqual([['0:a', '1:c'], ['0:b']]);
  });

  it('keeps both backups when two run concurrently', async () => {
    const world = await Backups.start([1]);
    await world.produce('a');
    const first = takeBackup(world.newClient(), world.bucket, { signal });
    await world.run(7);
    const second = takeBackup(world.newClient(), world.bucket, { signal });
    const ids = (await world.finish(Promise.all([first, second]))).map(({ id }) => id);
    expect((await world.finish(listBackups(world.bucket))).map(({ id }) => id)).toEqual([...new Set(ids.sort())]);
    expect(await world.damage()).toEqual([]);
    await world.restore({ renames: renamed('copy') });
    expect(await world.read('copy')).toEqual(['0:a']);
  });

  it('accepts only one cluster’s backup if two clusters race to back up to the same empty location', async () => {
    const world = await Backups.start([1]);
    await world.produce('a');
    const claim = () => new Archive(world.bucket).writeIndex({ clusterId: 'other', backups: [] });
    const store = world.hooked((key) => key.startsWith('segments/') && claim());
    await expect(world.backUp({}, store)).rejects.toThrow('has the backups of cluster other');
    expect(await world.finish(listBackups(world.bucket))).toEqual([]);
  });

  it('contains no damaged backup, even if a slow incremental backup commits while the archive is being pruned', async () => {
    const world = await Backups.start([1]);
    await world.produce('a');
    await world.backUp();
    await world.produce('b');
    const reset = world.snapshot();
    const outcomes = new Set<string>();
    for (let step = 1, steps = 1; step <= steps; step++) {
      reset();
      let isPaused = false;
      let isResumed = false;
      const store = world.hooked(async (key) => {
        if (!key.startsWith('backups/')) return;
        isPaused = true;
        while (!isResumed) await world.sleep(10);
      });
      const slow = takeBackup(world.client, store, { signal }).then(
        () => 'committed',
        (failure) => (failure.message.includes('run the backup again') ? 'refused' : failure.message),
      );
      await world.until('the backup is about to commit', () => isPaused, 1000);
      await world.backUp({ full: true });
      steps = 0;
      const pruning = world.hooked(async () => {
        if (++steps !== step) return;
        isResumed = true;
        await slow;
      });
      await world.finish(prune(pruning, { signal, keep: 1 }));
      outcomes.add(await slow);
      expect(await world.damage(), `step ${step}`).toEqual([]);
    }
    expect([...outcomes]).toEqual(['committed', 'refused']);
  });
});
