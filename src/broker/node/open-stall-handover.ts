/** Connects the handover after a stalled disk to the broker's listeners. */

import { DESCRIBE_BROKER_STATUS } from '../../../protocol/samsa/schema/describe-broker-status.ts';
import { produceRequest } from '../../../protocol/schema/00-produce.ts';
import { SASL_HANDSHAKE } from '../../../protocol/schema/17-sasl-handshake.ts';
import { API_VERSIONS } from '../../../protocol/schema/18-api-versions.ts';
import { SASL_AUTHENTICATE } from '../../../protocol/schema/36-sasl-authenticate.ts';
import { ENVELOPE } from '../../../protocol/schema/58-envelope.ts';
import { DESCRIBE_CLUSTER } from '../../../protocol/schema/60-describe-cluster.ts';
import type { RunningParts } from '../../common/async/running-parts.ts';
import { CloseConnection } from '../handlers/handler.ts';
import { anyVoterElectsUncleanly } from '../metadata/control/topic-configs.ts';
import { StallHandover } from '../metadata/stall-handover.ts';
import type { NodeApis } from './node-apis.ts';
import type { ClusterMember } from './open-metadata.ts';
import type { OpenNode } from './open-node.ts';

/** The APIs with which `samsa cluster` and another node's console find out why a broker is out of service. */
const SERVED_WHILE_STALLED: ReadonlySet<number | undefined> = new Set(
  [API_VERSIONS, SASL_HANDSHAKE, SASL_AUTHENTICATE, DESCRIBE_CLUSTER, DESCRIBE_BROKER_STATUS, ENVELOPE].map(
    ([{ apiKey }]) => apiKey,
  ),
);
const REASON = 'a log directory is stalled';

/** Starts the handover, and returns `apis` with the restrictions that apply while the broker is out of service. */
export function openStallHandover(
  { ports, sockets }: OpenNode,
  { metadata, life }: ClusterMember,
  apis: NodeApis,
  running: RunningParts,
): NodeApis {
  const handover = new StallHandover({
    metadata,
    life,
    stalls: ports.diskStalls,
    electsUncleanly: (topic) =>
      anyVoterElectsUncleanly(metadata.image(), ports.view.controllerConfig, metadata.quorum.voters, topic),
    disconnectClients: () => sockets.disconnectClients(REASON),
    clock: ports.livenessClock,
    logger: ports.loggers.named('samsa.broker'),
  });
  running.add('handover after a stalled disk', () => handover.stop());

  return {
    ...apis,
    // Unlike an error code, a closed connection makes every client ask another broker for metadata.
    serve(frame, connection, slot) {
      if (!handover.isOutOfService || SERVED_WHILE_STALLED.has(apiKeyOf(frame))) {
        return apis.serve(frame, connection, slot);
      }
      connection.close(REASON);
      return null;
    },
    // In-process clients cannot reconnect, and the console needs them. Refuse their writes, which would be truncated.
    serveLocal(frame, connection, slot) {
      if (handover.isOutOfService && apiKeyOf(frame) === produceRequest.apiKey) throw new CloseConnection(REASON);
      return apis.serveLocal(frame, connection, slot);
    },
  };
}

function apiKeyOf(frame: Buffer): number {
  return frame.length >= 2 ? frame.readInt16BE(0) : -1;
}
