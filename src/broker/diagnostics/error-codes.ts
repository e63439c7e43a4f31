/** What the errors in responses say about an application. */

import { AclOperation, aclCodeName, ResourceType } from '../../../protocol/acls.ts';
import { type ErrorName, isRetriable } from '../../../protocol/errors.ts';
import type { SuggestedCommand } from '../../../protocol/samsa/advice.ts';
import { suggest } from '../../common/text/advice.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { REPEATED_NONCE } from '../security/sasl/scram-server.ts';
import type { Failure } from './evidence.ts';
import type { Terms } from './libraries.ts';

/** An error from one of these APIs is the result that the client asked for, such as that a group does not exist. */
const QUERY_APIS = /Describe|^List(?!Offsets)|Telemetry/;

/** These errors are normal steps of the protocol, which a healthy client can receive at any time. */
const ROUTINE: ReadonlySet<ErrorName> = new Set([
  'MEMBER_ID_REQUIRED',
  'REBALANCE_IN_PROGRESS',
  'CONCURRENT_TRANSACTIONS',
  'UNSTABLE_OFFSET_COMMIT',
  'FETCH_SESSION_ID_NOT_FOUND',
  'INVALID_FETCH_SESSION_EPOCH',
  'SHARE_SESSION_NOT_FOUND',
  'TOPIC_ALREADY_EXISTS',
  'ELECTION_NOT_NEEDED',
  'THROTTLING_QUOTA_EXCEEDED',
] as const);

/** Clients recover from these by themselves, as they do from retriable errors. */
const RECOVERABLE: ReadonlySet<ErrorName> = new Set([
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'FENCED_MEMBER_EPOCH',
  'STALE_MEMBER_EPOCH',
  'GROUP_ID_NOT_FOUND',
  'OFFSET_OUT_OF_RANGE',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'UNKNOWN_PRODUCER_ID',
  'TRANSACTION_ABORTABLE',
  'BROKER_NOT_AVAILABLE',
  'REBOOTSTRAP_REQUIRED',
  'NON_EMPTY_GROUP',
] as const);

export function isRoutineError({ api, error }: Pick<Failure, 'api' | 'error'>): boolean {
  // The finding missing-topic covers lookups, and applications delete topics without checking that they exist.
  if (error === 'UNKNOWN_TOPIC_OR_PARTITION' && (api === 'Metadata' || api === 'DeleteTopics')) return true;
  return ROUTINE.has(error) || QUERY_APIS.test(api);
}

export function isTransient(error: ErrorName): boolean {
  return isRetriable(error) || RECOVERABLE.has(error);
}

interface Explanation {
  /** Shown unless the failure has a message of its own. */
  readonly cause?: string;
  readonly fix: (terms: Terms, failure: Failure) => string;
  readonly commandsFor?: (failure: Failure) => SuggestedCommand[];
  /** The APIs in which a single occurrence is a mistake. */
  readonly isMistakeIn?: RegExp;
}

const ANY_API = /./;

const DENIED: Explanation = {
  cause: 'No ACL allows this request',
  fix: () => "Add an ACL for the client's principal.",
  commandsFor({ lacks }) {
    if (lacks === undefined) return [suggest('See the ACLs', 'samsa acl list')];
    const word = (codes: Record<string, number>, code: number) =>
      aclCodeName(codes, code)!.toLowerCase().replaceAll('_', '-');
    const name = lacks.resourceType === ResourceType.CLUSTER ? [] : [lacks.name];
    const rule = shellCommand`--operation ${word(AclOperation, lacks.operation)} --${word(ResourceType, lacks.resourceType)} ${name}`;
    return [suggest('Allow it', shellCommand`samsa acl add --principal ${lacks.principal} ${rule}`)];
  },
  // Applications often try to create their topics, and carry on if they may not.
  isMistakeIn: /^(?!Create|Delete|Alter|Incremental)/,
};

const SAME_INSTANCE_ID: Explanation = {
  cause: 'Another consumer is in the group with the same instance ID',
  fix: ({ instanceId }) => `Give each running instance its own ${instanceId}.`,
};

