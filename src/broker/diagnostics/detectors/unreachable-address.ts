import { suggest } from '../../../common/text/advice.ts';
import { RECENT_MS } from '../evidence.ts';
import { nameOf, type Sender } from '../libraries.ts';
import { type Detection, type Detector, found } from './detector.ts';

const MIN_RETRIES = 3;

/**
 * A client has fetched metadata, but has not connected to an advertised address. It is a warning only for a consumer of
 * a single broker: a producer may have nothing to send, and in a cluster, a restarted coordinator forgets its clients.
 */
export const unreachableAddress: Detector = ({ bootstraps, nowMs, settleMs }) =>
  bootstraps.flatMap(({ client, advertised, coordinatorRequests, sinceMs, lastMs, requests, isConnected }) => {
    const isTrying = isConnected || requests >= MIN_RETRIES;
    const isCurrent = nowMs - sinceMs >= 2 * settleMs && nowMs - lastMs <= 6 * RECENT_MS;
    const isCertain = coordinatorRequests >= MIN_RETRIES && advertised.length === 1;
    return isTrying && isCurrent ? describe(client, advertised, isCertain ? 'warning' : 'note') : [];
  });

function describe(client: Sender, advertised: readonly string[], status: Detection['status']): Detection {
  const text =
    `${nameOf(client)} at ${client.host} has fetched metadata, ` +
    `but has not connected to the advertised address ${advertised.join(' or ')}.`;
  const advice =
    'Clients use the bootstrap address only for metadata. ' +
    'Set advertised.listeners to an address that this client can reach.';
  const commands = [suggest("Test the connection from the client's machine", 'samsa doctor HOST:PORT')];
  return found(client, { code: 'unreachable-address', status, text, advice, commands });
}
