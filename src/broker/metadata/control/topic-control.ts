/** Creates topics and partitions atomically. Runs the same validation checks as Kafka, in the same order. */

import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { invalidTopicName } from '../../../../protocol/topic-name.ts';
import { METADATA_TOPIC, partitionName } from '../../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../../protocol/wire/uuid-text.ts';
import { REMOTE_METADATA_TOPIC } from '../../../common/config/system-topics.ts';
import { type Random, randomUuid } from '../../../common/platform/random.ts';
import { abridged } from '../../../common/text/wording.ts';
import { REMOTE_STORAGE_ENABLE } from '../../config/tiered-storage.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type {
  CreatablePartitions,
  CreatableTopic,
  CreatedTopic,
  DeletedTopic,
  TopicReference,
} from '../controller-requests.ts';
import type { MetadataImage, TopicImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { alterResource } from './config-control.ts';
import { type Decision, type DecisionPorts, MAX_USER_RECORDS, RecordWriter } from './decision.ts';
import { DirectoryPlacement } from './directory-placement.ts';
import { checkAssignment, invalidAssignment } from './manual-assignment.ts';
import { isActive } from './partition-situation.ts';
import { placeReplicas, replicasByDefault } from './replica-placement.ts';
import { CaseTwins, CollidingNames } from './topic-names.ts';

/** The limit of most file systems. */
const MAX_FILE_NAME_LENGTH = 255;

type TopicControlPorts = Pick<DecisionPorts, 'config' | 'random'>;

/**
 * A callback that is invoked for each valid change, with the number of partitions affected. It throws a `KafkaError` to
 * reject the change.
 */
type Admit = (partitions: number) => void;

export function createTopics(
  state: MetadataImage,
  ports: TopicControlPorts,
  request: { readonly topics: readonly CreatableTopic[]; readonly validateOnly: boolean },
  admit?: Admit,
): Decision<CreatedTopic[]> {
  const records: MetadataRecord[] = [];
  const response: CreatedTopic[] = [];
  const directories = new DirectoryPlacement(state);
  const { once, repeated } = splitByRepetition(request.topics, (topic) => topic.name);
  checkPartitionCount(once, ports.config);

  const existing = new CollidingNames(state.topicsByName);
  const twins = ports.config.diskIgnoresCase ? new CaseTwins(state.topicsByName.keys()) : undefined;
  for (const topic of once) {
    try {
      twins?.check(topic.name);
      const made = createTopic(state, ports, topic, directories, existing);
      admit?.(made.response.numPartitions);
      twins?.add(topic.name);
      records.push(...made.records);
      response.push({ ...made.response, topicId: request.validateOnly ? ZERO_UUID : made.response.topicId });
    } catch (failure) {
      response.push(failedTopic(topic.name, toKafkaError(failure)));
    }
  }

  for (const name of repeated) {
    response.push(failedTopic(name, new KafkaError('INVALID_REQUEST', listedTwice(name))));
  }

  if (records.length > MAX_USER_RECORDS) throw tooManyPartitions();
  return { records: request.validateOnly ? [] : records, response };
}

function createTopic(
  state: MetadataImage,
  { config, random }: TopicControlPorts,
  topic: CreatableTopic,
  directories: DirectoryPlacement,
  existing: CollidingNames,
): Decision<CreatedTopic> {
  checkNewTopicName(state, topic.name, existing);
  const configRecords = newTopicConfigs(state, config, topic);
  const replicas =
    topic.assignments.length > 0 ? manualReplicas(state, topic) : placedReplicas(state, config, topic, random);

  const topicId = randomUuid(random);
  const writer = new RecordWriter(state);
  const replicationFactor = replicas[0]?.length ?? 0;

  const records = [
    writer.write('TopicRecord', { name: topic.name, topicId }),
    ...configRecords,
    ...replicas.map((assigned, partition) => newPartition(state, writer, topicId, partition, assigned, directories)),
  ];

  const response = {
    name: topic.name,
    topicId,
    error: null,
    numPartitions: replicas.length,
    replicationFactor,
  };
  return { records, response };
}

/**
 * As in Kafka, counts the partitions of all requested topics, even invalid ones, and rejects the whole request if there
 * are too many.
 */
function checkPartitionCount(topics: readonly CreatableTopic[], { numPartitions: byDefault }: ControllerConfig): void {
  let count = 0;
  for (const { assignments, numPartitions } of topics) {
    if (assignments.length > 0) count += assignments.length;
    else count += numPartitions === -1 ? byDefault : Math.max(numPartitions, 0);
  }
  if (count > MAX_USER_RECORDS) throw tooManyPartitions();
}

function checkNewTopicName(state: MetadataImage, name: string, existing: CollidingNames): void {
  if (name === METADATA_TOPIC) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `The name ${name} is reserved for the cluster's metadata log. Choose another name.`,
    );
  }
  // Applications on librdkafka's bindings, and scripts around kafka-topics, look for "already exists".
  if (state.topicsByName.has(name)) throw new KafkaError('TOPIC_ALREADY_EXISTS', `Topic '${name}' already exists.`);
  const invalid = invalidTopicName(name);
  if (invalid !== undefined) throw new KafkaError('INVALID_TOPIC_EXCEPTION', invalid);
  const colliding = existing.find(name);
  if (colliding !== undefined) {
    throw new KafkaError(
      'INVALID_TOPIC_EXCEPTION',
      `The names of '${name}' and the existing topic '${colliding}' differ only in '.' and '_', ` +
        'which metric names do not distinguish. Choose another name.',
    );
  }
}

