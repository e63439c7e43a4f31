import { brokerClientId } from '../../../protocol/samsa/client-ids.ts';
import type { LocalClient } from '../../client/local/local-client.ts';
import type { RunningParts } from '../../common/async/running-parts.ts';
import { Diagnostics, type TestDiagnostics } from '../diagnostics/diagnostics.ts';
import type { DiagnosticsPorts } from '../diagnostics/ports.ts';
import type { LocalClientOptions } from '../dispatch/local-clients.ts';
import type { OpenNode } from './open-node.ts';

type Parts = Pick<
  DiagnosticsPorts,
  'authorizer' | 'replicas' | 'groups' | 'shares' | 'queueRetention' | 'brokerClient' | 'transactionWatch' | 'lag'
>;

/** @param localClient is not called before the broker serves requests */
export function openDiagnostics(
  { ports, parts: { metadata }, sockets }: OpenNode,
  { authorizer, replicas, groups, shares, queueRetention, brokerClient, transactionWatch, lag }: Parts,
  localClient: (options: LocalClientOptions) => LocalClient,
  tests: TestDiagnostics | undefined,
  running: RunningParts,
): Diagnostics {
  const { config, timeBudget, loggers, livenessClock } = ports;
  const diagnostics = new Diagnostics(
    {
      config,
      clock: tests?.clock ?? livenessClock,
      timeBudget,
      loggers,
      authorizer,
      image: () => metadata.image(),
      replicas,
      groups,
      shares,
      queueRetention,
      brokerClient,
      transactionWatch,
      lag,
      // Injected faults spare this client ID.
      localClient: () => localClient({ clientId: brokerClientId(config.nodeId, 'diagnostics') }),
    },
    tests,
  );
  sockets.onTlsMismatch = (listener, host, hasTls) => diagnostics.tlsMismatch(listener, host, hasTls);
  running.add('diagnostics', () => diagnostics.close());
  return diagnostics;
}
