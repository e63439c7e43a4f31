/**
 * Alters the dynamic configs of topics, brokers, groups and client metrics subscriptions, with the same validation as
 * Kafka.
 */

import { AlterConfigOp, ConfigResourceType, NO_LEADER } from '../../../../protocol/constants.ts';
import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { invalidTopicName } from '../../../../protocol/topic-name.ts';
import { textKey } from '../../../common/collections/safe-keys.ts';
import { isMirrorKey } from '../../../common/config/mirror-keys.ts';
import { PENDING_MIN_ISR, SAFE_MIN_ISR } from '../../../common/config/topic-keys.ts';
import { abridged } from '../../../common/text/wording.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type { AlterConfigsResource, AlteredConfigs, LegacyAlterConfigsResource } from '../controller-requests.ts';
import { type Configs, configKey, type MetadataImage, storedConfigs } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { isPlaceholder, MIN_ISR } from '../min-isr.ts';
import { checkUserRecords, type Decision, RecordWriter } from './decision.ts';
import { checkMirrorTransition } from './mirror-control.ts';
import { isElrEnabled } from './topic-configs.ts';

const MAX_VALUE_BYTES = 32767;

export function incrementalAlterConfigs(
  state: MetadataImage,
  config: ControllerConfig,
  resources: readonly AlterConfigsResource[],
  validateOnly: boolean,
): Decision<AlteredConfigs[]> {
  return alterAll(resources, validateOnly, (resource) => {
    const current = state.configs(resource.resourceType, resource.resourceName);
    return alterResource(state, config, { ...resource, changes: newValues(resource, current, config), isNew: false });
  });
}

/** Implements the legacy AlterConfigs API, which resets any config that is missing from the request to its default. */
export function alterConfigs(
  state: MetadataImage,
  config: ControllerConfig,
  resources: readonly LegacyAlterConfigsResource[],
  validateOnly: boolean,
): Decision<AlteredConfigs[]> {
  return alterAll(resources, validateOnly, (resource) => {
    const configs = lastOfEach(resource.configs);
    const missing = configs.filter(({ value }) => value === null).map(({ name }) => name);
    if (missing.length > 0) throw nullValues(missing);
    const changes = new Map(configs.map(({ name, value }) => [name, value]));
    const stored = storedConfigs(state, resource.resourceType, resource.resourceName);
    for (const name of stored.keys()) {
      // Keep what a tool could not read, and so could not send back.
      const isHidden = isMirrorKey(name) || (isClusterWide(resource) && isPlaceholder(stored, name));
      if (!changes.has(name) && !isHidden) changes.set(name, null);
    }
    return alterResource(state, config, { ...resource, changes, isNew: false });
  });
}

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

function isClusterWide({ resourceType, resourceName }: Resource): boolean {
  return resourceType === ConfigResourceType.BROKER && resourceName === '';
}

function alterAll<R extends Resource>(
  resources: readonly R[],
  validateOnly: boolean,
  alter: (resource: R) => MetadataRecord[],
): Decision<AlteredConfigs[]> {
  const listed = Map.groupBy(resources, ({ resourceType, resourceName }) => configKey(resourceType, resourceName));

  const records: MetadataRecord[] = [];
  const response: AlteredConfigs[] = [];
  for (const entries of listed.values()) {
    const resource = entries[0]!;
    const { resourceType, resourceName } = resource;

    let error: KafkaError | null = null;
    if (entries.length > 1) {
      error = new KafkaError(
        'INVALID_REQUEST',
        `The request lists '${abridged(resource.resourceName)}' more than once. Put all of its changes in one entry.`,
      );
    } else {
      try {
        records.push(...alter(resource));
      } catch (failure) {
        error = toKafkaError(failure);
      }
      checkUserRecords(records);
    }
    response.push({ resourceType, resourceName, error });
  }

  return { records: validateOnly ? [] : records, response };
}

/** The new value of each config; null resets it to its default. */
function newValues(
  { resourceType, configs: named }: AlterConfigsResource,
  current: Configs,
  config: ControllerConfig,
): Map<string, string | null> {
  const configs = lastOfEach(named);
  const missing = configs
    .filter(({ configOperation, value }) => configOperation !== AlterConfigOp.DELETE && value === null)
    .map(({ name }) => name);
  if (missing.length > 0) throw nullValues(missing);

  const changes = new Map<string, string | null>();
  for (const { name, configOperation, value } of configs) {
    switch (configOperation) {
      case AlterConfigOp.SET:
        changes.set(name, value);
        break;
      case AlterConfigOp.DELETE:
        changes.set(name, null);
        break;
      case AlterConfigOp.APPEND:
      case AlterConfigOp.SUBTRACT: {
        const isAppend = configOperation === AlterConfigOp.APPEND;
        if (!config.isListConfig(resourceType, name)) {
          const operation = isAppend ? 'APPEND' : 'SUBTRACT';
          throw new KafkaError(
            'INVALID_CONFIG',
            `${abridged(name)} is not a list, so ${operation} does not apply to it. Use SET.`,
          );
        }

        const before = parts(current.get(name) ?? config.defaultConfig(resourceType, name) ?? '');
        const given = parts(value ?? '');
        const after = isAppend ? [...before, ...without(given, before)] : without(before, given);
        changes.set(name, after.join(','));
        break;
      }
      default:
        throw new KafkaError('INVALID_REQUEST', `Unknown config operation ${configOperation} for ${name}.`);
    }
  }

  return changes;
}

