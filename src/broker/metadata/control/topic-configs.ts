/**
 * Looks up the topic configs that the controller needs. As in Kafka, a topic's own config takes precedence, followed by
 * the node's dynamic config, the dynamic cluster-wide default, and finally the static config.
 */
import { ConfigResourceType } from '../../../../protocol/constants.ts';
import type { ControllerConfig } from '../controller-config.ts';
import { ELR_VERSION, METADATA_VERSION, MetadataVersion } from '../features.ts';
import type { MetadataImage } from '../image/image.ts';
import { allDeriveMinIsr, effectiveMinIsr, MIN_ISR, type Replicas } from '../min-isr.ts';

const UNCLEAN_ELECTION = 'unclean.leader.election.enable';

type NodeConfig = Pick<ControllerConfig, 'nodeId' | 'minInsyncReplicas'>;

function effective(state: MetadataImage, config: NodeConfig, topic: string, key: string): string | undefined {
  return state.configs(ConfigResourceType.TOPIC, topic).get(key) ?? altered(state, config, key);
}

function altered(state: MetadataImage, { nodeId }: NodeConfig, key: string): string | undefined {
  return (
    state.configs(ConfigResourceType.BROKER, String(nodeId)).get(key) ??
    state.configs(ConfigResourceType.BROKER, '').get(key)
  );
}

/** Returns the `min.insync.replicas` value that applies to topics that do not set their own. */
export function defaultMinIsr(state: MetadataImage, config: ControllerConfig): number {
  return Number(altered(state, config, MIN_ISR) ?? config.minInsyncReplicas);
}

export function configuredMinIsr(state: MetadataImage, config: NodeConfig, topic: string): number {
  return Number(effective(state, config, topic, MIN_ISR) ?? config.minInsyncReplicas);
}

/**
 * Returns the minimum ISR that each of `leaders` enforces. Assuming more would keep replicas eligible that lack
 * committed records, and Apache Kafka does not derive a default.
 */
export function enforcedMinIsr(
  state: MetadataImage,
  config: NodeConfig,
  topic: string,
  partition: Replicas,
  leaders = partition.replicas,
): number {
  const derivesMinIsr = !state.configs(ConfigResourceType.TOPIC, topic).has(MIN_ISR) && allDeriveMinIsr(state, leaders);
  return effectiveMinIsr({ minInsyncReplicas: configuredMinIsr(state, config, topic), derivesMinIsr }, partition);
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