function newTopicConfigs(state: MetadataImage, config: ControllerConfig, topic: CreatableTopic): MetadataRecord[] {
  const missing = topic.configs.filter(({ value }) => value === null).map(({ name }) => name);
  if (missing.length > 0) {
    throw new KafkaError(
      'INVALID_CONFIG',
      `Topic '${topic.name}' has no value for ${abridged(missing.join(', '))}. Give a value, or omit the config.`,
    );
  }
  const wanted = new Map(topic.configs.map(({ name, value }) => [name, value!]));
  const changes = config.newTopicConfigs?.(topic.name, wanted) ?? wanted;
  if (changes.size === 0) return [];
  const resource = { resourceType: ConfigResourceType.TOPIC, resourceName: topic.name };
  return alterResource(state, config, { ...resource, changes, isNew: true });
}

function manualReplicas(state: MetadataImage, topic: CreatableTopic): (readonly number[])[] {
  if (topic.replicationFactor !== -1 || topic.numPartitions !== -1) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `Topic '${topic.name}' has a replica assignment as well as a partition count (${topic.numPartitions}) or a ` +
        `replication factor (${topic.replicationFactor}). Set both to -1, or omit the assignment.`,
    );
  }

  const byPartition = new Map<number, readonly number[]>();
  let replicationFactor: number | undefined;
  for (const { partitionIndex, brokerIds } of topic.assignments) {
    if (byPartition.has(partitionIndex)) {
      throw invalidAssignment(
        `The assignment of topic '${topic.name}' lists partition ${partitionIndex} more than once. List each partition once.`,
      );
    }

    checkAssignment(state, partitionIndex, brokerIds, replicationFactor);
    replicationFactor = brokerIds.length;
    checkActive(state, brokerIds, partitionIndex);
    byPartition.set(partitionIndex, brokerIds);
  }

  return Array.from({ length: byPartition.size }, (_, partition) => {
    const replicas = byPartition.get(partition);
    if (replicas === undefined) {
      throw invalidAssignment(
        `The assignment of topic '${topic.name}' skips partition ${partition}. ` +
          `Number the partitions from 0 to ${byPartition.size - 1}.`,
      );
    }
    return replicas;
  });
}

