/** Wires tiered storage to the rest of the broker. Its code is loaded only if remote storage is configured. */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { REMOTE_METADATA_TOPIC } from '../../common/config/system-topics.ts';
import { hasRemoteStorage } from '../config/tiered-storage.ts';
import { NO_STORE, reportWithoutStore } from '../health/tier-problems.ts';
import { configResource, type MetadataDelta } from '../metadata/image/image.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import type { ControllerChannel } from '../peers/controller-channel.ts';
import { InternalPartition } from '../peers/internal-partition.ts';
import type { TopicCreation } from '../peers/topic-creation.ts';
import type { BrokerPorts } from '../ports.ts';
import type { Tier, TierOptions } from '../tier/tier.ts';

interface Dependencies extends Pick<TierOptions, 'replicas' | 'parked' | 'fetchMemory' | 'repair'> {
  readonly metadata: MetadataNode;
  readonly channel: ControllerChannel;
  readonly brokerClient: BrokerClient;
  readonly topics: TopicCreation;
}

export type TierFactory = (options: TierOptions) => Promise<Tier>;

const loadTier: TierFactory = async (options) => (await import('../tier/tier.ts')).Tier.open(options);

/** Opens tiered storage, or returns null if it is not configured. Rejects with `ConfigError` for invalid settings. */
export async function openTier(ports: BrokerPorts, neighbours: Dependencies, make = loadTier): Promise<Tier | null> {
  const { config, view, reports, fs, clock, random, loggers, buffers } = ports;
  if (!hasRemoteStorage(config)) {
    const startMs = clock.monotonic();
    reports.provide('tier', () => reportWithoutStore(neighbours.replicas, clock.monotonic() - startMs));
    return null;
  }

  const { metadata, channel, brokerClient, topics, ...parts } = neighbours;
  const image = () => metadata.image();
  const tier = await make({
    ...parts,
    fs,
    clock,
    expiryClock: ports.expiryClock,
    random,
    buffers,
    nodeId: config.nodeId,
    config: () => view.current(),
    logger: loggers.named('samsa.log'),
    image,
    createTopic: () => topics.createWith(REMOTE_METADATA_TOPIC, []),
    openPartition: (partition, reset, apply) =>
      new InternalPartition({ clock, image, brokerClient }, { topic: REMOTE_METADATA_TOPIC, partition }, reset, apply),
    catchUpWithController: async () => {
      const endOffset = await channel.committedOffset();
      await metadata.applied(({ offset }) => offset >= endOffset - 1);
    },
  }).catch((cause) => {
    throw new ConfigError(`${cause.message}.`, { cause });
  });

  reports.provide('tier', () => tier.report());
  return tier;
}

/**
 * Notifies tiered storage of a metadata change. If this broker has no remote storage, this instead logs an error about
 * any topics that require it.
 */
export function followMetadata(tier: Tier | null, delta: MetadataDelta, { view, loggers }: BrokerPorts): void {
  if (tier !== null) {
    if (delta.topics.size + delta.configs.size > 0) tier.update();
    return;
  }
  const topics = Array.from(delta.configs.keys(), configResource)
    .filter(({ type, name }) => type === ConfigResourceType.TOPIC && view.logConfig(name).tiering !== null)
    .map(({ name }) => name);
  if (topics.length > 0) loggers.named('samsa.log').error({ topics }, NO_STORE);
}
