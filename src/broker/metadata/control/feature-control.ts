/** Implements UpdateFeatures (KIP-584, KIP-778), with the same validation as Kafka's `FeatureControlManager`. */

import { ConfigResourceType, UpgradeType } from '../../../../protocol/constants.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { abridged } from '../../../common/text/wording.ts';
import {
  ELR_VERSION,
  featureDependencies,
  isLosslessDowngrade,
  KRAFT_VERSION,
  METADATA_VERSION,
  MetadataVersion,
  supportedFeatures,
} from '../features.ts';
import { configResource, type MetadataImage, type SupportedFeature } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { MIN_ISR } from '../min-isr.ts';
import { type Decision, RecordWriter } from './decision.ts';
import { isElrEnabled } from './topic-configs.ts';

export interface FeatureUpdate {
  readonly feature: string;
  /** The new feature level. Level 0 removes the feature. */
  readonly level: number;
  readonly upgradeType: number;
}

export interface FeatureUpdates {
  /** The feature updates to apply. If a feature occurs more than once, its last update takes precedence. */
  readonly updates: readonly FeatureUpdate[];
  readonly validateOnly: boolean;
}

/** The controller node's state and configuration that feature updates depend on. */
export interface FeatureContext {
  readonly nodeId: number;
  readonly kraftVersion: number;
  /** The latest voters, whether or not that change is committed. */
  readonly voterIds: readonly number[];
  /** The value of `min.insync.replicas` in the node's static configuration. */
  readonly minInsyncReplicas: number;
}

/**
 * Applies all of the feature updates or none of them. If the result has `upgradesQuorum` set, the Raft quorum must
 * first record its new kraft.version in control records. Throws `KafkaError` INVALID_UPDATE_VERSION for the first
 * invalid update.
 */
export function updateFeatures(
  state: MetadataImage,
  context: FeatureContext,
  { updates, validateOnly }: FeatureUpdates,
): Decision<{ readonly upgradesQuorum: boolean }> {
  const wanted = new Map(updates.map((update) => [update.feature, update]));
  const proposed = new Map(state.features);
  for (const { feature, level } of wanted.values()) proposed.set(feature, level);
  const writer = new RecordWriter(state);
  const records: MetadataRecord[] = [];
  for (const update of wanted.values()) {
    checkUpdate(state, context, update, proposed);
    const { feature: name, level: featureLevel, upgradeType } = update;
    if (name !== KRAFT_VERSION) records.push(writer.write('FeatureLevelRecord', { name, featureLevel }));
    // As in Kafka, a kraft.version upgrade writes a NoOpRecord, so that there is an offset to wait for.
    else if (upgradeType === UpgradeType.UPGRADE) records.push(writer.write('NoOpRecord', {}));
    if (name === ELR_VERSION) records.unshift(...recordsForElr(state, context, featureLevel));
  }
  const upgradesQuorum = !validateOnly && (wanted.get(KRAFT_VERSION)?.level ?? 0) > context.kraftVersion;
  return { records: validateOnly ? [] : records, response: { upgradesQuorum } };
}

function checkUpdate(
  state: MetadataImage,
  context: FeatureContext,
  { feature, level, upgradeType }: FeatureUpdate,
  proposed: ReadonlyMap<string, number>,
): void {
  const invalid = (reason: string): KafkaError =>
    new KafkaError('INVALID_UPDATE_VERSION', `Cannot set ${abridged(feature)} to level ${level}: ${reason}`);

  if (!Object.values<number>(UpgradeType).includes(upgradeType)) {
    throw invalid(
      `${upgradeType} is not an upgrade type. Use 1 (upgrade), 2 (safe downgrade) or 3 (unsafe downgrade).`,
    );
  }
  if (level < 0) throw invalid('levels start at 0, which disables a feature.');
  const reason = whyUnsupported(state, context, feature, level);
  if (reason !== undefined) throw invalid(reason);

  const current = feature === KRAFT_VERSION ? context.kraftVersion : (state.features.get(feature) ?? 0);
  if (level < current && upgradeType === UpgradeType.UPGRADE) {
    throw invalid(`it is at level ${current}. To lower it, request a downgrade.`);
  }
  if (level > current && upgradeType !== UpgradeType.UPGRADE) {
    throw invalid(`it is at level ${current}. To raise it, request an upgrade.`);
  }

  if (feature === KRAFT_VERSION) {
    if (level < current) throw invalid(`it is at level ${current}, and a dynamic quorum cannot become static again.`);
    return;
  }
  if (feature === METADATA_VERSION) checkMetadataVersion(current, level);

  for (const [other, minimum] of featureDependencies(feature, level)) {
    if ((proposed.get(other) ?? 0) < minimum) {
      throw invalid(
        `that needs ${other} at level ${minimum} or higher. Upgrade ${other} first, or in the same request.`,
      );
    }
  }
}

