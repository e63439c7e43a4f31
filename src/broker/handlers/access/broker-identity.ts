/** Decides whether a client whose ID is a broker's really is one. Other clients cost one comparison. */
import { AclOperation, CLUSTER_NAME, ResourceType } from '../../../../protocol/acls.ts';
import { SOFTWARE_NAME } from '../../../../protocol/samsa/client-ids.ts';
import { OWN_LISTENER } from '../../../common/config/listeners.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';
import { mayDoToCluster, wouldAllow } from './access.ts';

type Broker = Pick<BrokerContext, 'authorizer' | 'config' | 'image'>;

/**
 * Whether the sender may write with a broker's privileges. Without an authorizer, every client has the ClusterAction
 * permission, so a broker proves its identity with its incarnation ID (see `sendBatch`).
 */
export function isProvenBroker(broker: Broker, context: RequestContext, incarnationId: string | null): boolean {
  const { brokerClaim, listenerName } = context;
  if (brokerClaim === null || brokerClaim.purpose !== null) return false;
  if (listenerName !== broker.config.interBrokerListenerName && listenerName !== OWN_LISTENER) return false;
  if (broker.authorizer !== null) return mayDoToCluster(broker, context, AclOperation.CLUSTER_ACTION);
  return incarnationId === broker.image().brokers.get(brokerClaim.nodeId)?.incarnationId;
}

/** Whether diagnostics should ignore the sender. This needs no proof, so it must never grant anything. */
export function isLikelyBroker({ authorizer, config, image }: Broker, context: RequestContext): boolean {
  const { brokerClaim, listenerName, session } = context;
  if (brokerClaim === null || listenerName !== config.interBrokerListenerName) return false;
  const { nodeId, isApacheKafka } = brokerClaim;
  const isPeer = isApacheKafka && nodeId !== config.nodeId && image().brokers.has(nodeId);
  if (session.softwareName !== SOFTWARE_NAME && !isPeer) return false;
  return (
    session.sasl?.isComplete === false ||
    wouldAllow(authorizer, context, AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME)
  );
}
