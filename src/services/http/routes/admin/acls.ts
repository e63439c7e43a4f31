/**
 * Routes for managing ACLs. They identify operations, resource types and permissions by name instead of by Kafka's
 * numeric codes.
 */
import type { FastifyInstance } from 'fastify';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../../../protocol/acls.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { createAcls, deleteAcls, describeAcls, filterFor } from '../../../../admin/acls.ts';
import { aclMistake } from '../../../../admin/rule-mistakes.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import type { HttpContext } from '../../context.ts';
import { aclList, acl as aclSchema, newAcls } from '../../open-api/access.ts';
import { documented } from '../../open-api/schemas.ts';

type NamedAcl = FromSchema<typeof aclSchema>;

export function aclRoutes(app: FastifyInstance, context: HttpContext): void {
  app.get(
    '/acls',
    documented({
      operationId: 'listAcls',
      summary: 'List ACLs',
      response: { 200: { description: 'Sorted by principal and resource', ...aclList } },
    }),
    async (request): Promise<FromSchema<typeof aclList>> => {
      try {
        const acls = (await describeAcls(context.clientOf(request).cluster)).flatMap(named);
        const keyOf = (acl: NamedAcl): string => [acl.principal, acl.resource, acl.name, acl.operation].join('\0');
        acls.sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
        const warnings = [...new Set(acls.flatMap((acl) => aclMistake(coded(acl)) ?? []))];
        return { acls, isEnforced: true, ...(warnings.length > 0 && { warnings }) };
      } catch (failure) {
        if (!(failure instanceof KafkaError && failure.error === 'SECURITY_DISABLED')) throw failure;
        return { acls: [], isEnforced: false };
      }
    },
  );

  app.post<{ Body: FromSchema<typeof newAcls> }>(
    '/acls',
    documented({
      operationId: 'createAcls',
      summary: 'Add ACLs',
      description: 'Refuses ACLs that would never match, such as one with a host name, or a `*` in a prefix.',
      body: newAcls,
      response: { 204: { description: 'The ACLs were created or already existed', type: 'null' } },
    }),
    async (request, reply) => {
      const acls = request.body.acls.map(coded);
      const mistake = acls.map(aclMistake).find(Boolean);
      if (mistake !== undefined) throw new KafkaError('INVALID_REQUEST', `no ACL was added: ${mistake}`);

      const creations = acls.map(({ patternType: resourcePatternType, ...acl }) => ({ ...acl, resourcePatternType }));
      await createAcls(context.clientOf(request).cluster, creations);
      reply.status(204);
    },
  );

  app.delete<{ Querystring: NamedAcl }>(
    '/acls',
    documented({
      operationId: 'deleteAcl',
      summary: 'Remove the ACL that exactly matches the parameters',
      querystring: aclSchema,
      response: { 204: { description: 'The ACL was removed', type: 'null' } },
    }),
    async (request, reply) => {
      const removed = await deleteAcls(context.clientOf(request).cluster, [filterFor(coded(request.query))]);
      if (removed.length === 0) {
        throw new KafkaError('RESOURCE_NOT_FOUND', 'there is no such ACL; GET /acls lists them');
      }
      reply.status(204);
    },
  );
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

/** Converts an ACL's codes to names. Returns an empty list if it uses codes from a newer Kafka version. */
function named(acl: Acl): NamedAcl[] {
  const { properties } = aclSchema;
  const permission = properties.permission.enum.find((each) => codeOf(AclPermission, each) === acl.permissionType);
  const operation = properties.operation.enum.find((each) => codeOf(AclOperation, each) === acl.operation);
  const resource = properties.resource.enum.find((each) => codeOf(ResourceType, each) === acl.resourceType);
  const pattern = properties.pattern.enum.find((each) => codeOf(PatternType, each) === acl.patternType);
  if (permission === undefined || operation === undefined || resource === undefined || pattern === undefined) return [];
  return [
    { principal: acl.principal, permission, operation, resource, pattern, name: acl.resourceName, host: acl.host },
  ];
}

/** Returns the numeric code for a name. The lookup cannot fail, because the request schema allows only known names. */
function codeOf(codes: Readonly<Record<string, number>>, name: string): number {
  return codes[name.toUpperCase()]!;
}
