/** The backup that an init file names. It is restored before the rest of the file is applied (ADR 0105). */
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { Archive, type Backup, BackupError } from '../../admin/backup/archive.ts';
import { offsetKey } from '../../admin/backup/history.ts';
import { restore } from '../../admin/backup/restore.ts';
import { pinnedFor } from '../../admin/backup/restore-configs.ts';
import { backupSource } from '../../admin/backup/restore-source.ts';
import { selectTargets, type Target } from '../../admin/backup/restore-targets.ts';
import { CopySummary } from '../../admin/copy/copy-summary.ts';
import { KAFKA_DEFAULTS } from '../../admin/copy/topic-configs.ts';
import { listMirrorTopics, mirrorTopicRequest } from '../../admin/mirror/mirror-topics.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { NewTopic } from '../../client/resources/topics.ts';
import { InitError } from '../../common/config/config-error.ts';
import { NodeFileSystem } from '../../common/platform/files/node-file-system.ts';
import { DirectoryStore } from '../../common/storage/directory-store.ts';
import { type Store, StoreError } from '../../common/storage/store.ts';
import type { DeclaredTopic, InitDeclaration } from './declarations.ts';

const FOREVER = String(Number.MAX_SAFE_INTEGER);

/**
 * The records of a backup only get older, and every test must find all of them. So retention is off, and the segment is
 * not rolled by age, after which it would be compacted.
 */
const KEEPS_RECORDS = {
  'retention.ms': '-1',
  'retention.bytes': '-1',
  'segment.ms': FOREVER,
  'segment.bytes': String(1024 ** 3),
  'max.compaction.lag.ms': FOREVER,
};

export class DeclaredBackup implements InitDeclaration {
  readonly place: InitDeclaration['place'];
  readonly id: string;
  /** The topics to create, which stay read-only and look empty until `restore` has filled them. */
  readonly topics: readonly (NewTopic & InitDeclaration)[];
  readonly #store: Store;
  readonly #targets: ReadonlyMap<string, Target>;
  readonly #committed: ReadonlySet<string>;

  /** @param declared the file's topics, whose configs and replication factors override those in the backup */
  static async open(directory: string, place: InitDeclaration['place'], declared: readonly DeclaredTopic[]) {
    const store = new DirectoryStore(new NodeFileSystem(), directory, directory);
    const archive = new Archive(store);
    const options = { signal: new AbortController().signal };
    try {
      const source = await backupSource(archive, await archive.contents(), options);
      const targets = selectTargets(source, options, new CopySummary());
      return new DeclaredBackup(store, source.earlier!, targets, place, declared);
    } catch (failure) {
      throw explained(failure, place);
    }
  }

  private constructor(
    store: Store,
    backup: Backup,
    targets: readonly Target[],
    place: InitDeclaration['place'],
    declared: readonly DeclaredTopic[],
  ) {
    this.place = place;
    this.id = backup.id;
    this.#store = store;
    this.#targets = new Map(targets.map((target) => [target.topic.name, target]));
    this.#committed = new Set(backup.offsets.map(offsetKey));

    this.topics = targets.map((target) => {
      const { topic } = target;
      const own = declared.find(({ name }) => name === topic.name);
      if (own?.numPartitions !== undefined && own.numPartitions !== topic.partitions) {
        const fix = 'remove this line';
        throw new InitError(`${own.place('partitions')}: the backup has ${topic.partitions} for ${topic.name}; ${fix}`);
      }

      const configs = new Map([...topic.configs, ...pinnedFor(target, KAFKA_DEFAULTS)]);
      const request = mirrorTopicRequest({ ...topic, configs, replicationFactor: own?.replicationFactor });
      return { ...request, configs: { ...request.configs, ...KEEPS_RECORDS, ...own?.configs }, place };
    });
  }

  hasTopic(name: string): boolean {
    return this.#targets.has(name);
  }

  /** The offset at which each partition of a topic ends. Empty if the backup lacks the topic. */
  endOffsets(topic: string): number[] {
    return this.#targets.get(topic)?.source.partitions.map(({ endOffset }) => endOffset) ?? [];
  }

  /** The offset at which a group starts to read, or undefined if the restore commits its offset. */
  startFor(group: string, { topic, partition }: TopicPartition): number | undefined {
    if (this.#committed.has(offsetKey({ group, topic, partition }))) return undefined;
    return this.#targets.get(topic)?.source.partitions[partition]?.startOffset ?? 0;
  }

  /** Whether some of the topics have been created, but are not restored yet. */
  async isUnfinished(cluster: Cluster): Promise<boolean> {
    const mirrors = await listMirrorTopics(cluster, [...this.#targets.keys()]);
    return mirrors.some(({ name, source }) => source === this.#targets.get(name)!.topic.source);
  }

  /** Fills the `topics`, which must exist, and returns the warnings. */
  async restore(cluster: Cluster, schemasTopic: string, signal: AbortSignal = new AbortController().signal) {
    const options = {
      backupId: this.id,
      schemasTopic,
      // The users of the original cluster do not exist here, so their rules would only lock out the tests.
      accessControl: false,
      // A declared retention keeps its meaning.
      allowExpired: true,
      skipActiveGroups: true,
      signal,
    };
    const { warnings } = await restore(cluster, this.#store, options).catch((failure: unknown) => {
      throw explained(failure, this.place);
    });
    return warnings;
  }
}

function explained(cause: unknown, place: InitDeclaration['place']): unknown {
  if (!(cause instanceof BackupError || cause instanceof StoreError)) return cause;
  return new InitError(`${place()}: ${cause.message}`, { cause });
}
