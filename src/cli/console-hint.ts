import type { BrokerConfig } from '../broker/config/broker-config.ts';

/** What a start says of the console if there is none. New users would not learn that there is one. */
export function consoleHint({ roles, httpListeners, httpConsole }: BrokerConfig): string | undefined {
  if (!roles.broker) return undefined;
  if (httpListeners.length > 0) {
    return httpConsole === 'off' ? 'no console; turn it on with --set http.console=full' : undefined;
  }
  return 'no console and no HTTP API; turn them on with --set http.listeners=http://localhost:8082';
}
