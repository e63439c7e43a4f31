/** Copies everything but the records from a mirror's source: topics, configs, group offsets, ACLs and schemas. */
import { type Acl, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { AlterConfigOp, ConfigResourceType, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { alterConfigs } from '../../client/configs.ts';
import { existing, listOffsets, listOffsetsOnce } from '../../client/offsets.ts';
import { mirrorTopicState } from '../../common/config/mirror-keys.ts';
import { deleteAcls } from '../acls.ts';
import { aclKey, addAcls, readAcls } from '../copy/acls.ts';
import { type GroupOffset, readGroupOffsets, writeGroupOffsets } from '../copy/group-offsets.ts';
import { addSchemas, readSchemas } from '../copy/schemas.ts';
import { readTopics, type TopicDefinition } from '../copy/topics.ts';
import { addPartitions } from '../partitions.ts';
import { type MirrorDefinition, selectsTopic } from './definition.ts';
import { createMirrorTopic, isPortableConfig } from './mirror-topics.ts';

/** A topic of the destination, with its config overrides. */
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
  readonly localSchemasTopic: string;
}

export interface SyncResult {
  /** What could not be copied. A promotion waits until there are none. */
  readonly problems: string[];
  /** What is left out by design or for lack of permission. */
  readonly notes: string[];
}

export class MetadataSync {
  readonly #options: MetadataSyncOptions;
  /** The source's group offsets as of the last sync, by `offsetKey`. */
  #sourceOffsets = new Map<string, number>();
  #sourceAcls: readonly Acl[] = [];
  #schemasEndOffset: number | undefined;

  constructor(options: MetadataSyncOptions) {
    this.#options = options;
  }

  /** Rejects if the source's topics cannot be read. Other failures do not hold up the remaining steps. */
  async run(): Promise<SyncResult> {
    const { source, definition } = this.#options;
    const result: SyncResult = { problems: [], notes: [] };
    const attempt = (what: string, step: Promise<void>) =>
      step.catch((failure) => void result.problems.push(`${what}: ${reasonOf(failure)}`));
    const topics = await readTopics(source, selectsTopic(definition));
    // ACLs and schemas go first, so that no record is readable without them.
    if (definition.copiesAcls) await attempt('ACLs', this.#syncAcls(topics, result));
    if (definition.schemasTopic !== null) await attempt('schemas', this.#syncSchemas(definition.schemasTopic));
    for (const topic of topics) await attempt(`topic ${topic.name}`, this.#syncTopic(topic));
    const mirrored = topics.filter((topic) => this.#copyOf(topic) !== undefined).map(({ name }) => name);
    await attempt('group offsets', this.#syncGroups(new Set(mirrored), result));
    return result;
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
    if (local === undefined) return createMirrorTopic(destination, { name, partitions, configs, mirror, source });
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
   * An offset never points beyond the mirrored records. It moves backwards only when the source has changed it, so that
   * a group that already consumes from this cluster is not rewound while it is empty.
   */
  async #syncGroups(topics: ReadonlySet<string>, { notes }: SyncResult): Promise<void> {
    const { source, destination } = this.#options;
    const offsets = await readGroupOffsets(source, topics);
    if (offsets.length === 0) return;
    const local = new Map((await readGroupOffsets(destination, topics)).map((each) => [offsetKey(each), each]));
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
      notes.push(`the offsets of group ${group} are not copied, because ${reason} in this cluster`);
    }
    if (ends.failure !== undefined) throw ends.failure;
    this.#sourceOffsets = new Map(offsets.map((each) => [offsetKey(each), each.offset]));
  }

  async #syncAcls(topics: readonly TopicDefinition[], { notes }: SyncResult): Promise<void> {
    const { source, destination, definition } = this.#options;
    const all = await readAcls(source);
    if (all === null) return;
    const acls = all.filter((acl) => concernsClients(acl, topics, definition));
    const kept = new Set(all.map(aclKey));
    const revoked = this.#sourceAcls.filter((acl) => !kept.has(aclKey(acl)));
    try {
      await addAcls(destination, acls);
      if (revoked.length > 0) await deleteAcls(destination, revoked.map(filterFor));
      this.#sourceAcls = acls;
    } catch (failure) {
      if (!(failure instanceof KafkaError && failure.error === 'SECURITY_DISABLED')) throw failure;
      notes.push('the ACLs of the source are not copied, because this cluster has no authorizer');
    }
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

/** ACLs on the cluster, on users and on tokens are left out: the source's administrators do not own this cluster. */
function concernsClients(acl: Acl, topics: readonly TopicDefinition[], definition: MirrorDefinition): boolean {
  const { resourceType, resourceName, patternType } = acl;
  if (resourceType === ResourceType.GROUP || resourceType === ResourceType.TRANSACTIONAL_ID) return true;
  if (resourceType !== ResourceType.TOPIC) return false;
  if (resourceName === '*' || selectsTopic(definition)(resourceName)) return true;
  return patternType === PatternType.PREFIXED && topics.some(({ name }) => name.startsWith(resourceName));
}

function filterFor(acl: Acl) {
  return {
    resourceTypeFilter: acl.resourceType,
    resourceNameFilter: acl.resourceName,
    patternTypeFilter: acl.patternType,
    principalFilter: acl.principal,
    hostFilter: acl.host,
    operation: acl.operation,
    permissionType: acl.permissionType,
  };
}

function offsetKey(offset: GroupOffset): string {
  return `${partitionName(offset)} ${offset.group}`;
}

/** A failure as one line for an operator, with the socket error if there is one. */
export function reasonOf(failure: unknown): string {
  if (!(failure instanceof Error)) return String(failure);
  const { message, cause } = failure;
  return cause instanceof Error && !message.includes(cause.message) ? `${message}: ${cause.message}` : message;
}
