/** The minimum ISR of a partition, for the controller and the leaders alike (ADR 0061). */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { DERIVED_MIN_ISR_FEATURE } from '../../../protocol/samsa/features.ts';
import { SAFE_MIN_ISR } from '../../common/config/topic-keys.ts';
import type { Configs, MetadataImage, PartitionRegistration } from './image/image.ts';

export const MIN_ISR = 'min.insync.replicas';

/** Stores every acknowledged record twice. It applies only with more replicas than that, so that one may be down. */
const DERIVED_MIN_ISR = 2;

export interface MinIsrConfig {
  /** The value of `min.insync.replicas` by Kafka's rules. */
  readonly minInsyncReplicas: number;
  /** Whether a value of 1 is only Kafka's default, so that the replica count decides. */
  readonly derivesMinIsr: boolean;
}

export type Replicas = Pick<PartitionRegistration, 'replicas' | 'addingReplicas'>;

/** Replicas that are still being added do not count, or writes would fail until they have caught up. */
export function hasDerivedMinIsr(config: MinIsrConfig, { replicas, addingReplicas }: Replicas): boolean {
  const isDefault = config.derivesMinIsr && config.minInsyncReplicas < DERIVED_MIN_ISR;
  return isDefault && replicas.length - addingReplicas.length > DERIVED_MIN_ISR;
}

/** As in Kafka, a configured value is capped at the partition's replica count. */
export function effectiveMinIsr(config: MinIsrConfig, partition: Replicas): number {
  if (hasDerivedMinIsr(config, partition)) return DERIVED_MIN_ISR;
  return Math.min(config.minInsyncReplicas, partition.replicas.length);
}

/**
 * Whether a cluster-wide config is the `min.insync.replicas=1` that a cluster stores although nobody has chosen it
 * (KIP-966). Tools do not get to see it, because writing it back would be a choice.
 */
export function isPlaceholder(clusterConfigs: Configs, name: string): boolean {
  const isChosen = clusterConfigs.get(SAFE_MIN_ISR)?.trim().toLowerCase() === 'false';
  return name === MIN_ISR && Number(clusterConfigs.get(name)) === 1 && !isChosen;
}

/**
 * Whether the dynamic configs show that the user has chosen this broker's minimum ISR. The cluster-wide value cannot
 * show that, because it is stored even if nobody has chosen it (KIP-966).
 */
export function isMinIsrChosen(image: MetadataImage, brokerId: number): boolean {
  const own = image.configs(ConfigResourceType.BROKER, String(brokerId));
  const isSafe = own.get(SAFE_MIN_ISR) ?? image.configs(ConfigResourceType.BROKER, '').get(SAFE_MIN_ISR);
  return own.has(MIN_ISR) || isSafe?.trim().toLowerCase() === 'false';
}

/** Whether each of these brokers would enforce the derived minimum ISR as a leader. Apache Kafka does not. */
export function allDeriveMinIsr(image: MetadataImage, brokerIds: readonly number[]): boolean {
  return brokerIds.every((id) => {
    // An unregistered broker cannot lead. Once it has registered, its election computes the value again.
    const broker = image.brokers.get(id);
    if (broker === undefined) return true;
    return broker.features.some(({ name }) => name === DERIVED_MIN_ISR_FEATURE.name) && !isMinIsrChosen(image, id);
  });
}
