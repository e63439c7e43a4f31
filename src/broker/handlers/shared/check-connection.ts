import { hasSafeguard, offSwitch } from '../../../common/config/safeguards.ts';
import { type ConnectionUse, keepsOneConnection, type Purpose } from '../../log/admission/producer-connections.ts';
import type { TransactionalProducer } from '../../log/admission/transaction-verifier.ts';
import type { BrokerContext } from '../context.ts';
import { CloseConnection, type RequestContext } from '../request-context.ts';

/**
 * Applies `ProducerConnections.use` to a request.
 * @throws `CloseConnection` if the request was delayed
 */
export function checkConnection(
  purpose: Purpose,
  producer: TransactionalProducer,
  { session, clientId }: RequestContext,
  broker: Pick<BrokerContext, 'config' | 'producerConnections'>,
): ConnectionUse {
  if (session.isLocal || !hasSafeguard(broker.config, 'replaced-connections')) return {};
  if (!keepsOneConnection(session, clientId)) return {};

  const use = broker.producerConnections.use(purpose, producer, session.connectionNumber);
  if (use !== undefined) return use;
  throw new CloseConnection(
    `the request was delayed: producer ${producer.producerId} has since used a newer connection (${offSwitch('replaced-connections')})`,
  );
}
