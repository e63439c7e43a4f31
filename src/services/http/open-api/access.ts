/** Schemas of users, ACLs and quotas. */

import { confirmation } from './plans.ts';
import { closedObject, listOf, objectOf, requestBody } from './schemas.ts';

const name = { type: 'string', minLength: 1, maxLength: 512 } as const;

export const userParams = objectOf({ name: { ...name, maxLength: 255 } });

export const userList = objectOf({
  users: listOf({ name, credentials: listOf({ mechanism: { type: 'string' }, iterations: { type: 'integer' } }) }),
});

export const newPassword = requestBody(['password'], [{ password: 'a long secret' }], {
  password: { type: 'string', minLength: 1, maxLength: 4096 },
  isNew: { type: 'boolean', description: 'Fail with status 409 instead of changing the password of an existing user' },
  ...confirmation,
});

export const identity = objectOf({
  principal: { type: 'string', description: '`User:ANONYMOUS` if the listener requires no authentication' },
});

const ACL_RESOURCES = ['topic', 'group', 'cluster', 'transactional_id', 'delegation_token', 'user'] as const;
const ACL_OPERATIONS = [
  'all',
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'cluster_action',
  'describe_configs',
  'alter_configs',
  'idempotent_write',
  'create_tokens',
  'describe_tokens',
  'two_phase_commit',
] as const;

/** The field names match `samsa acl list --json`. */
export const acl = closedObject(['principal', 'operation', 'resource', 'name'], {
  principal: { ...name, description: '`User:alice`, or `User:*` for all users' },
  permission: { type: 'string', enum: ['allow', 'deny'], default: 'allow' },
  operation: { type: 'string', enum: ACL_OPERATIONS },
  resource: { type: 'string', enum: ACL_RESOURCES },
  pattern: { type: 'string', enum: ['literal', 'prefixed'], default: 'literal' },
  name: {
    ...name,
    description:
      'The name of the resource, or `*` for all resources. The name of the cluster resource is `kafka-cluster`',
  },
  host: { ...name, default: '*', description: 'The address of the client' },
});

export const aclList = closedObject(['acls', 'isEnforced'], {
  acls: { type: 'array', items: acl },
  warnings: {
    type: 'array',
    items: { type: 'string' },
    description: 'Why some of the ACLs would never match. Omitted if there are none',
  },
  isEnforced: {
    type: 'boolean',
    description: 'False if `authorizer.class.name` is not set, in which case there are no ACLs',
  },
});

export const newAcls = requestBody(
  ['acls'],
  [{ acls: [{ principal: 'User:alice', operation: 'read', resource: 'topic', name: 'orders' }] }],
  { acls: { type: 'array', items: acl, minItems: 1, maxItems: 1000 }, ...confirmation },
);

/** The name of the default entity, whose quota applies to every entity without a quota of its own. */
export const DEFAULT_OWNER = '<default>';
const ownerName = {
  ...name,
  description: `A name, or \`${DEFAULT_OWNER}\` for the default quota`,
} as const;
const owner = { user: ownerName, clientId: ownerName, ip: ownerName } as const;

export const quotaList = closedObject(['quotas'], {
  quotas: listOf({ values: { type: 'object', additionalProperties: { type: 'number' } } }, owner),
  warnings: {
    type: 'array',
    items: { type: 'string' },
    description: 'Why some of the quotas would never match. Omitted if there are none',
  },
});

export const quotaChanges = requestBody(['values'], [{ user: 'alice', values: { producer_byte_rate: '10 MB' } }], {
  ...owner,
  values: {
    type: 'object',
    description:
      '`producer_byte_rate`, `consumer_byte_rate`, `request_percentage` and `controller_mutation_rate`, or for an `ip`, ' +
      '`connection_creation_rate`. Null removes a quota. Byte rates may have a unit: `10 MB`',
    additionalProperties: { type: ['number', 'string', 'null'], maxLength: 100 },
    propertyNames: { maxLength: 100 },
    minProperties: 1,
    maxProperties: 20,
  },
  ...confirmation,
});
