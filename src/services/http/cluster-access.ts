import type { FastifyRequest } from 'fastify';
import {
  AclOperation,
  CLUSTER_NAME,
  clusterForbidden,
  groupForbidden,
  ResourceType,
  topicForbidden,
} from '../../../protocol/acls.ts';
import type { NodeFacade } from '../../broker/node/facade.ts';
import { javaAddress } from '../../common/platform/network/ip-address.ts';
import type { HttpContext } from './context.ts';

/**
 * Throws CLUSTER_AUTHORIZATION_FAILED. DescribeQuorum would make the same check, but it needs an active controller, and
 * metrics matter most when there is none.
 */
export function checkMayDescribeCluster(
  request: FastifyRequest,
  context: Pick<HttpContext, 'loginOf'>,
  broker: Pick<NodeFacade, 'authorize'>,
): void {
  checkMayDoToCluster(request, context, broker, AclOperation.DESCRIBE);
}

/** Throws CLUSTER_AUTHORIZATION_FAILED. */
export function checkMayDoToCluster(
  request: FastifyRequest,
  context: Pick<HttpContext, 'loginOf'>,
  broker: Pick<NodeFacade, 'authorize'>,
  operation: (typeof AclOperation)['DESCRIBE' | 'ALTER'],
): void {
  if (!isAllowed(request, context, broker, operation, ResourceType.CLUSTER, CLUSTER_NAME)) throw clusterForbidden();
}

/** Throws TOPIC_AUTHORIZATION_FAILED. */
export function checkMayWriteTopic(
  request: FastifyRequest,
  context: Pick<HttpContext, 'loginOf'>,
  broker: Pick<NodeFacade, 'authorize'>,
  topic: string,
): void {
  if (!isAllowed(request, context, broker, AclOperation.WRITE, ResourceType.TOPIC, topic)) throw topicForbidden(topic);
}

/** Throws TOPIC_AUTHORIZATION_FAILED or GROUP_AUTHORIZATION_FAILED. */
export function checkMayRead(
  request: FastifyRequest,
  context: Pick<HttpContext, 'loginOf'>,
  broker: Pick<NodeFacade, 'authorize'>,
  type: 'TOPIC' | 'GROUP',
  name: string,
): void {
  if (isAllowed(request, context, broker, AclOperation.READ, ResourceType[type], name)) return;
  throw type === 'TOPIC' ? topicForbidden(name) : groupForbidden(name);
}

function isAllowed(
  request: FastifyRequest,
  context: Pick<HttpContext, 'loginOf'>,
  broker: Pick<NodeFacade, 'authorize'>,
  operation: number,
  resourceType: number,
  name: string,
): boolean {
  const host = javaAddress(request.socket.remoteAddress ?? '');
  const requester = { principal: context.loginOf(request).principal, host };
  return broker.authorize(`${request.method} ${request.routeOptions.url}`, requester, operation, resourceType, name);
}
