/** AlterClientQuotas (KIP-546). */

import { ALTER_CLIENT_QUOTAS } from '../../../protocol/schema/49-alter-client-quotas.ts';
import { alterClientQuotas as decide } from '../metadata/control/client-quota-control.ts';
import { QuotaEntityType, quotaEntity, quotaEntityParts } from '../metadata/image/client-quotas.ts';
import { handler } from './handler.ts';
import { errorResult } from './shared/error-result.ts';

export const alterClientQuotas = handler({
  api: ALTER_CLIENT_QUOTAS,
  access: { cluster: 'ALTER_CONFIGS' },
  isAdministrative: true,
  forwarding: 'always',
  pieces: [{ entries: ['entries'], responses: ['entries'] }],

  async handle({ entries, validateOnly }, _context, broker) {
    const alterations = entries.map(({ entity, ops }) => ({
      entity: quotaEntity(entity),
      ops: ops.map(({ key, value, remove }) => ({ key, value: remove ? null : value })),
    }));
    const hosts = new Set(alterations.map(({ entity }) => entity.get(QuotaEntityType.IP) ?? ''));
    const unknownHosts = new Set<string>();
    for (const host of hosts) if (host !== '' && !(await broker.isKnownHost(host))) unknownHosts.add(host);
    const altered = await broker.controller.write((state) =>
      decide(state, { alterations, unknownHosts, validateOnly }),
    );
    return {
      entries: altered.map(({ entity, error }) => ({ ...errorResult(error), entity: quotaEntityParts(entity) })),
    };
  },

  failed: ({ entries }, { errorCode, message }) => ({
    entries: entries.map(({ entity }) => ({ errorCode, errorMessage: message, entity })),
  }),
});
