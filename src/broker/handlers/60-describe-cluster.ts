/**
 * DescribeCluster (KIP-700, KIP-919): returns the brokers, or the controllers on a controller listener, with their
 * endpoints for this listener.
 */

import { AclOperation, clusterForbidden } from '../../../protocol/acls.ts';
import { EndpointType } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_CLUSTER } from '../../../protocol/schema/60-describe-cluster.ts';
import { mayDoToCluster } from './access/access.ts';
import { clusterOperations } from './access/authorized-operations.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';
import { liveBrokers } from './shared/live-brokers.ts';

const FIRST_VERSION_WITH_TYPES = 1;

export const describeCluster = handler({
  api: DESCRIBE_CLUSTER,
  access: 'byHandler',

  handle(request, context, broker) {
    const isOnController = broker.listenerType === 'controller';
    if (isOnController && !mayDoToCluster(broker, context, AclOperation.ALTER)) throw clusterForbidden();
    const { endpointType, includeFencedBrokers, includeClusterAuthorizedOperations } = request;
    checkEndpointType(endpointType, context, broker);
    const isForControllers = endpointType === EndpointType.CONTROLLER;
    const image = broker.image();
    return {
      errorCode: ErrorCode.NONE,
      endpointType,
      clusterId: image.clusterId,
      controllerId: isForControllers ? image.controllerId : broker.config.nodeId,
      brokers: isForControllers ? controllers(context, broker) : brokers(context, broker, includeFencedBrokers),
      ...(includeClusterAuthorizedOperations
        ? { clusterAuthorizedOperations: clusterOperations(broker, context) }
        : {}),
    };
  },
});

function checkEndpointType(
  wanted: number,
  { apiVersion }: RequestContext,
  { listenerType }: Pick<BrokerContext, 'listenerType'>,
): void {
  const [name] = Object.entries(EndpointType).find(([, type]) => type === wanted) ?? [];
  if (name === undefined) {
    throw new KafkaError(
      'UNSUPPORTED_ENDPOINT_TYPE',
      `EndpointType is ${wanted}; send 1 for brokers or 2 for controllers`,
    );
  }
  if (name === listenerType.toUpperCase()) return;
  throw new KafkaError(
    apiVersion < FIRST_VERSION_WITH_TYPES ? 'INVALID_REQUEST' : 'MISMATCHED_ENDPOINT_TYPE',
    `this is a ${listenerType} listener, but the client asked for ${name.toLowerCase()}s; use bootstrap.servers for brokers and bootstrap.controllers for controllers`,
  );
}

function brokers({ clientListener }: RequestContext, broker: BrokerContext, includeFenced: boolean) {
  const live = liveBrokers(broker.image(), clientListener).map(({ nodeId, host, port, rack }) => ({
    brokerId: nodeId,
    host,
    port,
    rack,
  }));
  const fenced = [...broker.image().brokers.values()]
    .filter((registration) => includeFenced && registration.fenced)
    .map(({ id, rack, endpoints }) => {
      const { host = '', port = -1 } = endpoints.find(({ name }) => name === clientListener) ?? {};
      return { brokerId: id, host, port, rack, isFenced: true };
    });
  return [...live, ...fenced];
}

function controllers({ listenerName }: RequestContext, broker: BrokerContext) {
  return [...broker.image().controllers.values()].flatMap(({ id, endpoints }) => {
    const endpoint = endpoints.find(({ name }) => name === listenerName);
    return endpoint === undefined ? [] : [{ brokerId: id, host: endpoint.host, port: endpoint.port, rack: null }];
  });
}