function without(list: readonly string[], unwanted: readonly string[]): string[] {
  const excluded = new Set(unwanted.map(textKey));
  return list.filter((part) => !excluded.has(textKey(part)));
}

function parts(list: string): string[] {
  return list
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
}

/**
 * Brokers reject a request with duplicate configs before forwarding it. In a request sent directly to the controller,
 * the last occurrence wins.
 */
function lastOfEach<C extends { readonly name: string }>(configs: readonly C[]): C[] {
  return [...new Map(configs.map((config) => [config.name, config])).values()];
}

function nullValues(names: readonly string[]): KafkaError {
  return new KafkaError(
    'INVALID_REQUEST',
    `The request has no value for ${abridged(names.join(', '))}. Give a value, or delete the config.`,
  );
}

export interface ResourceChange extends Resource {
  /** The new config values, keyed by config name. A null value removes the config. */
  readonly changes: ReadonlyMap<string, string | null>;
  /** Whether the topic is being created by this request. */
  readonly isNew: boolean;
}

/**
 * Returns the metadata records that apply a config change to a resource. Throws `KafkaError` if the change is not
 * allowed.
 */
export function alterResource(
  state: MetadataImage,
  config: ControllerConfig,
  change: ResourceChange,
): MetadataRecord[] {
  const { resourceType, resourceName, isNew } = change;
  const changes = new Map(change.changes);
  // Only the usable configs are validated with the change, so that an unusable one blocks neither it nor a repair.
  const current = state.configs(resourceType, resourceName);
  // A newly chosen value supersedes the one that an unfinished change of the replication factor was going to set.
  if (current.has(PENDING_MIN_ISR) && changes.has(MIN_ISR) && !changes.has(PENDING_MIN_ISR)) {
    changes.set(PENDING_MIN_ISR, null);
  }
  if (isClusterWide(change) && changes.has(MIN_ISR) && typeof changes.get(SAFE_MIN_ISR) !== 'string') {
    if (Number(changes.get(MIN_ISR)) === 1) changes.set(SAFE_MIN_ISR, 'false');
    else if (current.has(SAFE_MIN_ISR)) changes.set(SAFE_MIN_ISR, null);
  }
  checkResourceName(resourceType, resourceName);
  for (const [name, value] of changes) {
    if (value !== null && Buffer.byteLength(value) > MAX_VALUE_BYTES) {
      throw new KafkaError(
        'INVALID_CONFIG',
        `The value of ${abridged(name)} has ${Buffer.byteLength(value)} bytes. Shorten it to at most ${MAX_VALUE_BYTES}.`,
      );
    }
  }
  const after = new Map<string, string>(current);
  for (const [key, value] of changes) {
    if (value === null) after.delete(key);
    else after.set(key, value);
  }
  for (const key of resourceType === ConfigResourceType.TOPIC ? current.keys() : []) {
    if (after.has(key)) continue;
    const fallback = config.storedTopicDefault?.(resourceName, key, { before: current, after }) ?? null;
    if (fallback !== null) for (const configs of [changes, after]) configs.set(key, fallback);
  }
  config.validateConfigs(resourceType, resourceName, after, current);
  if (resourceType === ConfigResourceType.TOPIC && [...changes.keys()].some(isMirrorKey)) {
    checkMirrorTransition(resourceName, isNew ? null : current, after);
  }
  for (const [key, value] of changes) checkMinIsr(state, resourceType, resourceName, key, value);
  if (!isNew) checkExists(state, resourceType, resourceName);

  const writer = new RecordWriter(state);
  const records: MetadataRecord[] = [];
  const stored = storedConfigs(state, resourceType, resourceName);
  let touchesMinIsr = false;
  for (const [name, value] of changes) {
    const isChanged = (stored.get(name) ?? null) !== value;
    // Broker configs are written even if unchanged, so that the broker reloads any files that the configs refer to.
    if (resourceType !== ConfigResourceType.BROKER && !isChanged) continue;
    records.push(writer.write('ConfigRecord', { resourceType, resourceName, name, value }));
    touchesMinIsr ||= isChanged && (name === MIN_ISR || name === SAFE_MIN_ISR);
  }
  if (touchesMinIsr && isElrEnabled(state)) {
    return records.concat(elrChanges(state, resourceType === ConfigResourceType.TOPIC ? resourceName : ''));
  }
  return records;
}

