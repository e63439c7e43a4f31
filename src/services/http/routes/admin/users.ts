import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { scramMechanisms } from '../../../../../protocol/sasl/scram.ts';
import { planOfUserDeletion, planPassword, planQuotas } from '../../../../admin/plans/access-plans.ts';
import { alterQuotas, describeQuotas } from '../../../../admin/quotas.ts';
import { checkedQuotaOwner, checkUserName, quotaMistake } from '../../../../admin/rule-mistakes.ts';
import { describeUsers, removePassword, setPassword } from '../../../../admin/users.ts';
import { unitOf, withoutUnit } from '../../../../common/config/units.ts';
import { principalName } from '../../../../common/security/principal.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import { checkedPlan, planIfAsked } from '../../confirmation.ts';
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
import { confirmationQuery, previewed } from '../../open-api/plans.ts';
import { documented } from '../../open-api/schemas.ts';

type UserRoute = { Params: FromSchema<typeof userParams> };

export function userRoutes(app: FastifyInstance, context: HttpContext): void {
  app.get(
    '/whoami',
    documented({
      operationId: 'whoAmI',
      summary: 'The principal of this request',
      response: { 200: { description: 'The principal, as ACLs name it', ...identity } },
    }),
    async (request): Promise<FromSchema<typeof identity>> => ({
      principal: principalName(context.loginOf(request).principal),
    }),
  );

  app.get(
    '/users',
    documented({
      operationId: 'listUsers',
      summary: 'The SCRAM users',
      response: { 200: { description: 'The users, sorted by name', ...userList } },
    }),
    async (request): Promise<FromSchema<typeof userList>> => {
      const users = await describeUsers(context.clientOf(request).cluster);
      return { users: users.sort((a, b) => (a.name < b.name ? -1 : 1)) };
    },
  );

  app.put<UserRoute & { Body: FromSchema<typeof newPassword> }>(
    '/users/:name',
    documented({
      operationId: 'setPassword',
      summary: 'Create a user or change its password',
      description: 'Sets both SCRAM-SHA-256 and SCRAM-SHA-512, so that no earlier password remains valid.',
      params: userParams,
      body: newPassword,
      response: { 200: previewed, 204: { description: 'The password was set', type: 'null' } },
    }),
    async (request, reply) => {
      const { name } = request.params;
      const planned = await planIfAsked(request.body, () => planPassword(context.clientOf(request).cluster, name));
      if (request.body.preview) return planned;

      // Use `outliving`, because a user who changes their own password may be disconnected before the work has
      // finished.
      await context.outliving(request, async ({ cluster }) => {
        await checkUserName(cluster, name);
        if (request.body.isNew === true && (await describeUsers(cluster)).some((each) => each.name === name)) {
          throw new KafkaError('DUPLICATE_RESOURCE', `${name} already exists`);
        }
        // Send a separate request for each mechanism, because Kafka allows only one change per user in a request.
        for (const mechanism of scramMechanisms) await setPassword(cluster, name, request.body.password, mechanism);
      });
      return reply.status(204).send();
    },
  );

  app.delete<UserRoute & { Querystring: FromSchema<typeof confirmationQuery> }>(
    '/users/:name',
    documented({
      operationId: 'deleteUser',
      summary: 'Delete the credentials of a user. Its ACLs and quotas are kept',
      description: 'Users cannot delete themselves, so that the last administrator remains.',
      params: userParams,
      querystring: confirmationQuery,
      response: { 200: previewed, 204: { description: 'The credentials were deleted', type: 'null' } },
    }),
    async (request, reply) => {
      const { name } = request.params;
      const planned = await context.outliving(request, async ({ cluster }) => {
        const user = (await describeUsers(cluster)).find((each) => each.name === name);
        if (user === undefined) throw new KafkaError('RESOURCE_NOT_FOUND', `there is no user ${name}`);
        if (context.loginOf(request).principal.name === name) {
          const message = `you are signed in as ${name}, and would lock yourself out. Sign in as another administrator to delete this user`;
          throw new KafkaError('INVALID_REQUEST', message);
        }
        const checked = await checkedPlan(request.query, () => ({ plan: planOfUserDeletion(user) }));
        if (request.query.preview) return checked;

        const used = scramMechanisms.filter((each) =>
          user.credentials.some(({ mechanism }) => mechanism === each.name),
        );
        for (const mechanism of used) await removePassword(cluster, name, mechanism);
        return undefined;
      });
      return planned ?? reply.status(204).send();
    },
  );
}

export function quotaRoutes(app: FastifyInstance, context: HttpContext): void {
  app.get(
    '/quotas',
    documented({
      operationId: 'listQuotas',
      summary: 'The quotas of users, client IDs and IP addresses',
      response: { 200: { description: 'The quotas, sorted by owner', ...quotaList } },
    }),
    async (request): Promise<FromSchema<typeof quotaList>> => {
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
  );

  app.patch<{ Body: FromSchema<typeof quotaChanges> }>(
    '/quotas',
    documented({
      operationId: 'changeQuotas',
      summary: 'Set or remove quotas of a user, a client ID, both together, or an IP address',
      description: 'Reads `*` as the default quota and `User:ann` as `ann`, and refuses other names that match nobody.',
      body: quotaChanges,
      response: { 200: previewed, 204: { description: 'The quotas are in effect', type: 'null' } },
    }),
    async (request, reply) => {
      const { user, clientId, ip, values } = request.body;
      if ((user ?? clientId ?? ip) === undefined) {
        throw new KafkaError('INVALID_REQUEST', `specify the quota entity: user, clientId or ip`);
      }
      const stored = (name: string | undefined) => (name === DEFAULT_OWNER ? null : name);
      const typed = { user: stored(user), 'client-id': stored(clientId), ip: stored(ip) };
      const changes = Object.entries(values).map(([key, value]) => [key, numberOf(key, value)] as const);
      const { cluster } = context.clientOf(request);
      const owner = await checkedQuotaOwner(cluster, typed, changes);
      const planned = await planIfAsked(request.body, () => planQuotas(cluster, owner, changes));
      if (request.body.preview) return planned;

      await alterQuotas(cluster, owner, changes);
      return reply.status(204).send();
    },
  );
}

function numberOf(key: string, value: string | number | null): number | null {
  if (typeof value !== 'string') return value;
  const number = Number(withoutUnit(value, unitOf(key)));
  if (Number.isFinite(number)) return number;
  throw new KafkaError('INVALID_REQUEST', `${key} is ${JSON.stringify(value)}, which is not a number`);
}
