/** What the routes of long and short operations share. */
import type { FastifyRequest } from 'fastify';
import { AclOperation } from '../../../../../protocol/acls.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { type Address, parseAddress } from '../../../../client/client-config.ts';
import { bytesPerSecondOf } from '../../../../common/config/units.ts';
import { checkMayDoToCluster } from '../../cluster-access.ts';
import type { HttpContext } from '../../context.ts';
import type { BrokerRouteOptions } from '../broker.ts';

/**
 * Returns the first step of each handler. It checks the permission before any work: Describe on the cluster to read or
 * preview, Alter to change, and none if `isReading` is null. The requests that follow are checked again, as the same user.
 */
export function adminAccess(context: HttpContext, { broker }: BrokerRouteOptions) {
  return async (request: FastifyRequest, isReading: boolean | null) => {
    if (isReading !== null)
      checkMayDoToCluster(request, context, broker, isReading ? AclOperation.DESCRIBE : AclOperation.ALTER);
    const { cluster } = context.clientOf(request);
    return { admin: await import('./admin-code.ts'), cluster };
  };
}

/** Bytes per second. */
export function rateOf(throttle: string | number): number {
  const rate = bytesPerSecondOf(String(throttle));
  if (rate !== undefined) return rate;
  throw new KafkaError('INVALID_REQUEST', `throttle is a size per second such as 50MB, not '${throttle}'`);
}

export function addressOf(text: string | undefined): Address | undefined {
  try {
    return text === undefined ? undefined : parseAddress(text);
  } catch (cause) {
    throw new KafkaError('INVALID_REQUEST', `address is host:port, not '${text}'`, { cause });
  }
}
