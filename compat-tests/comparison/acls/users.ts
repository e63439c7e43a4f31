/** The users of the suite, and their ACLs. A user's name describes its permissions. */
import type { EntryOf } from '../../harness/raw/connection.ts';

export interface User {
  readonly name: string;
  readonly id: string;
}

type Acl = EntryOf<'CreateAcls', 'creations'>;

/** The numeric codes of Kafka's `ResourceType` enum. */
const TYPES: Record<string, number> = { topic: 2, group: 3, cluster: 4, txn: 5, token: 6, user: 7 };
/** The numeric codes of Kafka's `AclOperation` enum. */
const OPERATIONS: Record<string, number> = {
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
};
const LITERAL = 3;
const PREFIXED = 4;
const DENY = 2;
const ALLOW = 3;

/** Mirrors Kafka's `AclEntry.supportedOperations`. */
const SUPPORTED = {
  topic: 'READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS',
  group: 'READ DELETE DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS',
  cluster: 'CREATE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE',
  txn: 'WRITE DESCRIBE TWO_PHASE_COMMIT',
  token: 'DESCRIBE',
  user: 'CREATE_TOKENS DESCRIBE_TOKENS',
};
const singles = Object.entries(SUPPORTED).flatMap(([type, operations]) =>
  [...operations.split(' '), 'ALL'].map((operation) => `${type}.${operation}`),
);

/**
 * A user's name consists of parts joined by `+`. `id` appears in the names of resources that only this user modifies.
 */
export const users = [
  'nothing',
  'super',
  ...singles,
  ...['READ', 'DESCRIBE', 'DELETE'].flatMap((each) => [`group.${each}+topic.READ`, `group.${each}+topic.DESCRIBE`]),
  'group.READ+topic.DESCRIBE+topic.CREATE',
  'txn.WRITE+topic.WRITE',
  'txn.WRITE+topic.DESCRIBE',
  'txn.WRITE+group.READ',
  'txn.WRITE+group.READ+topic.READ',
  'txn.WRITE+group.READ+topic.DESCRIBE',
  'txn.WRITE+txn.TWO_PHASE_COMMIT',
  'txn.DESCRIBE+topic.DESCRIBE',
  'topic.CREATE+topic.DESCRIBE',
  'topic.CREATE+topic.DESCRIBE_CONFIGS',
  'cluster.CREATE+topic.DESCRIBE',
  'cluster.CLUSTER_ACTION+topic.READ',
  'prefixed',
  'wildcard',
  'this-host',
  'other-host',
  'wildcard+deny-prefixed',
  ...singles.map((each) => `wildcard+deny.${each}`),
].map((name, index) => ({ name, id: `u${index}` }));

/**
 * The names of the resources covered by ACLs that grant a single operation. No user has such an ACL for the resource
 * called `secret`.
 */
function namesOf(type: string, id: string) {
  const own = (names: string) => names.split(' ').map((name) => `a-${name}-${id}`);
  const groups = ['consumer', 'share', 'streams'].flatMap((kind) => [`a-${kind}`, `a-${kind}-of-secret`]);
  return {
    topic: ['a-topic', 'a-missing', ...own('doomed doomed-id new auto changelog')],
    group: ['a-group', 'a-missing', ...groups, ...own('doomed classic consumer share streams offsets')],
    cluster: ['kafka-cluster'],
    txn: ['a-txn', 'a-missing', ...own('new')],
    token: ['*'],
    user: ['User:owner', 'User:other'],
  }[type]!;
}

/** Returns the entries of the CreateAcls request that creates a user's ACLs. */
export function aclsOf({ name, id }: User) {
  const acl = (type: string, resourceName: string, more: Acl) => ({
    resourceType: TYPES[type],
    resourceName,
    resourcePatternType: LITERAL,
    principal: `User:${id}`,
    host: '*',
    operation: OPERATIONS.ALL,
    permissionType: ALLOW,
    ...more,
  });
  const everywhere = (more: Acl) =>
    Object.keys(TYPES).map((type) => acl(type, type === 'cluster' ? 'kafka-cluster' : '*', more));
  const prefixed = (permissionType: number) =>
    ['topic', 'group', 'txn'].map((type) => acl(type, 'a-', { resourcePatternType: PREFIXED, permissionType }));
  const special: Record<string, Acl[]> = {
    nothing: [],
    super: [],
    prefixed: prefixed(ALLOW),
    'deny-prefixed': prefixed(DENY),
    wildcard: everywhere({}),
    'this-host': everywhere({ host: '127.0.0.1' }),
    'other-host': everywhere({ host: '192.0.2.1' }),
  };
  return name.split('+').flatMap((part) => {
    if (part in special) return special[part]!;
    const [type = '', operation = ''] = part.split('.').slice(-2);
    const more = { operation: OPERATIONS[operation], permissionType: part.startsWith('deny.') ? DENY : ALLOW };
    return namesOf(type, id).map((each) => acl(type, each, more));
  });
}

/** An ACL that makes the topic `public` visible to every user. */
export const publicAcl = {
  resourceType: TYPES.topic,
  resourceName: 'public',
  resourcePatternType: LITERAL,
  principal: 'User:*',
  host: '*',
  operation: OPERATIONS.DESCRIBE,
  permissionType: ALLOW,
};
