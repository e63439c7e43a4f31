/** ACL types with their Kafka wire codes (KIP-11, KIP-290), and authorization errors. */
import { KafkaError } from './errors.ts';

export const ResourceType = {
  UNKNOWN: 0,
  ANY: 1,
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const;

export const PatternType = { UNKNOWN: 0, ANY: 1, MATCH: 2, LITERAL: 3, PREFIXED: 4 } as const;

export const AclOperation = {
  UNKNOWN: 0,
  ANY: 1,
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15,
} as const;

export const AclPermission = { UNKNOWN: 0, ANY: 1, DENY: 2, ALLOW: 3 } as const;

/** The name of `code` in the given ACL enum; undefined for a code added in a later Kafka release. */
export function aclCodeName(codes: Readonly<Record<string, number>>, code: number): string | undefined {
  return Object.keys(codes).find((name) => codes[name] === code);
}

/** The fixed name of the CLUSTER resource. */
export const CLUSTER_NAME = 'kafka-cluster';
/** In an ACL, this value matches every resource name, host or user. */
export const WILDCARD = '*';

export interface Acl {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  /** For example, `User:alice` or `User:*`. */
  readonly principal: string;
  /** An IP address, a CIDR range such as `10.0.0.0/8` (KIP-1276), or `*`. */
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
}

export function topicForbidden(topic: string): KafkaError {
  return new KafkaError('TOPIC_AUTHORIZATION_FAILED', `not authorized to access topic ${topic}`);
}

export function groupForbidden(group: string): KafkaError {
  return new KafkaError('GROUP_AUTHORIZATION_FAILED', `not authorized to access group ${group}`);
}

export function clusterForbidden(): KafkaError {
  return new KafkaError('CLUSTER_AUTHORIZATION_FAILED', 'Cluster authorization failed.');
}
