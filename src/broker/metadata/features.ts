/** The feature levels and record versions that this node supports. They match Apache Kafka 4.4.0. */
import type { SupportedFeature } from './image/image.ts';
import type { RecordType } from './image/records.ts';

export const METADATA_VERSION = 'metadata.version';
export const KRAFT_VERSION = 'kraft.version';
export const ELR_VERSION = 'eligible.leader.replicas.version';
export const GROUP_VERSION = 'group.version';
export const SHARE_VERSION = 'share.version';
export const STREAMS_VERSION = 'streams.version';
export const TRANSACTION_VERSION = 'transaction.version';

export const supportedFeatures: readonly SupportedFeature[] = [
  { name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 33 },
  { name: 'eligible.leader.replicas.version', minSupportedVersion: 0, maxSupportedVersion: 1 },
  { name: 'group.version', minSupportedVersion: 0, maxSupportedVersion: 1 },
  { name: 'kraft.version', minSupportedVersion: 0, maxSupportedVersion: 1 },
  { name: 'share.version', minSupportedVersion: 0, maxSupportedVersion: 2 },
  { name: STREAMS_VERSION, minSupportedVersion: 0, maxSupportedVersion: 1 },
  { name: 'transaction.version', minSupportedVersion: 0, maxSupportedVersion: 2 },
];

/** The metadata.version level at which each capability was introduced. */
export const MetadataVersion = {
  /** 3.3-IV3. */
  IN_CONTROLLED_SHUTDOWN: 7,
  /** 3.4-IV0. */
  MIGRATION: 8,
  /** 3.5-IV0: every node can read flexible versions of coordinator records (KIP-915). */
  FLEXIBLE_RECORDS: 9,
  /** 3.5-IV2. */
  SCRAM: 11,
  /** 3.6-IV0: an ISR shrink no longer bumps the leader epoch. */
  LEADER_EPOCH_KEPT_ON_ISR_SHRINK: 12,
  /** 3.6-IV1. */
  TRANSACTIONS: 13,
  /** 3.6-IV2. */
  DELEGATION_TOKENS: 14,
  /** 3.7-IV0. */
  CONTROLLER_REGISTRATION: 15,
  /** 3.7-IV2. */
  DIRECTORY_ASSIGNMENT: 17,
  /** 4.0-IV1. */
  ELR: 23,
  /** 4.3-IV0. */
  CORDONED_DIRECTORIES: 30,
  /** 4.4-IV1. */
  ACL_ADDRESS_RANGES: 32,
  /** 4.4-IV2. */
  CONTROLLER_UNREGISTRATION: 33,
} as const;

/**
 * The metadata.version levels that introduced new record types, fields or values: 3.4-IV0, 3.5-IV2, 3.6-IV1, 3.6-IV2,
 * 3.7-IV0, 3.7-IV2, 4.0-IV1, 4.3-IV0, 4.4-IV1 and 4.4-IV2.
 */
const METADATA_CHANGES: readonly number[] = [8, 11, 13, 14, 15, 17, 23, 30, 32, 33];

const DIRECTORY_THEN_ELR = [MetadataVersion.DIRECTORY_ASSIGNMENT, MetadataVersion.ELR];

/**
 * For each record type that has several versions, lists the metadata.version levels that introduced version 1, version
 * 2, and so on.
 */
const versionsFrom: Partial<Record<RecordType, readonly number[]>> = {
  PartitionRecord: DIRECTORY_THEN_ELR,
  PartitionChangeRecord: DIRECTORY_THEN_ELR,
  RegisterBrokerRecord: [
    MetadataVersion.IN_CONTROLLED_SHUTDOWN,
    MetadataVersion.MIGRATION,
    MetadataVersion.DIRECTORY_ASSIGNMENT,
    MetadataVersion.CORDONED_DIRECTORIES,
  ],
};

export function recordVersion(type: RecordType, metadataVersion: number): number {
  return (versionsFrom[type] ?? []).filter((from) => metadataVersion >= from).length;
}

/** The minimum levels of other features that this feature depends on (`FeatureVersion.dependencies`). */
export function featureDependencies(feature: string, level: number): readonly (readonly [string, number])[] {
  return feature === ELR_VERSION && level > 0 ? [[METADATA_VERSION, MetadataVersion.ELR]] : [];
}

/** Whether a metadata.version downgrade is lossless, meaning that no level in between changed the record formats. */
export function isLosslessDowngrade(from: number, to: number): boolean {
  return !METADATA_CHANGES.some((level) => level > to && level <= from);
}

/**
 * Returns the reason why this node cannot support a finalized feature level, or undefined if it supports that level.
 */
export function unsupportedFeature(name: string, level: number): string | undefined {
  const supported = supportedFeatures.find((feature) => feature.name === name);
  if (supported === undefined) {
    return `feature ${name} is finalized at level ${level}, which this version does not support`;
  }
  if (level >= supported.minSupportedVersion && level <= supported.maxSupportedVersion) return undefined;
  return `feature ${name} is finalized at level ${level}; this version supports ${supported.minSupportedVersion} to ${supported.maxSupportedVersion}`;
}
