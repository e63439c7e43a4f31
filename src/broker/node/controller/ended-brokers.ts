import { ClientSocket, ConnectionError } from '../../../common/net/client-socket.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Network } from '../../../common/platform/network/network.ts';

interface Address {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** A process that does not respond within this time may still be running. */
const CONNECT_TIMEOUT_MS = 1_000;

/**
 * Returns a function that checks whether a broker process has exited: its host is reachable, but its inter-broker port
 * is closed. An unreachable host proves nothing (ADR 0034).
 *
 * @param listenerName the inter-broker listener. A controller-only node may not know it, in which case every listener
 * must be closed
 */
export function endedBrokers(
  listenerName: string,
  ports: { readonly clock: Clock; readonly network: Network },
): (endpoints: readonly Address[]) => Promise<boolean> {
  const isClosed = async ({ host, port }: Address): Promise<boolean> => {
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
