/** DescribeClients: lists this broker's clients, without the topics and groups that the user may not describe. */

import { AclOperation, ResourceType } from '../../../../protocol/acls.ts';
import { DESCRIBE_CLIENTS } from '../../../../protocol/samsa/schema/describe-clients.ts';
import { wouldAllow } from '../access/access.ts';
import { handler } from '../handler.ts';
import { diagnosticsOf, SAMSA_HANDLER } from './samsa-handler.ts';

export const describeClients = handler({
  ...SAMSA_HANDLER,
  api: DESCRIBE_CLIENTS,
  access: { cluster: 'DESCRIBE' },

  async handle(_request, context, broker) {
    // Build the response only when it is the next one due, so that the connection buffers at most one large response.
    // The result is false if the client has disconnected.
    if (!(await context.whenResponseIsNext())) return null;

    const visible = (type: number, names: readonly string[]) =>
      names.filter((name) => wouldAllow(broker.authorizer, context, AclOperation.DESCRIBE, type, name));
    const clients = diagnosticsOf(broker).clients();
    return {
      clients: clients.map((client) => ({
        ...client,
        produces: visible(ResourceType.TOPIC, client.produces),
        consumes: visible(ResourceType.TOPIC, client.consumes),
        groups: visible(ResourceType.GROUP, client.groups),
      })),
    };
  },
});
