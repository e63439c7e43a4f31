/** Copies everything but the records from a mirror's source: topics, configs, group offsets, ACLs and schemas. */
import { ResourceType } from '../../../protocol/acls.ts';
import { AlterConfigOp, ConfigResourceType, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { alterConfigs } from '../../client/configs.ts';
import { existing, listOffsets, listOffsetsOnce } from '../../client/offsets.ts';
import { mirrorTopicState } from '../../common/config/mirror-keys.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { type GroupOffset, readGroupOffsets, writeGroupOffsets } from '../copy/group-offsets.ts';
import { addSchemas, readSchemas } from '../copy/schemas.ts';
import { readTopics, type TopicDefinition } from '../copy/topics.ts';
import { count } from '../health/finding.ts';
import { addPartitions } from '../partitions.ts';
import { AclSync } from './acl-sync.ts';
import { type MirrorDefinition, selectsTopic } from './definition.ts';
import { delayedMessageWarnings } from './delayed-messages.ts';
import { createMirrorTopic, isPortableConfig } from './mirror-topics.ts';

/**
 * How long records or a topic must be missing from the source before the mirror concludes that they are gone. The delay
 * is needed because a broker with stale metadata can report an unknown topic, an old topic ID or a shorter log.
 */
export const DOUBT_MS = 30_000;

/** A topic in the destination cluster, with its config overrides. */
export interface LocalTopic {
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
}

export interface SyncResult {
  /** Failures to copy metadata. A promotion waits until there are none. */
  readonly problems: string[];
  /** Messages that explain what is not being copied, either by design or because a permission is missing. */
  readonly notes: string[];
}

export class MetadataSync {
  readonly #options: MetadataSyncOptions;
  readonly #acls: AclSync;
  /** The source's group offsets as of the last sync, by `offsetKey`. */
  #sourceOffsets = new Map<string, number>();
  /** The mirrored topics that were unknown to all source brokers at `#checkedAtMs`, and when each went missing. */
  #missingSinceMs = new Map<string, number>();
  #checkedAtMs = 0;
  #schemasEndOffset: number | undefined;

  constructor(options: MetadataSyncOptions) {
    this.#options = options;
    this.#acls = new AclSync(options.source, options.destination, options.definition.acls);
  }

  /**
   * Runs one metadata sync. Rejects if the source's topics cannot be read. If any other step fails, the remaining steps
   * still run.
   */
  async run(): Promise<SyncResult> {
    const { source, definition, localTopic } = this.#options;
    const result: SyncResult = { problems: [], notes: [] };
    const attempt = <T>(what: string, step: Promise<T>) =>
      step.catch((failure) => void result.problems.push(`${what}: ${reasonOf(failure)}`));
    const topics = await readTopics(source, selectsTopic(definition), [], { withDefaults: true });
    const names = (selected: readonly TopicDefinition[]) => selected.map(({ name }) => name);
    result.notes.push(...(await delayedMessageWarnings(source, names(topics))));
    // Copy ACLs and schemas first, so that no record becomes readable before its ACLs and schema are in place.
    const added = names(topics).filter((name) => localTopic(name) === undefined);
    await attempt('ACLs', this.#acls.read(result.notes));
    await attempt('ACLs', this.#acls.copy(ResourceType.TOPIC, [...this.#ownTopics(), ...added]));
    await attempt('ACLs', this.#acls.copy(ResourceType.TRANSACTIONAL_ID, []));
    if (definition.schemasTopic !== null) await attempt('schemas', this.#syncSchemas(definition.schemasTopic));
    for (const topic of topics) await attempt(`topic ${topic.name}`, this.#syncTopic(topic));
    const mirrored = names(topics.filter((topic) => this.#copyOf(topic) !== undefined));
    const groups = await attempt('group offsets', this.#syncGroups(new Set(mirrored), result));
    await attempt('ACLs', this.#acls.copy(ResourceType.GROUP, groups ?? []));
    const listed = new Set(names(topics));
    await attempt('deleted topics', this.#findDeleted(this.#ownTopics().filter((name) => !listed.has(name))));
    const deleted = [...this.#missingSinceMs.keys()].filter((name) => this.isDeleted(name));
    for (const name of this.#missingSinceMs.keys()) {
      if (this.isDeleted(name)) continue;
      result.problems.push(
        `topic ${name} is missing in the source, and counts as deleted after ${DOUBT_MS / 1000} seconds`,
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
    return sinceMs !== undefined && this.#checkedAtMs - sinceMs >= DOUBT_MS;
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

  #ownTopics(): string[] {
    const { mirror, localTopic, localTopicNames } = this.#options;
    return localTopicNames().filter((name) => mirrorTopicState(localTopic(name)!.configs)?.mirror === mirror);
  }

  #copyOf({ name, topicId }: TopicDefinition): LocalTopic | undefined {
    const local = this.#options.localTopic(name);
    const state = local && mirrorTopicState(local.configs);
    return state?.mirror === this.#options.mirror && state.source === topicId ? local : undefined;
  }

  async #syncTopic(topic: TopicDefinition): Promise<void> {
    const { mirror, destination, localTopic } = this.#options;
    const { name, partitions, topicId: source } = topic;
    const configs = new Map(Object.entries(topic.configs));
    const local = localTopic(name);
    if (local === undefined) {
      await createMirrorTopic(destination, { name, partitions, configs, mirror, source });
      return;
    }
    if (this.#copyOf(topic) === undefined) {
      const isOwn = mirrorTopicState(local.configs)?.mirror === mirror;
      const why = isOwn ? 'the source has recreated it' : 'a topic of this name already exists in this cluster';
      throw new KafkaError('TOPIC_ALREADY_EXISTS', `${why}; delete it here to mirror it from the start`);
    }
    if (local.partitions < partitions) await addPartitions(destination, name, partitions);
    const changes = [...new Set([...configs.keys(), ...local.configs.keys()])]
      .filter((key) => isPortableConfig(key) && configs.get(key) !== local.configs.get(key))
      .map((key) => ({
        name: key,
        value: configs.get(key) ?? null,
        configOperation: configs.has(key) ? AlterConfigOp.SET : AlterConfigOp.DELETE,
      }));
    if (changes.length > 0) await alterConfigs(destination, { type: ConfigResourceType.TOPIC, name }, changes);
  }

  /**
   * Copies group offsets from the source. A copied offset never points past the mirrored records. It moves backwards
   * only if it has changed in the source. This keeps a group that already consumes from this cluster from being rewound
   * while it has no members.
   * @returns the groups that belong to the mirror, excluding those that are also used for other purposes in this
   * cluster
   */
  async #syncGroups(topics: ReadonlySet<string>, { notes }: SyncResult): Promise<string[]> {
    const { source, destination, localTopicNames } = this.#options;
    const offsets = await readGroupOffsets(source, topics);
    if (offsets.length === 0) return [];
    const localOffsets = await readGroupOffsets(destination, new Set(localTopicNames()));
    const local = new Map(localOffsets.map((each) => [offsetKey(each), each]));
    const groups = new Set(offsets.map(({ group }) => group));
    const ownTopics = new Set(this.#ownTopics());
    for (const { group, topic } of localOffsets) if (!ownTopics.has(topic)) groups.delete(group);
    const partitions = new Map<string, TopicPartition>(offsets.map((each) => [partitionName(each), each]));
    const ends = await listOffsetsOnce(destination, [...partitions.values()], LATEST_TIMESTAMP);
    const changes = offsets.flatMap((wanted) => {
      const endOffset = ends.found.get(partitionName(wanted));
      if (endOffset === undefined) return [];
      const offset = Math.min(wanted.offset, endOffset);
      const current = local.get(offsetKey(wanted))?.offset ?? -1;
      const hasMoved = (this.#sourceOffsets.get(offsetKey(wanted)) ?? wanted.offset) !== wanted.offset;
      return offset > current || (hasMoved && offset < current) ? [{ ...wanted, offset }] : [];
    });
    for (const { group, reason } of await writeGroupOffsets(destination, changes)) {
      groups.delete(group);
      notes.push(`the offsets of group ${group} are not copied, because ${reason} in this cluster`);
    }
    if (ends.failure !== undefined) throw ends.failure;
    this.#sourceOffsets = new Map(offsets.map((each) => [offsetKey(each), each.offset]));
    return [...groups];
  }

  async #syncSchemas(topic: string): Promise<void> {
    const { source, destination, localSchemasTopic } = this.#options;
    const partitions = await existing(source, [{ topic, partition: 0 }]);
    if (partitions.length === 0) return;
    const [endOffset] = (await listOffsets(source, partitions, LATEST_TIMESTAMP)).values();
    if (endOffset === this.#schemasEndOffset) return;
    await addSchemas(destination, await readSchemas(source, topic), localSchemasTopic);
    this.#schemasEndOffset = endOffset;
  }
}

function offsetKey(offset: GroupOffset): string {
  return `${partitionName(offset)} ${offset.group}`;
}

/** Formats a failure as a single line for an operator, including the underlying socket error if there is one. */
export function reasonOf(failure: unknown): string {
  if (!(failure instanceof Error)) return String(failure);
  const { message, cause } = failure;
  // Omit the cause, because it could disclose what a non-Kafka server sent in response to the connection.
  if (failure instanceof ConnectionError && failure.received !== undefined) return message;
  return cause instanceof Error && !message.includes(cause.message) ? `${message}: ${cause.message}` : message;
}
