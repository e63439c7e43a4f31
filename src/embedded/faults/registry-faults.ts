import { CloseConnection } from '../../broker/handlers/handler.ts';
import type { HttpInterceptor } from '../../services/http/server/base-app.ts';
import type { Faults } from './faults.ts';

const SERVICE_UNAVAILABLE = 503;

/** Applies faults to the HTTP requests of the schema registry. */
export function registryInterceptor(scopes: readonly Faults[]): HttpInterceptor {
  return async (socket) => {
    const onDisconnect = (callback: () => void) => {
      socket.once('close', callback);
      return () => void socket.off('close', callback);
    };

    try {
      for (const faults of scopes) {
        const status = await faults.interceptRegistry({ onDisconnect });
        if (status !== undefined) return status;
      }
      return undefined;
    } catch (failure) {
      if (!(failure instanceof CloseConnection)) throw failure;
      socket.destroy();
      // The client never sees this status. It only keeps the request from being handled.
      return SERVICE_UNAVAILABLE;
    }
  };
}
