/** ReadTrace: returns the latest requests, for `samsa trace` and the console (ADR 0135). */

import { READ_TRACE, tracedToWire } from '../../../../protocol/samsa/schema/read-trace.ts';
import { handler } from '../handler.ts';
import { diagnosticsOf, SAMSA_HANDLER } from './samsa-handler.ts';

export const readTrace = handler({
  ...SAMSA_HANDLER,
  api: READ_TRACE,
  // Whoever may alter the cluster may change its ACLs, so nothing needs to be hidden from them.
  access: { cluster: 'ALTER' },

  async handle({ clientId, topic, groupId, api, skipsIdle, after, fetchers }, context, broker) {
    if (!(await context.whenResponseIsNext())) return null;
    const page = diagnosticsOf(broker).trace({
      clientId: clientId ?? undefined,
      topic: topic ?? undefined,
      groupId: groupId ?? undefined,
      fetchers,
      api: api ?? undefined,
      skipsIdle,
      after: after < 0 ? undefined : after,
    });
    const members = groupId !== null && after < 0 ? broker.diagnostics.fetchers(groupId) : [];
    return { ...page, requests: page.requests.map(tracedToWire), fetchers: members };
  },
});