/** The cluster-wide configs of a new cluster. Eligible leader replicas need a stored `min.insync.replicas` (KIP-966). */
export function initialConfigs(
  state: MetadataImage,
  { minInsyncReplicas, isMinIsrSet }: Pick<ControllerConfig, 'minInsyncReplicas' | 'isMinIsrSet'>,
): Configs {
  const configs = new Map<string, string>();
  if (!isElrEnabled(state)) return configs;
  configs.set(MIN_ISR, String(minInsyncReplicas));
  if (isMinIsrSet && minInsyncReplicas === 1) configs.set(SAFE_MIN_ISR, 'false');
  return configs;
}

/**
 * Clears the eligible leader replicas (ELR) after `min.insync.replicas` changes, because leaders may now commit records
 * that those replicas do not have. Unlike Kafka, this skips leaderless partitions: they cannot commit anything, and
 * clearing their ELR would leave no replica to elect (ADR 0089).
 * @param topicName the topic whose config changed, or '' for all topics
 */
function elrChanges(state: MetadataImage, topicName: string): MetadataRecord[] {
  const writer = new RecordWriter(state);
  const topics = topicName === '' ? [...state.topicsByName.values()] : [state.topicsByName.get(topicName) ?? []].flat();
  const tracked = topics.flatMap(({ id: topicId, partitions }) =>
    [...partitions.values()]
      .filter(({ elr, lastKnownElr }) => elr.length + lastKnownElr.length > 0)
      .map(({ partition: partitionId, leader }) => ({ topicId, partitionId, leader })),
  );
  const led = tracked.filter(({ leader }) => leader !== NO_LEADER);
  if (led.length === tracked.length) return [writer.write('ClearElrRecord', { topicName })];
  return led.map(({ topicId, partitionId }) =>
    writer.write('PartitionChangeRecord', { topicId, partitionId, eligibleLeaderReplicas: [], lastKnownElr: [] }),
  );
}

function checkResourceName(type: number, name: string): void {
  const invalid = (message: string): KafkaError => new KafkaError('INVALID_REQUEST', message);
  switch (type) {
    case ConfigResourceType.TOPIC: {
      if (name === '') {
        throw invalid(
          "The topic name is empty. Name a topic, or set the default for all topics in the brokers' configs.",
        );
      }
      const reason = invalidTopicName(name);
      if (reason !== undefined) throw new KafkaError('INVALID_TOPIC_EXCEPTION', reason);
      break;
    }
    case ConfigResourceType.BROKER:
      if (name === '') break;
      if (!/^[+-]?\d+$/.test(name) || Number(name) < 0) {
        throw invalid(`'${abridged(name)}' is not a broker ID. Use a node.id, or an empty name for all brokers.`);
      }
      break;
    case ConfigResourceType.GROUP:
      if (name === '') {
        throw invalid(
          "The group ID is empty. Name a group, or set the default for all groups in the brokers' configs.",
        );
      }
      break;
    case ConfigResourceType.CLIENT_METRICS:
      if (name === '') throw invalid('The client metrics subscription has no name. Give it one.');
      break;
    default:
      throw invalid(
        `Resources of type ${type} have no configs to change. Use a topic, a broker, a group or a client metrics subscription.`,
      );
  }
}

function checkExists(state: MetadataImage, type: number, name: string): void {
  if (type === ConfigResourceType.TOPIC && !state.topicsByName.has(name)) {
    throw new KafkaError(
      'UNKNOWN_TOPIC_OR_PARTITION',
      `Topic '${abridged(name)}' does not exist. Create it before you change its configs.`,
    );
  }
  if (type !== ConfigResourceType.BROKER || name === '') return;
  const id = Number(name);
  if (!state.brokers.has(id) && !state.controllers.has(id)) {
    throw new KafkaError('BROKER_ID_NOT_REGISTERED', `The cluster has no broker or controller ${id}. Check the ID.`);
  }
}

/**
 * While the eligible leader replicas feature is enabled, `min.insync.replicas` must be set at the cluster level and
 * cannot be overridden per broker.
 */
function checkMinIsr(state: MetadataImage, type: number, name: string, key: string, value: string | null): void {
  if (type !== ConfigResourceType.BROKER || key !== MIN_ISR || !isElrEnabled(state)) return;
  if (name !== '') {
    if (value === null && storedConfigs(state, type, name).has(key)) return;
    throw new KafkaError(
      'INVALID_CONFIG',
      `Broker ${abridged(name)} cannot have its own ${MIN_ISR}, because the cluster uses eligible leader replicas. ` +
        'Set it for all brokers, or per topic.',
    );
  }
  if (value === null) {
    throw new KafkaError(
      'INVALID_CONFIG',
      `The cluster uses eligible leader replicas, which need a cluster-wide ${MIN_ISR}. Change its value instead of deleting it.`,
    );
  }
}
