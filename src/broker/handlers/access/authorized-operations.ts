/**
 * Computes the operations that a client is authorized to perform on a resource, as a bit field of Kafka's
 * `AclOperation` codes (KIP-430).
 */
import { AclOperation, CLUSTER_NAME, ResourceType } from '../../../../protocol/acls.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';
import { isAllowed } from './access.ts';

const { READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE } = AclOperation;
const { CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE } = AclOperation;

/** The operations that each type of resource supports (`AclEntry.supportedOperations`). */
const OPERATIONS: ReadonlyMap<number, readonly number[]> = new Map([
  [ResourceType.TOPIC, [READ, WRITE, CREATE, DESCRIBE, DELETE, ALTER, DESCRIBE_CONFIGS, ALTER_CONFIGS]],
  [ResourceType.GROUP, [READ, DESCRIBE, DELETE, DESCRIBE_CONFIGS, ALTER_CONFIGS]],
  [ResourceType.CLUSTER, [CREATE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE, ALTER, DESCRIBE]],
]);

export function topicOperations(broker: Pick<BrokerContext, 'authorizer'>, context: RequestContext, topic: string) {
  return allowed(broker, context, ResourceType.TOPIC, topic);
}

export function groupOperations(broker: Pick<BrokerContext, 'authorizer'>, context: RequestContext, group: string) {
  return allowed(broker, context, ResourceType.GROUP, group);
}

/**
 * Returns the operations that the client may perform on the cluster. The result is empty if the client may not describe
 * the cluster.
 */
export function clusterOperations(broker: Pick<BrokerContext, 'authorizer'>, context: RequestContext): number {
  const mayDescribe = isAllowed(broker, context, DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME);
  return mayDescribe ? allowed(broker, context, ResourceType.CLUSTER, CLUSTER_NAME) : 0;
}

function allowed(
  broker: Pick<BrokerContext, 'authorizer'>,
  context: RequestContext,
  resourceType: number,
  name: string,
): number {
  const operations = OPERATIONS.get(resourceType) ?? [];
  return operations
    .filter((operation) => isAllowed(broker, context, operation, resourceType, name))
    .reduce((bits, operation) => bits | (1 << operation), 0);
}
