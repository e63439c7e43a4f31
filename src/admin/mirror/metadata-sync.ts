import { ResourceType } from '../../../protocol/acls.ts';
import { ConfigResourceType, EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsetsOnce } from '../../client/consume/offsets.ts';
import { alterConfigs } from '../../client/resources/configs.ts';
import { mirrorTopicState } from '../../common/config/mirror-keys.ts';
import { isPortableConfig } from '../../common/config/topic-keys.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { topicsOfLocalQueues } from '../copy/group-configs.ts';
import {
  type Configs,
  describePinned,
  ownConfigs,
  pinnedConfigs,
  RETENTION_KEYS,
  readTopicDefaults,
} from '../copy/topic-configs.ts';
import { forbiddenTopics, readTopics, type TopicDefinition } from '../copy/topics.ts';
import { addPartitions } from '../partitions.ts';
import { AclSync } from './acl-sync.ts';
import { type MirrorDefinition, selectsTopic } from './definition.ts';
import { syncGroups } from './group-sync.ts';
import { Ledger } from './ledger.ts';
import { adaptConfigs, createMirrorTopic } from './mirror-topics.ts';
import { SchemaSync } from './schema-sync.ts';

/**
 * How long records or a topic must be missing from the source before the mirror concludes that they are gone. The delay
 * is needed because a broker with stale metadata can report an unknown topic, an old topic ID or a shorter log.
 */
export const GRACE_PERIOD_MS = 30_000;
const MAX_START_OFFSETS = 2000;

/** A topic in the destination cluster, with its config overrides. */
export interface LocalTopic {
  readonly topicId: string;
  readonly partitions: number;
  readonly configs: ReadonlyMap<string, string>;
}

export interface MetadataSyncOptions {
  readonly mirror: string;
  readonly definition: MirrorDefinition;
  readonly source: Cluster;
  readonly destination: Cluster;
  readonly localTopic: (name: string) => LocalTopic | undefined;
  readonly localTopicNames: () => string[];
  readonly localSchemasTopic: string;
  /** The destination's cluster-wide broker configs when the sync starts, which include the mirror's ledger. */
  readonly localConfigs: ReadonlyMap<string, string>;
}

export interface SyncResult {
  /** Failures to copy metadata. A promotion waits until there are none. */
  readonly problems: string[];
  /** Messages that explain what is not being copied, either by design or because a permission is missing. */
  readonly notes: string[];
  /** The numbers of groups, ACLs and schema subjects that follow the source. */
  readonly copied: { groups: number; acls: number; subjects: number };
}

/** Copies everything but the records from a mirror's source: topics, configs, group offsets, ACLs and schemas. */
export class MetadataSync {
  readonly #options: MetadataSyncOptions;
  readonly #acls: AclSync;
  readonly #schemas: SchemaSync;
  readonly #ledger: Ledger;
  /** The mirrored topics that were unknown to all source brokers at `#checkedAtMs`, and when each went missing. */
  #missingSinceMs = new Map<string, number>();
  #checkedAtMs = 0;

  constructor(options: MetadataSyncOptions) {
    this.#options = options;
    const { mirror, source, destination, definition, localConfigs } = options;
    this.#ledger = new Ledger(destination, mirror, localConfigs);
    this.#acls = new AclSync(source, destination, definition.acls, this.#ledger);
    this.#schemas = new SchemaSync(source, destination, definition, options.localSchemasTopic);
  }

