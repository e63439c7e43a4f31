/** Converts the broker configuration into the options of each component. */

import { compressionType } from '../../../protocol/records/compression.ts';
import type { ImplementedKey } from '../../common/config/catalogue/implemented.ts';
import { listenerPrefix } from '../../common/config/listener-values.ts';
import type { Settings } from '../../common/config/settings.ts';
import { urlOf } from '../../common/net/address.ts';
import type { ListenerConfig } from '../../common/net/connection.ts';
import { type ConnectionLimits, defaultNetLimits, type NetLimits } from '../../common/net/limits.ts';
import type { ListenerTls } from '../../common/platform/network/tls-front.ts';
import { assignorNames } from '../config/assignors.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { GroupCoordinatorConfig, MigrationPolicy } from '../coordinator/group/config.ts';
import type { CleanerConfig } from '../log/compaction/log-cleaner.ts';
import type { SnapshotConfig } from '../metadata/snapshot-generator.ts';
import { defaultRaftConfig, type RaftConfig } from '../raft/raft-config.ts';
import type { QuotasOptions } from '../security/quotas/quotas.ts';

const MINUTE_MS = 60_000;
/** Kafka's default for `offsets.commit.timeout.ms`, which is not configurable in Samsa. */
const OFFSETS_COMMIT_TIMEOUT_MS = 5_000;

/** @param ofGroups accessors for the group configs that can change at runtime */
export function groupCoordinatorConfig(
  config: BrokerConfig,
  ofGroups: Pick<GroupCoordinatorConfig, 'groupNumber' | 'rackAwareTags'>,
): GroupCoordinatorConfig {
  return {
    ...config,
    offsetsRetentionMs: config.offsetsRetentionMinutes * MINUTE_MS,
    offsetsCommitTimeoutMs: OFFSETS_COMMIT_TIMEOUT_MS,
    compression: compressionType(config.offsetsTopicCompressionCodec),
    consumerAssignors: assignorNames(config.settings, 'group.consumer.assignors'),
    // The cast is safe, because config validation allows only these values (ignoring case).
    consumerMigrationPolicy: config.groupConsumerMigrationPolicy.toLowerCase() as MigrationPolicy,
    ...ofGroups,
  };
}

/** The log cleaner configuration. `settings` includes dynamic configs. */
export function cleanerConfig(settings: Settings): CleanerConfig {
  const number = (key: ImplementedKey): number => Number(settings.value(key));
  return {
    threads: number('log.cleaner.threads'),
    backoffMs: number('log.cleaner.backoff.ms'),
    dedupeBufferBytes: number('log.cleaner.dedupe.buffer.size'),
    loadFactor: number('log.cleaner.io.buffer.load.factor'),
    ioBufferBytes: number('log.cleaner.io.buffer.size'),
    maxIoBytesPerSecond: number('log.cleaner.io.max.bytes.per.second'),
  };
}

/** Timeouts and size limits for the Raft quorum. */
export function raftConfig(config: BrokerConfig): RaftConfig {
  return {
    ...defaultRaftConfig,
    electionTimeoutMs: config.controllerQuorumElectionTimeoutMs,
    electionBackoffMaxMs: config.controllerQuorumElectionBackoffMaxMs,
    fetchTimeoutMs: config.controllerQuorumFetchTimeoutMs,
    requestTimeoutMs: config.controllerQuorumRequestTimeoutMs,
    retryBackoffMs: config.controllerQuorumRetryBackoffMs,
    fetchMaxBytes: config.controllerQuorumFetchMaxBytes,
    fetchSnapshotMaxBytes: config.controllerQuorumFetchSnapshotMaxBytes,
  };
}

/** When to create metadata snapshots, and how long to keep them. */
export function snapshotConfig(config: BrokerConfig): SnapshotConfig {
  return {
    maxBytes: config.metadataLogMaxRecordBytesBetweenSnapshots,
    maxIntervalMs: config.metadataLogMaxSnapshotIntervalMs,
    retentionBytes: config.metadataMaxRetentionBytes,
    retentionMs: config.metadataMaxRetentionMs,
  };
}

/** The listeners to bind. Inter-node listeners stay available when `max.connections` is reached. */
export function netListeners(config: BrokerConfig, tls: ReadonlyMap<string, ListenerTls>): ListenerConfig[] {
  return config.listeners.map(({ name, host, port, securityProtocol, sasl }) => {
    const own = tls.get(name);
    return {
      name,
      host,
      port,
      securityProtocol,
      isPrivileged: config.controllerListenerNames.includes(name),
      isOnlyForBrokers: name === config.interBrokerListenerName && config.advertisedListeners.length > 1,
      ...(own === undefined ? {} : { tls: own }),
      ...(sasl === undefined ? {} : { unauthenticatedFrameMaxBytes: sasl.maxReceiveBytes }),
    };
  });
}

export function netLimits(config: BrokerConfig): NetLimits {
  return {
    ...defaultNetLimits,
    socketRequestMaxBytes: config.socketRequestMaxBytes,
    queuedMaxRequestBytes: config.queuedMaxRequestBytes,
    maxInFlightPerConnection: {
      requests: config.samsaConnectionMaxInFlightRequests,
      bytes: config.samsaConnectionMaxInFlightBytes,
    },
    connectionsMaxIdleMs: config.connectionsMaxIdleMs,
    rateWindows: quotaWindows(config).windows,
    ...connectionLimits(config),
  };
}

/** The connection limits that can change at runtime. */
export function connectionLimits(config: BrokerConfig): ConnectionLimits {
  const { maxConnections, maxConnectionsPerIp, maxConnectionsPerIpOverrides, listeners } = config;
  const ofListener = (name: string, key: ImplementedKey): number | undefined => {
    const text = config.original(listenerPrefix(name) + key);
    return text === undefined ? undefined : Number(text);
  };
  const ofListeners = new Map(
    listeners.map(({ name }) => [
      name,
      {
        maxConnections: ofListener(name, 'max.connections'),
        maxCreationRate: ofListener(name, 'max.connection.creation.rate'),
      },
    ]),
  );
  const maxCreationRate = config.maxConnectionCreationRate;
  return { maxConnections, maxConnectionsPerIp, maxConnectionsPerIpOverrides, maxCreationRate, ofListeners };
}

/** Returns the number and duration of the sampling windows over which client quotas are measured. */
export function quotaWindows(config: BrokerConfig): Pick<QuotasOptions, 'windows' | 'mutationWindows'> {
  return {
    windows: { windows: config.quotaWindowNum, windowMs: config.quotaWindowSizeSeconds * 1000 },
    mutationWindows: {
      windows: config.controllerQuotaWindowNum,
      windowMs: config.controllerQuotaWindowSizeSeconds * 1000,
    },
  };
}

/**
 * Returns the message that tells an HTTP client where to find the HTTP port after it has connected to a Kafka listener
 * by mistake.
 */
export function whereHttpIs({ httpListeners: [first] }: BrokerConfig): string {
  if (first === undefined) return 'HTTP is disabled: set http.listeners to enable it.';
  const { host, port } = first;
  if (port === 0) return 'HTTP is on another port; see the broker log.';
  const isEveryAddress = host === '0.0.0.0' || host === '::';
  return isEveryAddress ? `HTTP is on port ${port}.` : `HTTP is on ${urlOf(first)}.`;
}
