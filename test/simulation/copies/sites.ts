/** A job queue that moves from one single-node cluster to the next, by backup and restore or by mirroring. */
// Preload this lazily imported module, because virtual time does not wait for imports.
import '../../../src/broker/mirroring/mirrors.ts';
import { takeBackup } from '../../../src/admin/backup/backup.ts';
import type { BackupOptions } from '../../../src/admin/backup/backup-pass.ts';
import { restore } from '../../../src/admin/backup/restore.ts';
import type { RestoreOptions } from '../../../src/admin/backup/restore-options.ts';
import type { MirrorDefinition } from '../../../src/admin/mirror/definition.ts';
import { type PromoteOptions, promoteMirror, startMirror } from '../../../src/admin/mirror/mirrors.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { Queue } from '../../../src/client/queue/queue.ts';
import { deleteTopics, ensureTopic } from '../../../src/client/resources/topics.ts';
import type { Delivery, Outcome } from '../../../src/client/share/lock.ts';
import { ShareConsumer } from '../../../src/client/share/share-consumer.ts';
import { BrokerCluster, imageOf } from '../broker-cluster.ts';

export const { signal } = new AbortController();
export const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};
const SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};
const QUEUE = { attempts: 10, deadLetterTopic: 'dlq.jobs' };
const LONG_MS = 600_000;

/** What a worker does with a job. A held job is never settled, and a number is the delay of a retry. */
export type Reaction = Exclude<Outcome, 'release'> | 'hold' | number;

export interface Site {
  readonly id: number;
  readonly cluster: Cluster;
  /** The queue `jobs`, whose dead-letter topic is `dlq.jobs`. */
  readonly jobs: Queue<string>;
}

export class Sites extends BrokerCluster {
  readonly bucket = this.store.connect(this.time);
  #lastId = 0;

  /** Starts a new, empty cluster. */
  async open(settings: Readonly<Record<string, string>> = {}): Promise<Site> {
    const id = ++this.#lastId;
    await this.boot([id], [id], { ...SETTINGS, ...settings });
    const cluster = this.newClient({ 'bootstrap.servers': `node${id}:9092` });
    return { id, cluster, jobs: new Queue('jobs', {}, { cluster: cluster.createChild(), ownOptions: [] }) };
  }

  override allKnow([id]: readonly number[]): boolean {
    return this.nodes.some((node) => node.id === id && imageOf(node).brokers.get(id)?.fenced === false);
  }

  override finish<T>(work: Promise<T>): Promise<T> {
    return this.time.finish(work, LONG_MS);
  }

  kill({ id }: Site): void {
    this.machines[id - 1]!.kill();
  }

  async revive({ id }: Site): Promise<void> {
    this.start(this.machines[id - 1]!);
    await this.until('the broker serves', () => this.allKnow([id]), LONG_MS);
  }

  /** Creates the queue, with two partitions. */
  async createQueue(site: Site): Promise<void> {
    await this.finish(ensureTopic(site.cluster, { name: 'jobs', numPartitions: 2 }));
    await this.work(site, () => 'accept', QUEUE);
  }

  /** Runs a worker until it receives nothing more. Returns the jobs that it received, sorted. */
  work({ cluster }: Site, react: (job: string) => Reaction = () => 'accept', settings = {}): Promise<string[]> {
    const consumer = new ShareConsumer(cluster, { groupId: 'jobs', topics: ['jobs'], settings });
    const seen: string[] = [];
    const handle = async ({ message, lock }: Delivery): Promise<void> => {
      const job = JSON.parse(String(message.value));
      seen.push(job);
      const reaction = react(job);
      if (typeof reaction === 'number') await lock.settle('release', { delayMs: reaction });
      else if (reaction !== 'hold') await lock.settle(reaction, { error: 'failed' });
    };
    const run = async (): Promise<string[]> => {
      for (;;) {
        const received = await consumer.receive({ max: 500, waitMs: 1000 });
        if (received.length === 0) break;
        await Promise.all(received.map(handle));
      }
      await consumer.close();
      return seen.sort();
    };
    return this.finish(run());
  }

  async deadLetters({ jobs }: Site): Promise<string[]> {
    return (await this.finish(jobs.deadLetters({ limit: 1000 }))).map((letter) => letter.json()).sort();
  }

  async deleteTopic({ cluster }: Site, name: string): Promise<void> {
    const link = await this.finish(cluster.any());
    await this.finish(deleteTopics((api, maxVersion, body) => link.send(api, body, { maxVersion }), [name]));
    await this.run(100);
  }

  backUp({ cluster }: Site, options: Partial<BackupOptions> = {}) {
    return this.finish(takeBackup(cluster, this.bucket, { signal, ...options }));
  }

  restore({ cluster }: Site, options: Partial<RestoreOptions> = {}) {
    return this.finish(restore(cluster, this.bucket, { signal, ...options }));
  }

  /** Starts the mirror `old`. */
  mirror(from: Site, to: Site, changes: Partial<MirrorDefinition> = {}) {
    const definition: MirrorDefinition = {
      properties: { 'bootstrap.servers': `node${from.id}:9092`, 'request.timeout.ms': '3000' },
      topics: [],
      excludedTopics: [],
      acls: 'mirrored',
      schemasTopic: '_schemas',
      bytesPerSecond: null,
      ...changes,
    };
    return this.finish(startMirror(to.cluster, 'old', definition, { source: from.cluster }));
  }

  promote({ cluster }: Site, options: PromoteOptions = {}) {
    return this.finish(promoteMirror(cluster, 'old', options));
  }

  /** Copies everything from one cluster to another, and kills the first. */
  async move(how: 'restore' | 'mirror', from: Site, to: Site, options: PromoteOptions = {}): Promise<void> {
    if (how === 'restore') await this.backUp(from);
    else await this.mirror(from, to);
    await (how === 'restore' ? this.restore(to) : this.promote(to, options));
    this.kill(from);
    from.cluster.close();
  }

  /** Deletes all backups, so that another cluster can use the bucket. */
  async emptyBucket(): Promise<void> {
    const empty = async (): Promise<void> => {
      const keys: string[] = [];
      for await (const { key } of this.bucket.list('')) keys.push(key);
      for (const key of keys) await this.bucket.delete(key);
    };
    await this.finish(empty());
  }
}
