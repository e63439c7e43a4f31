import type { QuotaUsage } from '../../../broker/node/facade.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import type { throttledClient } from '../open-api/cluster.ts';

/** The console polls this report, and clients can invent any number of long IDs. */
const MAX_CLIENTS = 30;
const MAX_NAME_CHARS = 64;

/** The clients that this broker throttled in recent quota windows, longest throttle time first. */
export function throttledClients(usage: readonly QuotaUsage[]): FromSchema<typeof throttledClient>[] {
  return usage
    .filter(({ throttleMs }) => throttleMs > 0)
    .sort((a, b) => b.throttleMs - a.throttleMs)
    .slice(0, MAX_CLIENTS)
    .map(({ kind: quota, user, clientId, ip, limit, rate, throttleMs }) => ({
      user: user.slice(0, MAX_NAME_CHARS),
      clientId: clientId.slice(0, MAX_NAME_CHARS),
      ip,
      quota,
      limit,
      rate,
      throttleMs: Math.round(throttleMs),
    }));
}
