/** REST Proxy v3 routes for ACLs. */

import {
  type Acl,
  AclOperation,
  AclPermission,
  aclCodeName,
  PatternType,
  ResourceType,
} from '../../../../../protocol/acls.ts';
import { createAcls, deleteAcls, describeAcls } from '../../../../admin/acls.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import { badRequest } from './rest-error.ts';
import type { AddRoute, Resource, Scope } from './scope.ts';

const ACLS = '/acls';
const text = { type: 'string' } as const;
/** The fields of an ACL filter or a new ACL. */
const fields = {
  type: 'object',
  properties: {
    resource_type: text,
    resource_name: text,
    pattern_type: text,
    principal: text,
    host: text,
    operation: text,
    permission: text,
  },
} as const;
type Fields = FromSchema<typeof fields>;

export function aclRoutes(route: AddRoute): void {
  route('GET', { path: ACLS, querystring: fields }, async (scope, request) => {
    const acls = await describeAcls(scope.client.cluster, filter(request.query));
    const data = acls.map((acl) => aclResource(scope, acl));
    return scope.list('KafkaAcl', ['acls'], data);
  });
  route('POST', { path: ACLS, body: fields }, async (scope, request, reply) => {
    await createAcls(scope.client.cluster, [creation(request.body)]);
    reply.status(201);
  });
  route('DELETE', { path: ACLS, querystring: fields }, async (scope, request) => {
    const removed = await deleteAcls(scope.client.cluster, [filter(request.query)]);
    return { data: removed.map((acl) => aclResource(scope, acl)) };
  });
}

function filter(fields: Fields) {
  return {
    resourceTypeFilter: codeOf(ResourceType, fields.resource_type ?? 'ANY'),
    resourceNameFilter: fields.resource_name ?? null,
    patternTypeFilter: codeOf(PatternType, fields.pattern_type ?? 'ANY'),
    principalFilter: fields.principal ?? null,
    hostFilter: fields.host ?? null,
    operation: codeOf(AclOperation, fields.operation ?? 'ANY'),
    permissionType: codeOf(AclPermission, fields.permission ?? 'ANY'),
  };
}

function creation({ host = '*', pattern_type: patternType = 'LITERAL', ...fields }: Fields) {
  const given = (name: keyof typeof fields, otherwise?: string): string => {
    const value = fields[name] ?? otherwise;
    if (value === undefined) throw badRequest(`${name} may not be empty`);
    return value;
  };
  return {
    resourceType: codeOf(ResourceType, given('resource_type')),
    resourceName: given('resource_name', fields.resource_type === 'CLUSTER' ? 'kafka-cluster' : undefined),
    resourcePatternType: codeOf(PatternType, patternType),
    principal: given('principal'),
    host,
    operation: codeOf(AclOperation, given('operation')),
    permissionType: codeOf(AclPermission, given('permission')),
  };
}

function codeOf(codes: Readonly<Record<string, number>>, name: string): number {
  const code = codes[name.toUpperCase()];
  if (code === undefined) throw badRequest(`${name} is not one of ${Object.keys(codes).join(', ')}`);
  return code;
}

function nameOf(codes: Readonly<Record<string, number>>, code: number): string {
  return aclCodeName(codes, code) ?? 'UNKNOWN';
}

function aclResource(scope: Scope, acl: Acl): Resource {
  const fields = {
    resource_type: nameOf(ResourceType, acl.resourceType),
    resource_name: acl.resourceName,
    pattern_type: nameOf(PatternType, acl.patternType),
    principal: acl.principal,
    host: acl.host,
    operation: nameOf(AclOperation, acl.operation),
    permission: nameOf(AclPermission, acl.permissionType),
  };
  return scope.resource('KafkaAcl', ['acls'], fields, new URLSearchParams(fields));
}
