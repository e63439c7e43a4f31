/** Helpers shared by the routes for long-running and short operations. */
import type { FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { type Address, parseAddress } from '../../../../client/connection/client-config.ts';
import { bytesPerSecondOf } from '../../../../common/config/units.ts';
import type { HttpContext } from '../../context.ts';

/**
 * Returns the authorization check that each handler runs first. Reading or previewing requires Describe on the cluster,
 * and making changes requires Alter. If `isReading` is null, no cluster permission is required. The Kafka requests that
 * the handler then sends are authorized separately, as the same user.
 */
export function adminAccess(context: HttpContext) {
  return async (request: FastifyRequest, isReading: boolean | null) => {
    if (isReading !== null) context.checkClusterAccess(request, isReading ? 'DESCRIBE' : 'ALTER');
    const { cluster } = context.clientOf(request);
    return { admin: await import('./admin-code.ts'), cluster };
  };
}

/** Parses a throttle rate, such as `50MB`, and returns it in bytes per second. */
export function rateOf(throttle: string | number): number {
  const rate = bytesPerSecondOf(String(throttle));
  if (rate !== undefined) return rate;
  throw new KafkaError('INVALID_REQUEST', `throttle must be a size per second such as 50MB, not '${throttle}'`);
}

export function addressOf(text: string | undefined): Address | undefined {
  try {
    return text === undefined ? undefined : parseAddress(text);
  } catch (cause) {
    throw new KafkaError('INVALID_REQUEST', `address must be host:port, not '${text}'`, { cause });
  }
}
