/** Routes about the applications that use the cluster: their likely mistakes, their clients and their requests. */

import type { FastifyInstance } from 'fastify';
import { applicationFindings, connectedClients, readTrace } from '../../../../client/samsa/diagnostics.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import type { HttpContext } from '../../context.ts';
import { clientList, findingList, findingsQuery, tracePage, traceQuery } from '../../open-api/diagnostics.ts';
import { route } from '../../route.ts';
import { runnableFindings } from './runnable-findings.ts';

export function diagnosticsRoutes(app: FastifyInstance, context: HttpContext): void {
  route(app, 'GET /findings', {
    operationId: 'listFindings',
    summary: 'Likely mistakes in the applications that use the cluster',
    description:
      'If ACLs are enforced, lists only findings whose group, topics and transactional ID the user may describe.',
    querystring: findingsQuery,
    response: { 200: { description: 'Warnings first', ...findingList } },
    async handle(request) {
      const { group, topic } = request.query;
      const { cluster } = context.clientOf(request);
      const all = await applicationFindings(cluster);
      const findings = all.filter(
        ({ groupId, topics }) =>
          (group === undefined || group === groupId) && (topic === undefined || topics.includes(topic)),
      );
      return { findings: await runnableFindings(cluster, findings) };
    },
  });

  route(app, 'GET /clients', {
    operationId: 'listClients',
    summary: 'The connected clients, with their topics, groups and recent errors',
    description: 'Needs DESCRIBE on the cluster if ACLs are enforced.',
    response: { 200: { description: 'Sorted by client ID', ...clientList } },
    handle: async (request) => ({
      clients: await connectedClients(context.clientOf(request).cluster),
    }),
  });

  route(app, 'GET /trace', {
    operationId: 'traceRequests',
    summary: 'The Kafka requests since the previous call',
    description:
      'Brokers record for ten seconds after each call, so the first response is empty. Needs ALTER on the cluster if ACLs are enforced.',
    querystring: traceQuery,
    response: { 200: { description: 'In order of completion', ...tracePage } },
    async handle(request) {
      const { cursor, client: clientId, topic, group: groupId, api, all } = request.query;
      const filter = { clientId, topic, groupId, api, skipsIdle: all !== true };
      return (await readTrace(context.clientOf(request).cluster, filter, cursor)) as FromSchema<typeof tracePage>;
    },
  });
}
