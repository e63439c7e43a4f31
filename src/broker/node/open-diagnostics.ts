import { brokerClientId } from '../../../protocol/samsa/client-ids.ts';
import type { LocalClient } from '../../client/local/local-client.ts';
import type { RunningParts } from '../../common/async/running-parts.ts';
import { Diagnostics, type TestDiagnostics } from '../diagnostics/diagnostics.ts';
import type { DiagnosticsPorts } from '../diagnostics/ports.ts';
import type { LocalClientOptions } from '../dispatch/local-clients.ts';
import type { OpenNode } from './open-node.ts';

/** @param localClient is not called before the broker serves requests */
export function openDiagnostics(
  { ports, parts: { metadata }, sockets }: OpenNode,
  parts: Omit<DiagnosticsPorts, 'image' | 'localClient'>,
  localClient: (options: LocalClientOptions) => LocalClient,
  tests: TestDiagnostics | undefined,
  running: RunningParts,
): Diagnostics {
  const own = {
    clock: tests?.clock ?? ports.livenessClock,
    image: () => metadata.image(),
    // Injected faults spare this client ID.
    localClient: () => localClient({ clientId: brokerClientId(ports.config.nodeId, 'diagnostics') }),
  };
  const diagnostics = new Diagnostics({ ...parts, ...own }, tests);
  sockets.onTlsMismatch = (listener, host, hasTls) => diagnostics.tlsMismatch(listener, host, hasTls);
  running.add('diagnostics', () => diagnostics.close());
  return diagnostics;
}