function placedReplicas(
  state: MetadataImage,
  config: ControllerConfig,
  topic: CreatableTopic,
  random: Random,
): number[][] {
  const { replicationFactor, numPartitions } = topic;
  if (replicationFactor < -1 || replicationFactor === 0) {
    throw new KafkaError(
      'INVALID_REPLICATION_FACTOR',
      `Topic '${topic.name}' cannot have replication factor ${replicationFactor}. ` +
        "Use at least 1, or -1 for the cluster's default.",
    );
  }
  if (numPartitions < -1 || numPartitions === 0) {
    throw new KafkaError(
      'INVALID_PARTITIONS',
      `Topic '${topic.name}' cannot have ${numPartitions} partitions. Use at least 1, or -1 for the cluster's default.`,
    );
  }

  const byDefault = config.hasOnePartition?.(topic.name) === true ? 1 : config.numPartitions;
  const count = numPartitions === -1 ? byDefault : numPartitions;
  const factor =
    replicationFactor === -1
      ? (config.defaultReplicationFactor ?? replicasByDefault(state.brokers.values()))
      : replicationFactor;

  try {
    const replicas = placeReplicas(state.brokers.values(), count, factor, random);
    if (!replicas.every((each) => each.some((id) => isActive(state, id)))) throw noLeaderForNewPartition();
    return replicas;
  } catch (failure) {
    const { error, message } = toKafkaError(failure);
    throw new KafkaError(error, `Cannot create topic '${topic.name}'. ${message}`, { cause: failure });
  }
}

function newPartition(
  state: MetadataImage,
  writer: RecordWriter,
  topicId: string,
  partitionId: number,
  replicas: readonly number[],
  directories: DirectoryPlacement,
): MetadataRecord {
  const isr = replicas.filter((id) => isActive(state, id));
  return writer.write('PartitionRecord', {
    partitionId,
    topicId,
    replicas,
    isr,
    leader: isr[0]!,
    leaderEpoch: 0,
    partitionEpoch: 0,
    ...(directories.isSupported ? { directories: replicas.map((id) => directories.place(id)) } : {}),
  });
}

/**
 * Deletes topics. A topic that appears more than once in the request is not deleted, and gets only one error in the
 * response.
 */
export function deleteTopics(
  state: MetadataImage,
  topics: readonly TopicReference[],
  admit?: Admit,
): Decision<DeletedTopic[]> {
  const writer = new RecordWriter(state);
  const records: MetadataRecord[] = [];
  const response: DeletedTopic[] = [];
  const refuse = (name: string | null, topicId: string, message: string): void => {
    response.push({ name, topicId, error: new KafkaError('INVALID_REQUEST', message) });
  };

  const names = splitByRepetition(
    topics.flatMap((reference) => ('name' in reference ? [reference] : [])),
    ({ name }) => name,
  );
  const ids = splitByRepetition(
    topics.flatMap((reference) => ('topicId' in reference ? [reference] : [])),
    ({ topicId }) => topicId,
  );
  for (const name of names.repeated) refuse(name, ZERO_UUID, listedTwice(name));
  for (const id of ids.repeated) refuse(null, id, listedTwice(id));

  const found: TopicImage[] = [];
  for (const reference of [...names.once, ...ids.once]) {
    const resolved = resolve(state, reference);
    if (!(resolved instanceof KafkaError)) found.push(resolved);
    else if ('name' in reference) response.push({ name: reference.name, topicId: ZERO_UUID, error: resolved });
    else response.push({ name: null, topicId: reference.topicId, error: resolved });
  }

  const distinct = splitByRepetition(found, ({ id }) => id);
  for (const id of distinct.repeated) {
    const { name } = state.topicsById.get(id)!;
    refuse(name, id, `The request lists topic '${abridged(name)}' both by name and by ID. Use only one of them.`);
  }

  for (const { name, id, partitions } of distinct.once) {
    try {
      if (name === REMOTE_METADATA_TOPIC) checkNothingIsTiered(state);
      admit?.(partitions.size);
      records.push(writer.write('RemoveTopicRecord', { topicId: id }));
      response.push({ name, topicId: id, error: null });
    } catch (failure) {
      response.push({ name, topicId: id, error: toKafkaError(failure) });
    }
  }

  return { records, response };
}

