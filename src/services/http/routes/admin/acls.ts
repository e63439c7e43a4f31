/**
 * Routes for managing ACLs. They identify operations, resource types and permissions by name instead of by Kafka's
 * numeric codes.
 */

import type { FastifyInstance } from 'fastify';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../../../protocol/acls.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { describeAcls, filterFor, namedAcl } from '../../../../admin/acls.ts';
import { prepareAclCreation, prepareAclDeletion } from '../../../../admin/changes/access.ts';
import { aclMistake } from '../../../../admin/rule-mistakes.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import { changeRoute } from '../../change-route.ts';
import type { HttpContext } from '../../context.ts';
import { aclList, acl as aclSchema, newAcls } from '../../open-api/access.ts';
import { confirmation } from '../../open-api/plans.ts';
import { route } from '../../route.ts';

type NamedAcl = FromSchema<typeof aclSchema>;

export function aclRoutes(app: FastifyInstance, context: HttpContext): void {
  route(app, 'GET /acls', {
    operationId: 'listAcls',
    summary: 'List ACLs',
    response: { 200: { description: 'Sorted by principal and resource', ...aclList } },
    async handle(request) {
      try {
        const stored = await describeAcls(context.clientOf(request).cluster);
        // The schema has no names for the codes of a newer Kafka version.
        const acls = stored.map(namedAcl).filter(isKnown);
        const keyOf = (acl: NamedAcl): string => [acl.principal, acl.resource, acl.name, acl.operation].join('\0');
        acls.sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
        const warnings = [...new Set(acls.flatMap((acl) => aclMistake(coded(acl)) ?? []))];
        return { acls, isEnforced: true, ...(warnings.length > 0 && { warnings }) };
      } catch (failure) {
        if (!(failure instanceof KafkaError && failure.error === 'SECURITY_DISABLED')) throw failure;
        return { acls: [], isEnforced: false };
      }
    },
  });

  changeRoute(app, context, 'POST /acls', {
    operationId: 'createAcls',
    summary: 'Add ACLs',
    description: 'Refuses ACLs that would never match, such as one with a host name, or a `*` in a prefix.',
    body: newAcls,
    response: { 204: { description: 'The ACLs were created or already existed', type: 'null' } },
    prepare: (cluster, { body }) => prepareAclCreation(cluster, body.acls.map(coded)),
  });

  changeRoute(app, context, 'DELETE /acls', {
    operationId: 'deleteAcl',
    summary: 'Remove the ACL that exactly matches the parameters',
    querystring: { ...aclSchema, properties: { ...aclSchema.properties, ...confirmation } },
    response: { 204: { description: 'The ACL was removed', type: 'null' } },
    prepare: (cluster, { query }) => prepareAclDeletion(cluster, [filterFor(coded(query))]),
    applied({ removed }): undefined {
      if (removed === 0) throw new KafkaError('RESOURCE_NOT_FOUND', 'there is no such ACL; GET /acls lists them');
    },
  });
}

function coded({ principal, permission, operation, resource, pattern, name, host }: NamedAcl): Acl {
  return {
    resourceType: codeOf(ResourceType, resource),
    resourceName: name,
    patternType: codeOf(PatternType, pattern),
    principal,
    host,
    operation: codeOf(AclOperation, operation),
    permissionType: codeOf(AclPermission, permission),
  };
}

function isKnown(acl: ReturnType<typeof namedAcl>): acl is NamedAcl {
  const parts = ['permission', 'operation', 'resource', 'pattern'] as const;
  return parts.every((part) => aclSchema.properties[part].enum.some((name) => name === acl[part]));
}

/** Returns the numeric code for a name. The lookup cannot fail, because the request schema allows only known names. */
function codeOf(codes: Readonly<Record<string, number>>, name: string): number {
  return codes[name.toUpperCase()]!;
}
