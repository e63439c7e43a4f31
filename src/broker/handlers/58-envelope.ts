/** Envelope (KIP-590): wraps a request that a broker forwards on behalf of a client. */

import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { SOFTWARE_NAME } from '../../../protocol/samsa/client-ids.ts';
import { ENVELOPE } from '../../../protocol/schema/58-envelope.ts';
import { decodePrincipal, type Principal } from '../../common/security/principal.ts';
import { handler } from './handler.ts';
import { contextWithin } from './request-context.ts';

const IPV4_BYTES = 4;
const IPV6_BYTES = 16;

export const envelope = handler({
  api: ENVELOPE,
  access: { cluster: 'CLUSTER_ACTION' },
  forwarding: 'never',

  async handle(request, context, broker) {
    const { requestData, requestPrincipal, clientHostAddress } = request;
    const principal = principalOf(requestPrincipal);
    const clientHost = `/${addressOf(clientHostAddress)}`;
    // Apache Kafka's brokers do not send the client's listener.
    const clientListener = request.clientListener || context.listenerName;
    const forwarded = contextWithin(context, { principal, clientHost, clientListener, isForwarded: true });

    const responseData = await broker.dispatchForwarded(requestData, forwarded);
    const metadataOffset = (broker.quorum.highWatermark ?? 0) - 1;
    return { errorCode: ErrorCode.NONE, responseData, metadataOffset };
  },

  failed: (_request, { errorCode }) => ({ errorCode, responseData: null }),
});

/**
 * Samsa brokers use envelopes to forward requests from HTTP users to each other. Apache Kafka accepts envelopes only on
 * controllers, so broker listeners advertise this API only to clients that identify themselves as Samsa.
 */
export const envelopeOfUser = handler({
  api: ENVELOPE,
  listeners: ['broker'],
  isAdvertised: (_broker, clientSoftware) => clientSoftware === SOFTWARE_NAME,
  access: { cluster: 'CLUSTER_ACTION' },
  forwarding: 'never',

  handle(request, context, broker) {
    if (context.listenerName === broker.config.interBrokerListenerName) {
      return envelope.handle(request, context, broker);
    }
    throw new KafkaError('CLUSTER_AUTHORIZATION_FAILED', 'envelopes are accepted only on the inter-broker listener');
  },

  failed: envelope.failed,
});

function principalOf(bytes: Buffer | null): Principal {
  try {
    if (bytes !== null) return decodePrincipal(bytes);
  } catch (cause) {
    throw new KafkaError('PRINCIPAL_DESERIALIZATION_FAILURE', 'cannot deserialize the envelope principal', {
      cause,
    });
  }
  throw new KafkaError('PRINCIPAL_DESERIALIZATION_FAILURE', 'the envelope has no principal');
}

/** Formats a binary IP address as text, in the same format as Java. */
function addressOf(bytes: Buffer): string {
  if (bytes.length === IPV4_BYTES) return bytes.join('.');
  if (bytes.length !== IPV6_BYTES) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `the client address in the envelope has ${bytes.length} bytes instead of 4 or 16`,
    );
  }
  return Array.from({ length: IPV6_BYTES / 2 }, (_, i) => bytes.readUInt16BE(2 * i).toString(16)).join(':');
}