/**
 * Blocks deletion of the remote log metadata topic while any topic is tiered, because it holds the only list of remote
 * segments. Apache Kafka has no such check.
 */
function checkNothingIsTiered(state: MetadataImage): void {
  for (const { name } of state.topicsByName.values()) {
    if (state.configs(ConfigResourceType.TOPIC, name).get(REMOTE_STORAGE_ENABLE)?.trim().toLowerCase() !== 'true') {
      continue;
    }
    const why = `Without ${REMOTE_METADATA_TOPIC}, the tiered records of ${name} would be lost.`;
    throw new KafkaError('INVALID_REQUEST', `${why} Delete the tiered topics first.`);
  }
}

function resolve(state: MetadataImage, reference: TopicReference): TopicImage | KafkaError {
  if ('name' in reference) {
    // Aiven's Klaw, among others, looks for the first sentence, or a part of it, to ignore a repeated deletion.
    const message = `This server does not host this topic-partition. Topic '${abridged(reference.name)}' does not exist.`;
    return state.topicsByName.get(reference.name) ?? new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message);
  }
  const topic = state.topicsById.get(reference.topicId);
  if (topic !== undefined) return topic;
  return reference.topicId === ZERO_UUID
    ? new KafkaError('INVALID_REQUEST', 'The request does not identify the topic to delete. Give its name or its ID.')
    : new KafkaError('UNKNOWN_TOPIC_ID', `There is no topic with the ID ${reference.topicId}.`);
}

export function createPartitions(
  state: MetadataImage,
  ports: TopicControlPorts,
  request: { readonly topics: readonly CreatablePartitions[]; readonly validateOnly: boolean },
  admit?: Admit,
): Decision<{ readonly name: string; readonly error: KafkaError | null }[]> {
  const records: MetadataRecord[] = [];
  const response: { readonly name: string; readonly error: KafkaError | null }[] = [];
  const directories = new DirectoryPlacement(state);
  const { once, repeated } = splitByRepetition(request.topics, (topic) => topic.name);
  checkAdditionalPartitions(state, once);
  for (const topic of once) {
    try {
      const added = morePartitions(state, ports, topic, directories);
      admit?.(added.length);
      records.push(...added);
      response.push({ name: topic.name, error: null });
    } catch (failure) {
      response.push({ name: topic.name, error: toKafkaError(failure) });
    }
  }
  for (const name of repeated) {
    response.push({ name, error: new KafkaError('INVALID_REQUEST', listedTwice(name)) });
  }
  return { records: request.validateOnly ? [] : records, response };
}

/**
 * Rejects the whole request if it would add too many partitions to existing topics. `checkPartitionCount` does the same
 * for new topics.
 */
function checkAdditionalPartitions(state: MetadataImage, topics: readonly CreatablePartitions[]): void {
  let additional = 0;
  for (const { name, count } of topics) {
    const present = state.topicsByName.get(name)?.partitions.size ?? count;
    additional += Math.max(count - present, 0);
  }
  if (additional <= MAX_USER_RECORDS) return;
  throw new KafkaError(
    'POLICY_VIOLATION',
    `The request adds ${additional} partitions. Add at most ${MAX_USER_RECORDS} per request.`,
  );
}