const EXPLANATIONS: Readonly<Partial<Record<ErrorName, Explanation>>> = {
  INVALID_SESSION_TIMEOUT: {
    fix: ({ sessionTimeout }) =>
      `Set ${sessionTimeout} within that range, or change group.min.session.timeout.ms or group.max.session.timeout.ms on the brokers.`,
    isMistakeIn: ANY_API,
  },
  INCONSISTENT_GROUP_PROTOCOL: {
    cause: 'The members of the group use another protocol',
    fix: ({ assignor, groupId }) =>
      `Set ${assignor} to one that all members support. If this is another application, give it its own ${groupId}.`,
    isMistakeIn: /JoinGroup/,
  },
  UNSUPPORTED_ASSIGNOR: { fix: () => 'Choose one of the assignors in group.consumer.assignors.', isMistakeIn: ANY_API },
  FENCED_INSTANCE_ID: { ...SAME_INSTANCE_ID, isMistakeIn: ANY_API },
  // The successor of a static member that was killed receives this until the old session expires.
  UNRELEASED_INSTANCE_ID: SAME_INSTANCE_ID,
  INVALID_GROUP_ID: {
    cause: 'The group ID is empty or too long',
    fix: ({ groupId }) => `Set a valid ${groupId}.`,
    isMistakeIn: /JoinGroup|Heartbeat|Commit/,
  },
  GROUP_MAX_SIZE_REACHED: {
    cause: 'The group is full',
    fix: () => 'Close the consumers that you no longer use, or raise the maximum group size on the brokers.',
    isMistakeIn: ANY_API,
  },
  INVALID_REGULAR_EXPRESSION: { fix: () => 'Write the subscription pattern in RE2 syntax.', isMistakeIn: ANY_API },
  INVALID_TOPIC_EXCEPTION: {
    cause: 'The name is invalid, or the topic is internal',
    fix: () => 'Use a topic of your own, named with up to 249 letters, digits, dots, hyphens and underscores.',
    isMistakeIn: ANY_API,
  },
  INVALID_REPLICATION_FACTOR: {
    cause: 'The topic needs more replicas than there are brokers',
    fix: () => "Lower the replication factor, or pass -1 for the brokers' default.replication.factor.",
    isMistakeIn: /CreateTopics/,
  },
  // Applications call CreatePartitions to make sure that a topic has enough partitions.
  INVALID_PARTITIONS: { fix: () => 'Correct the partition count, which can only grow.', isMistakeIn: /CreateTopics/ },
  INVALID_CONFIG: { fix: () => 'Correct the name or value of the config.', isMistakeIn: /CreateTopics/ },
  INVALID_TRANSACTION_TIMEOUT: {
    cause: "Its transaction timeout exceeds the brokers' transaction.max.timeout.ms",
    fix: ({ transactionTimeout }) => `Lower ${transactionTimeout}, or raise that limit.`,
    isMistakeIn: ANY_API,
  },
  INVALID_TXN_STATE: {
    cause: 'It has no open transaction, which may have timed out',
    fix: ({ transactionTimeout }) => `End each transaction once, within ${transactionTimeout}.`,
  },
  UNSUPPORTED_VERSION: {
    fix: () =>
      'Upgrade the client library. If it has a setting for the Kafka version, remove it or choose a current one.',
    isMistakeIn: ANY_API,
  },
  UNSUPPORTED_SASL_MECHANISM: {
    cause: 'The listener does not offer its SASL mechanism',
    fix: () => 'Use a mechanism from sasl.enabled.mechanisms.',
    isMistakeIn: ANY_API,
  },
  SASL_AUTHENTICATION_FAILED: {
    fix: (_, { message }) =>
      message === REPEATED_NONCE
        ? 'Upgrade librdkafka, or use another mechanism, such as PLAIN over TLS. Apache Kafka 4 rejects this nonce too.'
        : 'Check the user name, the password or token, and the mechanism.',
    isMistakeIn: ANY_API,
  },
  TOPIC_AUTHORIZATION_FAILED: DENIED,
  GROUP_AUTHORIZATION_FAILED: DENIED,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: DENIED,
  CLUSTER_AUTHORIZATION_FAILED: DENIED,
  UNKNOWN_TOPIC_OR_PARTITION: {
    cause: 'The topic or partition does not exist',
    fix: () => 'Partitions are numbered from 0.',
    commandsFor: ({ topic }) => [suggest('See the partitions', shellCommand`samsa topic describe ${topic ?? 'TOPIC'}`)],
  },
  OFFSET_OUT_OF_RANGE: {
    cause: 'The partition does not have the offset',
    fix: ({ earliest }) => `Seek to an offset that exists, or ${earliest}.`,
  },
  NOT_ENOUGH_REPLICAS: {
    cause: 'The partition has fewer in-sync replicas than min.insync.replicas',
    fix: () => 'If replicas are missing, bring them back in sync.',
    commandsFor: () => [suggest('Find them', 'samsa doctor')],
  },
  OUT_OF_ORDER_SEQUENCE_NUMBER: {
    cause: "The producer's sequence numbers do not continue those in the partition",
    fix: ({ outOfSequence }) => `${outOfSequence}.`,
  },
  INVALID_RECORD_STATE: {
    cause: 'It has acknowledged a record after its lock had expired',
    fix: () => 'Renew the lock during long work, or raise share.record.lock.duration.ms of the group.',
  },
};

const TRANSIENT: Explanation = {
  fix: () => 'This error normally passes within seconds.',
  commandsFor: () => [suggest('Check the cluster', 'samsa doctor')],
};
const OTHER: Explanation = {
  fix: () => 'Retrying is unlikely to help.',
  commandsFor: ({ api }) => [suggest('See the requests', shellCommand`samsa trace --api ${api} --verbose`)],
};

export function explanationOf(error: ErrorName): Explanation {
  return EXPLANATIONS[error] ?? (isTransient(error) ? TRANSIENT : OTHER);
}
