import { ClientSocket, ConnectionError } from '../../common/net/client-socket.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Network } from '../../common/platform/network/network.ts';
import type { VoterEndpoint } from '../raft/messages.ts';

/**
 * The timeout for the connection attempt that checks whether a broker is still running. If the attempt times out, the
 * broker may or may not be running.
 */
const CONNECT_TIMEOUT_MS = 1_000;

/**
 * Returns a function that checks whether a broker process has exited, meaning that its host is reachable but its
 * inter-broker port is closed. If the host is unreachable, the broker may still be running (ADR 0034).
 * @param listenerName the name of the inter-broker listener. A controller-only node may not know this name; in that
 * case, a broker counts as exited only if all of its ports are closed
 */
export function endedBrokers(
  listenerName: string,
  ports: { readonly clock: Clock; readonly network: Network },
): (endpoints: readonly VoterEndpoint[]) => Promise<boolean> {
  const isClosed = async ({ host, port }: VoterEndpoint): Promise<boolean> => {
    try {
      const address = { host, port, connectTimeoutMs: CONNECT_TIMEOUT_MS, maxFrameBytes: 0 };
      (await ClientSocket.connect({ ...address, ...ports })).close();
      return false;
    } catch (failure) {
      return failure instanceof ConnectionError && failure.isRefused;
    }
  };
  return async (endpoints) => {
    const named = endpoints.filter(({ name }) => name === listenerName);
    const closed = await Promise.all((named.length > 0 ? named : endpoints).map(isClosed));
    return closed.length > 0 && !closed.includes(false);
  };
}
