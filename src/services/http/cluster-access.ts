import type { FastifyRequest } from 'fastify';
import {
  AclOperation,
  CLUSTER_NAME,
  clusterForbidden,
  groupForbidden,
  ResourceType,
  topicForbidden,
} from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { NodeFacade } from '../../broker/node/facade.ts';
import type { HttpContext } from './context.ts';
import { addressOf } from './server/authentication.ts';

type AccessChecks = Pick<HttpContext, 'checkClusterAccess' | 'checkMayWrite' | 'checkMayRead' | 'checkMayUseConsumer'>;

export function accessChecks(
  broker: Pick<NodeFacade, 'authorize' | 'hasSameAcls'>,
  loginOf: HttpContext['loginOf'],
): AccessChecks {
  const isAllowed = (request: FastifyRequest, operation: number, resourceType: number, name: string): boolean => {
    const requester = { principal: loginOf(request).principal, host: addressOf(request.socket) };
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
    checkMayUseConsumer(request, address) {
      const host = addressOf(request.socket);
      if (broker.hasSameAcls(loginOf(request).principal, host, address)) return;
      throw new KafkaError(
        'GROUP_AUTHORIZATION_FAILED',
        `not authorized to use this consumer from ${host}, which has different ACLs than the address that created it: send the request from that address`,
      );
    },
  };
}