function morePartitions(
  state: MetadataImage,
  { random }: TopicControlPorts,
  { name, count, assignments }: CreatablePartitions,
  directories: DirectoryPlacement,
): MetadataRecord[] {
  const topic = state.topicsByName.get(name);
  if (topic === undefined) {
    throw new KafkaError(
      'UNKNOWN_TOPIC_OR_PARTITION',
      `Topic '${abridged(name)}' does not exist. Create it before you add partitions.`,
    );
  }

  const present = topic.partitions.size;
  if (count <= present) {
    // Provisioning scripts for kafkajs and node-rdkafka look for "Topic already has" to ignore a repeated request.
    throw new KafkaError(
      'INVALID_PARTITIONS',
      `Topic already has ${present} partitions, so '${name}' cannot grow to ${count}. ` +
        `Request a total above ${present}; partitions cannot be removed.`,
    );
  }

  if (name === REMOTE_METADATA_TOPIC) {
    // Reject the request. Apache Kafka accepts it, but its tiered storage then fails to start.
    throw new KafkaError(
      'INVALID_REQUEST',
      `Cannot add partitions to ${name}: all tiered records would become unreachable.`,
    );
  }

  // A new topic has too few partitions to reach this limit.
  if (partitionName({ topic: name, partition: count - 1 }).length > MAX_FILE_NAME_LENGTH) {
    throw new KafkaError(
      'INVALID_PARTITIONS',
      `With ${count} partitions, the directories of '${name}' would have names of more than ${MAX_FILE_NAME_LENGTH} ` +
        'characters. Use fewer partitions, or a topic with a shorter name.',
    );
  }

  const additional = count - present;
  if (assignments !== null && assignments.length !== additional) {
    throw invalidAssignment(
      `Growing topic '${name}' from ${present} to ${count} partitions needs one replica list per new partition: ` +
        `${additional}, not ${assignments.length}.`,
    );
  }

  const replicationFactor = topic.partitions.get(0)!.replicas.length;
  const replicas =
    assignments?.map(({ brokerIds }, i) => {
      checkAssignment(state, present + i, brokerIds, replicationFactor);
      checkActive(state, brokerIds, present + i);
      return brokerIds;
    }) ?? placeReplicas(state.brokers.values(), additional, replicationFactor, random);

  const writer = new RecordWriter(state);
  return replicas.map((assigned, i) => {
    if (!assigned.some((id) => isActive(state, id))) throw noLeaderForNewPartition();
    return newPartition(state, writer, topic.id, present + i, assigned, directories);
  });
}

function checkActive(state: MetadataImage, brokerIds: readonly number[], partition: number): void {
  if (brokerIds.some((id) => isActive(state, id))) return;
  throw invalidAssignment(
    `Partition ${partition} would have no leader, because none of its brokers [${brokerIds.join(', ')}] is running. ` +
      'Start one, or assign a running broker.',
  );
}

function failedTopic(name: string, error: KafkaError): CreatedTopic {
  return { name, topicId: ZERO_UUID, error, numPartitions: -1, replicationFactor: -1 };
}

function listedTwice(topic: string): string {
  return `The request lists topic '${abridged(topic)}' more than once. List each topic once.`;
}

function noLeaderForNewPartition(): KafkaError {
  return new KafkaError(
    'INVALID_REPLICATION_FACTOR',
    'A new partition would have no leader, because its brokers are offline or shutting down. Retry when they are running.',
  );
}

function tooManyPartitions(): KafkaError {
  return new KafkaError(
    'POLICY_VIOLATION',
    `The request creates more than ${MAX_USER_RECORDS} topics, partitions and configs in total. ` +
      'Create fewer at a time, and add partitions afterwards.',
  );
}

/** Splits `items` into those with a unique name and the set of duplicated names. */
function splitByRepetition<T>(items: readonly T[], nameOf: (item: T) => string): { once: T[]; repeated: Set<string> } {
  const repeated = repeatedValues(items.map(nameOf));
  return { once: items.filter((item) => !repeated.has(nameOf(item))), repeated };
}

function repeatedValues(values: readonly string[]): Set<string> {
  const seen = new Set<string>();
  const repeated = new Set<string>();
  for (const value of values) (seen.has(value) ? repeated : seen).add(value);
  return repeated;
}
