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

type AccessChecks = Pick<HttpContext, 'checkClusterAccess' | 'checkMayWrite' | 'checkMayRead'>;

export function accessChecks(broker: Pick<NodeFacade, 'authorize'>, loginOf: HttpContext['loginOf']): AccessChecks {
  const isAllowed = (request: FastifyRequest, operation: number, resourceType: number, name: string): boolean => {
    const host = javaAddress(request.socket.remoteAddress ?? '');
    const requester = { principal: loginOf(request).principal, host };
    return broker.authorize(`${request.method} ${request.routeOptions.url}`, requester, operation, resourceType, name);
  };
  return {
    checkClusterAccess(request, operation) {
      if (!isAllowed(request, AclOperation[operation], ResourceType.CLUSTER, CLUSTER_NAME)) throw clusterForbidden();
    },
    checkMayWrite(request, topic) {
      if (!isAllowed(request, AclOperation.WRITE, ResourceType.TOPIC, topic)) throw topicForbidden(topic);
    },
    checkMayRead(request, type, name) {
      if (isAllowed(request, AclOperation.READ, ResourceType[type], name)) return;
      throw type === 'TOPIC' ? topicForbidden(name) : groupForbidden(name);
    },
  };
}
