/**
 * Looks up the topic configs that the controller needs. As in Kafka, a topic's own config takes precedence, followed by
 * the node's dynamic config, the dynamic cluster-wide default, and finally the static config.
 */
import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { SAFE_MIN_ISR } from '../../../common/config/topic-keys.ts';
import type { ControllerConfig } from '../controller-config.ts';
import { ELR_VERSION, METADATA_VERSION, MetadataVersion } from '../features.ts';
import type { MetadataImage } from '../image/image.ts';

const UNCLEAN_ELECTION = 'unclean.leader.election.enable';
export const MIN_ISR = 'min.insync.replicas';

function effective(state: MetadataImage, config: ControllerConfig, topic: string, key: string): string | undefined {
  return state.configs(ConfigResourceType.TOPIC, topic).get(key) ?? altered(state, config, key);
}

function altered(state: MetadataImage, { nodeId }: ControllerConfig, key: string): string | undefined {
  return (
    state.configs(ConfigResourceType.BROKER, String(nodeId)).get(key) ??
    state.configs(ConfigResourceType.BROKER, '').get(key)
  );
}

/** Returns the `min.insync.replicas` value that applies to topics that do not set their own. */
export function defaultMinIsr(state: MetadataImage, config: ControllerConfig): number {
  return Number(altered(state, config, MIN_ISR) ?? config.minInsyncReplicas);
}

/**
 * Returns the `min.insync.replicas` that stores every acknowledged record on two replicas. Returns undefined if the user
 * has chosen a default, or if the topic would then reject writes with one replica down (ADR 0061).
 */
export function safeDefaultMinIsr(
  state: MetadataImage,
  config: ControllerConfig,
  replicas: number,
): number | undefined {
  const { safeMinInsyncReplicas: minIsr } = config;
  if (minIsr === undefined || replicas <= minIsr || defaultMinIsr(state, config) >= minIsr) return undefined;
  return altered(state, config, SAFE_MIN_ISR)?.trim().toLowerCase() === 'false' ? undefined : minIsr;
}

export function configuredMinIsr(state: MetadataImage, config: ControllerConfig, topic: string): number {
  return Number(effective(state, config, topic, MIN_ISR) ?? config.minInsyncReplicas);
}

/** The configured minimum ISR, capped at the topic's replication factor. */
export function effectiveMinIsr(state: MetadataImage, config: ControllerConfig, topic: string): number {
  const minIsr = configuredMinIsr(state, config, topic);
  const replicas = state.topicsByName.get(topic)?.partitions.get(0)?.replicas.length ?? minIsr;
  return Math.min(minIsr, replicas);
}

export function uncleanElectionEnabled(state: MetadataImage, config: ControllerConfig, topic: string): boolean {
  const value = effective(state, config, topic, UNCLEAN_ELECTION);
  return value === undefined ? config.uncleanLeaderElectionEnable : value.toLowerCase() === 'true';
}

/** Whether any voter would allow an unclean election as the active controller. Each applies its own dynamic config. */
export function anyVoterElectsUncleanly(
  state: MetadataImage,
  config: ControllerConfig,
  voters: readonly { readonly voterId: number }[],
  topic: string,
): boolean {
  return voters.some(({ voterId }) => uncleanElectionEnabled(state, { ...config, nodeId: voterId }, topic));
}

/** Whether eligible leader replicas (KIP-966) are tracked. */
export function isElrEnabled(state: MetadataImage): boolean {
  const metadataVersion = state.features.get(METADATA_VERSION) ?? 0;
  return metadataVersion >= MetadataVersion.ELR && (state.features.get(ELR_VERSION) ?? 0) > 0;
}
