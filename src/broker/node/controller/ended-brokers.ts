import { ClientSocket, ConnectionError } from '../../../common/net/client-socket.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Network } from '../../../common/platform/network/network.ts';

interface Address {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** A process that does not answer in this time may still run. */
const CONNECT_TIMEOUT_MS = 1_000;

/**
 * Returns a function that checks whether a broker's process has ended: its host answers, and the port on which other
 * brokers reach it is closed. A host that does not answer proves nothing (ADR 0034).
 *
 * @param listenerName the listener of brokers. A node that is only a controller may not know it; then every listener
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
