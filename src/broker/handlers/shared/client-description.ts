import type { Sandbox } from '../../../common/platform/workers/sandbox.ts';
import { poolClientOf, type RequestContext } from '../request-context.ts';
import { matcherFor } from './client-patterns.ts';

/**
 * Returns the client attributes that metrics subscriptions can match (KIP-714), along with a way to be notified when
 * the client disconnects.
 */
export function clientDescription(context: RequestContext, broker: { readonly sandbox: Sandbox }) {
  const { clientId, clientHost, clientPort, session } = context;
  return {
    client_id: clientId,
    client_software_name: session.softwareName,
    client_software_version: session.softwareVersion,
    client_source_address: clientHost.slice(1),
    client_source_port: String(clientPort),
    match: matcherFor(broker, context, 'java'),
    poolClient: poolClientOf(context),
    onDisconnect: (callback: () => void) => context.onDisconnect(callback),
  };
}
