import type { BrokerConfig } from '../broker/config/broker-config.ts';

/** The startup hint printed when the console is disabled, so that new users learn it exists. */
export function consoleHint({ roles, httpListeners, httpConsole }: BrokerConfig): string | undefined {
  if (!roles.broker) return undefined;
  if (httpListeners.length > 0) {
    return httpConsole === 'off' ? 'no console; turn it on with --set http.console=full' : undefined;
  }
  return 'no console and no HTTP API; turn them on with --http-port 8082';
}
