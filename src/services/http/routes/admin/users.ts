import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { scramMechanisms } from '../../../../../protocol/sasl/scram.ts';
import { preparePassword, prepareQuotas, prepareUserDeletion } from '../../../../admin/changes/access.ts';
import { describeQuotas } from '../../../../admin/quotas.ts';
import { quotaMistake } from '../../../../admin/rule-mistakes.ts';
import { describeUsers } from '../../../../admin/users.ts';
import { unitOf, withoutUnit } from '../../../../common/config/units.ts';
import { principalName } from '../../../../common/security/principal.ts';
import { changeRoute } from '../../change-route.ts';
import type { HttpContext } from '../../context.ts';
import {
  DEFAULT_OWNER,
  identity,
  newPassword,
  quotaChanges,
  quotaList,
  userList,
  userParams,
} from '../../open-api/access.ts';
import { route } from '../../route.ts';

export function userRoutes(app: FastifyInstance, context: HttpContext): void {
  route(app, 'GET /whoami', {
    operationId: 'whoAmI',
    summary: 'The principal of this request',
    response: { 200: { description: 'The principal, as ACLs name it', ...identity } },
    handle: async (request) => ({
      principal: principalName(context.loginOf(request).principal),
    }),
  });

  route(app, 'GET /users', {
    operationId: 'listUsers',
    summary: 'The SCRAM users',
    response: { 200: { description: 'The users, sorted by name', ...userList } },
    async handle(request) {
      const users = await describeUsers(context.clientOf(request).cluster);
      return { users: users.sort((a, b) => (a.name < b.name ? -1 : 1)) };
    },
  });

  changeRoute(app, context, 'PUT /users/:name', {
    operationId: 'setPassword',
    summary: 'Create a user or change its password',
    description: 'Sets both SCRAM-SHA-256 and SCRAM-SHA-512, so that no earlier password remains valid.',
    params: userParams,
    body: newPassword,
    response: { 204: { description: 'The password was set', type: 'null' } },
    prepare: (cluster, { params, body }) =>
      preparePassword(cluster, params.name, { ...body, mechanisms: () => scramMechanisms }),
  });

  changeRoute(app, context, 'DELETE /users/:name', {
    operationId: 'deleteUser',
    summary: 'Delete the credentials of a user. Its ACLs and quotas are kept',
    description: 'Users cannot delete themselves, so that the last administrator remains.',
    params: userParams,
    response: { 204: { description: 'The credentials were deleted', type: 'null' } },
    async prepare(cluster, request) {
      const { name } = request.params;
      const change = await prepareUserDeletion(cluster, name);
      if (context.loginOf(request).principal.name !== name) return change;
      const message = `you are signed in as ${name}, and would lock yourself out. Sign in as another administrator to delete this user`;
      throw new KafkaError('INVALID_REQUEST', message);
    },
  });
}

export function quotaRoutes(app: FastifyInstance, context: HttpContext): void {
  route(app, 'GET /quotas', {
    operationId: 'listQuotas',
    summary: 'The quotas of users, client IDs and IP addresses',
    response: { 200: { description: 'The quotas, sorted by owner', ...quotaList } },
    async handle(request) {
      const shown = (name: string | null | undefined) => (name === null ? DEFAULT_OWNER : name);
      const stored = await describeQuotas(context.clientOf(request).cluster);
      const warnings = stored.flatMap(({ owner }) => quotaMistake(owner) ?? []);
      const quotas = stored.map(({ owner, values }) => ({
        user: shown(owner.user),
        clientId: shown(owner['client-id']),
        ip: shown(owner.ip),
        values,
      }));
      quotas.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
      return { quotas, ...(warnings.length > 0 && { warnings: [...new Set(warnings)] }) };
    },
  });

  changeRoute(app, context, 'PATCH /quotas', {
    operationId: 'changeQuotas',
    summary: 'Set or remove quotas of a user, a client ID, both together, or an IP address',
    description: 'Reads `*` as the default quota and `User:ann` as `ann`, and refuses other names that match nobody.',
    body: quotaChanges,
    response: { 204: { description: 'The quotas are in effect', type: 'null' } },
    prepare(cluster, { body: { user, clientId, ip, values } }) {
      if ((user ?? clientId ?? ip) === undefined) {
        throw new KafkaError('INVALID_REQUEST', `specify the quota entity: user, clientId or ip`);
      }
      const stored = (name: string | undefined) => (name === DEFAULT_OWNER ? null : name);
      const typed = { user: stored(user), 'client-id': stored(clientId), ip: stored(ip) };
      const changes = Object.entries(values).map(([key, value]) => [key, numberOf(key, value)] as const);
      return prepareQuotas(cluster, typed, changes);
    },
  });
}

function numberOf(key: string, value: string | number | null): number | null {
  if (typeof value !== 'string') return value;
  const number = Number(withoutUnit(value, unitOf(key)));
  if (Number.isFinite(number)) return number;
  throw new KafkaError('INVALID_REQUEST', `${key} is ${JSON.stringify(value)}, which is not a number`);
}
