import type { BrokerConfig } from '../broker/config/broker-config.ts';

/**
 * Returns the hint that is printed at startup if the web console is disabled, so that new users find out about the
 * console.
 */
export function consoleHint({ roles, httpListeners, httpConsole }: BrokerConfig): string | undefined {
  if (!roles.broker) return undefined;
  if (httpListeners.length > 0) {
    return httpConsole === 'off' ? 'no console; turn it on with --set http.console=full' : undefined;
  }
  return 'no console and no HTTP API; turn them on with --http-port 8082';
}
