import { RECENT_MS } from '../evidence.ts';
import { nameOf } from '../libraries.ts';
import { type Detector, found } from './detector.ts';

const MIN_RETRIES = 3;

/**
 * A client has looked up where to connect, and has not arrived. A consumer always contacts its coordinator, so that is
 * a warning. A producer may have nothing to send. With several brokers, the coordinator may be restarting, and forgets
 * who had connected.
 */
export const unreachableAddress: Detector = ({ bootstraps, nowMs, settleMs }) =>
  bootstraps.flatMap(({ client, advertised, coordinatorRequests, sinceMs, lastMs, requests, isConnected }) => {
    const isTrying = isConnected || requests >= MIN_RETRIES;
    if (!isTrying || nowMs - sinceMs < 2 * settleMs || nowMs - lastMs > 6 * RECENT_MS) return [];
    return found(client, {
      code: 'unreachable-address',
      status: coordinatorRequests >= MIN_RETRIES && advertised.length === 1 ? 'warning' : 'note',
      text: `${nameOf(client)} at ${client.host} has fetched metadata, but has not connected to the advertised address ${advertised.join(' or ')}.`,
      advice:
        'Clients use the bootstrap address only for metadata. Set advertised.listeners to an address that this client can reach. To test it, run on its machine: samsa doctor HOST:PORT',
    });
  });