function whyUnsupported(
  state: MetadataImage,
  { nodeId, voterIds }: FeatureContext,
  feature: string,
  level: number,
): string | undefined {
  const local = supportedFeatures.find(({ name }) => name === feature);
  if (local === undefined && level === 0) return 'there is no such feature. Check the name.';
  const otherControllers = [...state.controllers.values()].filter(({ id }) => id !== nodeId);
  return (
    outOfRange(`controller ${nodeId}`, local, level) ??
    firstOutOfRange('broker', state.brokers.values(), feature, level) ??
    firstOutOfRange('controller', otherControllers, feature, level) ??
    firstUnregistered(
      state,
      voterIds.filter((id) => id !== nodeId),
    )
  );
}

function firstUnregistered(state: MetadataImage, voterIds: readonly number[]): string | undefined {
  if ((state.features.get(METADATA_VERSION) ?? 0) < MetadataVersion.CONTROLLER_REGISTRATION) return undefined;
  const missing = voterIds.find((id) => !state.controllers.has(id));
  if (missing === undefined) return undefined;
  return `the levels that controller ${missing} supports are unknown until it registers. Start that controller.`;
}

function firstOutOfRange(
  kind: string,
  nodes: Iterable<{ readonly id: number; readonly features: readonly SupportedFeature[] }>,
  feature: string,
  level: number,
): string | undefined {
  for (const { id, features } of nodes) {
    const range = features.find(({ name }) => name === feature);
    const reason = outOfRange(`${kind} ${id}`, range, level);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

function outOfRange(who: string, range: SupportedFeature | undefined, level: number): string | undefined {
  const { minSupportedVersion: min, maxSupportedVersion: max } = range ?? {
    minSupportedVersion: 0,
    maxSupportedVersion: 0,
  };
  if (level >= min && level <= max) return undefined;
  return max === 0
    ? `${who} does not know the feature. Check the name, or upgrade that node.`
    : `${who} supports levels ${min} to ${max}. Choose one of them, or run another release on that node.`;
}

function checkMetadataVersion(current: number, level: number): void {
  if (level >= current || isLosslessDowngrade(current, level)) return;
  throw new KafkaError(
    'INVALID_UPDATE_VERSION',
    `Cannot set ${METADATA_VERSION} to level ${level}: it cannot store all the metadata of level ${current}. ` +
      'Even an unsafe downgrade cannot cross a change of the metadata format.',
  );
}

/**
 * Returns the config records needed to enable eligible leader replicas (KIP-966). That feature requires
 * `min.insync.replicas` to be set at the cluster level, with no per-broker overrides.
 */
function recordsForElr(state: MetadataImage, { minInsyncReplicas }: FeatureContext, level: number): MetadataRecord[] {
  if (level === 0 || isElrEnabled(state)) return [];
  const writer = new RecordWriter(state);
  const records: MetadataRecord[] = [];
  const set = (resourceName: string, value: string | null): void => {
    const resourceType = ConfigResourceType.BROKER;
    records.push(writer.write('ConfigRecord', { resourceType, resourceName, name: MIN_ISR, value }));
  };
  if (!state.configs(ConfigResourceType.BROKER, '').has(MIN_ISR)) set('', String(minInsyncReplicas));
  for (const [key, configs] of state.configsByResource) {
    const { type, name } = configResource(key);
    if (type === ConfigResourceType.BROKER && name !== '' && configs.has(MIN_ISR)) set(name, null);
  }
  return records;
}