  /**
   * Runs one metadata sync. Rejects if the source's topics cannot be read. If any other step fails, the remaining steps
   * still run.
   */
  async run(): Promise<SyncResult> {
    const { source, definition, localTopic, localSchemasTopic } = this.#options;
    const result: SyncResult = { problems: [], notes: [], copied: { groups: 0, acls: 0, subjects: 0 } };
    const attempt = <T>(what: string, step: Promise<T>) =>
      step.catch((failure) => void result.problems.push(`${what}: ${reasonOf(failure)}`));
    const copyAcls = async (...args: Parameters<AclSync['copy']>): Promise<void> => {
      const { applied = 0, claimed = [] } = (await attempt('ACLs', this.#acls.copy(...args))) ?? {};
      result.copied.acls += applied;
      if (claimed.length === 0 || result.problems.length > 0) return;
      result.notes.push(
        `ACLs from the source apply to names that this cluster now uses itself; review the ACLs of ${someOf(new Set(claimed))}`,
      );
    };

    const selects = selectsTopic(definition, this.#ownTopics());
    const mayCreate = selectsTopic(definition);
    const leftOut = new Set<string>();
    const matches = (name: string): boolean => (selects(name) && name !== localSchemasTopic) || !leftOut.add(name);
    const topics = await this.#withoutForeignQueues(await readTopics(source, matches), result);
    const defaults = await readTopicDefaults(this.#options.destination);
    const names = (selected: readonly TopicDefinition[]) => selected.map(({ name }) => name);

    // Copy ACLs and schemas first, so that no record becomes readable before its ACLs and schema are in place.
    const added = names(topics).filter((name) => localTopic(name) === undefined);
    await attempt('ACLs', this.#acls.read(result.notes));
    const foreign = new Set(this.#foreignTopics());
    await copyAcls(ResourceType.TOPIC, [...this.#ownTopics(), ...added], (topic) => foreign.has(topic));
    const isProtected = result.problems.length === 0;
    await copyAcls(ResourceType.TRANSACTIONAL_ID, [], () => true);
    await attempt('schemas', this.#syncSchemas(result));

    const slices = source.ports.timeBudget?.slices().begin();
    for (const topic of topics) {
      if (slices?.isOver) await slices.pause();
      if ((isProtected && mayCreate(topic.name)) || localTopic(topic.name)) {
        await attempt(`topic ${topic.name}`, this.#syncTopic(topic, defaults, result));
      }
    }

    // A plain schema names the ID of its topic, which a new topic has only now.
    if (added.some(localTopic)) await attempt('schemas', this.#syncSchemas({ ...result, problems: [], notes: [] }));

    const sync = {
      source,
      destination: this.#options.destination,
      ledger: this.#ledger,
      topics: new Map(topics.filter((topic) => this.#copyOf(topic)).map(({ name, partitions }) => [name, partitions])),
      ownTopics: new Set(this.#ownTopics()),
      localTopics: new Set(this.#options.localTopicNames()),
      isLeftOut: (topic: string) => leftOut.has(topic),
      notes: result.notes,
      problems: result.problems,
    };
    const { groups = [], shared, queueTopics } = (await attempt('group offsets', syncGroups(sync))) ?? {};
    const pinned = new Map<string, ReadonlyMap<string, string>>();
    for (const topic of topics.filter((each) => this.#copyOf(each))) {
      if (slices?.isOver) await slices.pause();
      const added = pinnedConfigs(topic, defaults, queueTopics?.has(topic.name));
      pinned.set(topic.name, added);
      await attempt(`topic ${topic.name}`, this.#syncConfigs(topic, added, queueTopics !== undefined));
    }
    result.notes.push(...describePinned(pinned));
    result.copied.groups = groups.length;
    await copyAcls(ResourceType.GROUP, groups, (group) => shared?.has(group) ?? true);

    const listed = new Set(names(topics));
    await attempt('deleted topics', this.#findDeleted(this.#ownTopics().filter((name) => !listed.has(name))));
    const deleted = [...this.#missingSinceMs.keys()].filter((name) => this.isDeleted(name));
    for (const name of this.#missingSinceMs.keys()) {
      if (this.isDeleted(name)) continue;
      result.problems.push(
        `topic ${name} is missing in the source, and counts as deleted after ${GRACE_PERIOD_MS / 1000} seconds`,
      );
    }
    if (deleted.length > 0) {
      result.notes.push(
        `the source has deleted ${count(deleted.length, 'topic')} that this cluster still has: ${deleted.join(', ')}`,
      );
    }

    return result;
  }

  /** Whether the source has deleted a mirrored topic, so that there is nothing left to copy. */
  isDeleted(topic: string): boolean {
    const sinceMs = this.#missingSinceMs.get(topic);
    return sinceMs !== undefined && this.#checkedAtMs - sinceMs >= GRACE_PERIOD_MS;
  }

  /**
   * Checks which of the topics missing from the source's listing have really been deleted. A topic that is merely
   * hidden by ACLs, or that any source broker still knows, may have records that have not been copied yet.
   */
  async #findDeleted(unlisted: readonly string[]): Promise<void> {
    const { source } = this.#options;
    const previous = this.#missingSinceMs;
    this.#missingSinceMs = new Map();
    if (unlisted.length === 0) return;
    const missing = new Set(unlisted);
    for (const { nodeId } of (await source.metadata([])).brokers) {
      for (const { name, errorCode } of (await source.metadata(unlisted, false, nodeId)).topics) {
        if (errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) missing.delete(name!);
      }
    }
    this.#checkedAtMs = source.ports.clock.monotonic();
    for (const name of missing) this.#missingSinceMs.set(name, previous.get(name) ?? this.#checkedAtMs);
  }

  async #withoutForeignQueues(
    topics: readonly TopicDefinition[],
    { notes, problems }: SyncResult,
  ): Promise<TopicDefinition[]> {
    const { destination, localTopic } = this.#options;
    const added = topics.map(({ name }) => name).filter((name) => localTopic(name) === undefined);
    const reserved = await topicsOfLocalQueues(destination, added, this.#foreignTopics()).catch((failure: unknown) => {
      problems.push(`new topics wait until this cluster's queues are known: ${reasonOf(failure)}`);
      return undefined;
    });
    // The sync continues for the existing topics, so that their ACLs are still revoked.
    if (reserved === undefined) {
      const unchecked = new Set(added);
      return topics.filter(({ name }) => !unchecked.has(name));
    }
    for (const name of reserved) notes.push(`${name} is not copied, because it would change a queue of this cluster`);
    return topics.filter(({ name }) => !reserved.has(name));
  }

  #ownTopics(): string[] {
    const { mirror, localTopic, localTopicNames } = this.#options;
    return localTopicNames().filter((name) => mirrorTopicState(localTopic(name)!.configs)?.mirror === mirror);
  }

  /** The destination's topics that do not belong to this mirror. */
  #foreignTopics(): string[] {
    const own = new Set(this.#ownTopics());
    return this.#options.localTopicNames().filter((name) => !own.has(name));
  }

  #copyOf({ name, topicId }: TopicDefinition): LocalTopic | undefined {
    const local = this.#options.localTopic(name);
    const state = local && mirrorTopicState(local.configs);
    return state?.mirror === this.#options.mirror && state.source === topicId ? local : undefined;
  }

  async #syncTopic(topic: TopicDefinition, defaults: Configs, { notes }: SyncResult): Promise<void> {
    const { mirror, destination, localTopic } = this.#options;
    const { name, partitions, topicId: source } = topic;
    const own = ownConfigs(topic);
    notes.push(...adaptConfigs(name, own).changes);
    const local = localTopic(name);
    if (local === undefined) {
      const configs = new Map([...own, ...pinnedConfigs(topic, defaults)]);
      const startOffsets = await this.#startOffsets(topic);
      await createMirrorTopic(destination, { name, partitions, configs, mirror, source, startOffsets });
      return;
    }
    if (this.#copyOf(topic) === undefined) {
      const isOwn = mirrorTopicState(local.configs)?.mirror === mirror;
      const why = isOwn ? 'the source has recreated it' : 'a topic of this name already exists in this cluster';
      throw new KafkaError('TOPIC_ALREADY_EXISTS', `${why}; delete it here to mirror it from the start`);
    }
    if (local.partitions < partitions) await addPartitions(destination, name, partitions);
  }

  /** @param knowsQueues whether the topics of the source's queues are known. If not, inherited limits stay as they are. */
  async #syncConfigs(topic: TopicDefinition, pinned: ReadonlyMap<string, string>, knowsQueues: boolean): Promise<void> {
    const { destination } = this.#options;
    const { name } = topic;
    const local = this.#copyOf(topic);
    if (local === undefined) return;

    const own = ownConfigs(topic);
    const { configs } = adaptConfigs(name, new Map([...own, ...pinned]));
    const changes = [...new Set([...configs.keys(), ...local.configs.keys()])]
      .filter((key) => isPortableConfig(key) && configs.get(key) !== local.configs.get(key))
      .filter((key) => knowsQueues || own.has(key) || !RETENTION_KEYS.includes(key))
      .map((key) => ({ name: key, value: configs.get(key) ?? null }));
    if (changes.length > 0) await alterConfigs(destination, { type: ConfigResourceType.TOPIC, name }, changes);
  }

  /** The source's log start offsets, or undefined if they are unavailable or too many for a config value. */
  async #startOffsets({ name: topic, partitions: length }: TopicDefinition): Promise<number[] | undefined> {
    if (length > MAX_START_OFFSETS) return undefined;
    const partitions = Array.from({ length }, (_, partition) => ({ topic, partition }));
    const { found, failure } = await listOffsetsOnce(this.#options.source, partitions, EARLIEST_TIMESTAMP);
    return failure === undefined ? partitions.map((each) => found.get(partitionName(each))!) : undefined;
  }

  async #syncSchemas({ problems, notes, copied }: SyncResult): Promise<void> {
    const { source, definition } = this.#options;
    const { schemasTopic } = definition;
    const names = this.#ownTopics();
    const copies = names.map((name) => this.#options.localTopic(name)!);
    const topicIds = new Map(copies.map(({ configs, topicId }) => [mirrorTopicState(configs)!.source, topicId]));
    const outcome = await this.#schemas.run(names, { topicIds }).catch((failure: unknown) => {
      if (schemasTopic !== null) throw failure;
      // With `--no-schemas`, a damaged registry must not hold up a promotion.
      notes.push(`the source's schema IDs may be given to other schemas: ${reasonOf(failure)}`);
    });
    if (outcome === undefined) {
      for (const name of schemasTopic === null ? [] : await forbiddenTopics(source, [schemasTopic])) {
        notes.push(`schemas are not copied, because the source's user lacks DESCRIBE on ${name}`);
      }
      return;
    }
    const { skipped, notCopied, omission, subjects } = outcome;
    if (skipped !== undefined) problems.push(`${skipped}. To add that flag, stop the mirror and start it again`);
    notes.push(...notCopied);
    if (omission !== undefined) {
      problems.push(`${omission}. Delete them permanently in the source, or promote with --force`);
    }
    copied.subjects = subjects;
  }
}

/** Formats a failure as a single line for an operator, including the underlying socket error if there is one. */
export function reasonOf(failure: unknown): string {
  if (!(failure instanceof Error)) return String(failure);
  const { message, cause } = failure;
  // Omit the cause, because it could disclose what a non-Kafka server sent in response to the connection.
  if (failure instanceof ConnectionError && failure.received !== undefined) return message;
  return cause instanceof Error && !message.includes(cause.message) ? `${message}: ${cause.message}` : message;
}
