/**
 * FindCoordinator for one or more keys (KIP-699). The first request creates the coordinator's internal topic and waits
 * until it is ready.
 */

import { AclOperation, clusterForbidden, groupForbidden } from '../../../protocol/acls.ts';
import { CoordinatorType } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { FIND_COORDINATOR } from '../../../protocol/schema/10-find-coordinator.ts';
import { coordinatorKey, parseCoordinatorKey } from '../coordinator/share/coordinator-key.ts';
import { checkTransactionalIdAccess, mayActAsNode, mayDoToGroup } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';
import { liveBrokers } from './shared/live-brokers.ts';

const FIRST_BATCHED_VERSION = 4;
const FIRST_SHARE_VERSION = 6;

export const findCoordinator = handler({
  api: FIND_COORDINATOR,
  access: 'byHandler',
  pieces: [{ entries: ['coordinatorKeys'], responses: ['coordinators'] }],

  async handle(request, context, broker) {
    const isInterBroker = request.keyType === CoordinatorType.SHARE && context.apiVersion >= FIRST_SHARE_VERSION;
    if (isInterBroker && !mayActAsNode(broker, context)) throw clusterForbidden();
    // Wait until the earlier requests on this connection have been responded to before looking up the coordinator, so
    // that the result is not stale when it is sent.
    if (!(await context.whenResponseIsNext())) return null;
    if (context.apiVersion < FIRST_BATCHED_VERSION) {
      // In the single-key versions, Kafka sets the error message to "NONE" on success.
      return { errorMessage: 'NONE', ...(await find(request.keyType, request.key, context, broker)) };
    }
    const coordinators = await Promise.all(
      request.coordinatorKeys.map(async (key) => ({ key, ...(await find(request.keyType, key, context, broker)) })),
    );
    return { coordinators };
  },

  failed(request, { errorCode, message }, { apiVersion }) {
    const failure = { errorCode, errorMessage: message, nodeId: -1, host: '', port: -1 };
    if (apiVersion < FIRST_BATCHED_VERSION) return failure;
    return { coordinators: request.coordinatorKeys.map((key) => ({ key, ...failure })) };
  },
});

async function find(keyType: number, key: string, context: RequestContext, broker: BrokerContext) {
  const { clientListener } = context;
  try {
    if (keyType === CoordinatorType.GROUP && !mayDoToGroup(broker, context, AclOperation.DESCRIBE, key)) {
      throw groupForbidden(key);
    }
    if (keyType === CoordinatorType.TRANSACTION) {
      checkTransactionalIdAccess(broker, context, AclOperation.DESCRIBE, key);
    }
    const found = broker.coordinators.ofKeyType(keyType);
    if (found === undefined) throw new KafkaError('INVALID_REQUEST', `unsupported coordinator type ${keyType}`);
    const canonical = keyType === CoordinatorType.SHARE ? shareKey(key, context) : key;
    const { topic, coordinator } = found;
    await broker.topics.ensureInternal(topic.name, canonical);
    const partition = broker.image().topicsByName.get(topic.name)?.partitions.get(coordinator.partitionFor(canonical));
    const node = liveBrokers(broker.image(), clientListener).find(({ nodeId }) => nodeId === partition?.leader);
    if (node === undefined) {
      throw new KafkaError('COORDINATOR_NOT_AVAILABLE', `the ${topic.name} partition for this key has no leader`);
    }
    const { nodeId, host, port } = node;
    return { errorCode: ErrorCode.NONE, nodeId, host, port };
  } catch (thrown) {
    const { errorCode, message } = toKafkaError(thrown);
    return { errorCode, errorMessage: message, nodeId: -1, host: '', port: -1 };
  }
}

/** Returns the canonical form of a share coordinator key, which is hashed to select the state partition. */
function shareKey(text: string, { apiVersion }: RequestContext): string {
  if (apiVersion < FIRST_SHARE_VERSION) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `share coordinators need version ${FIRST_SHARE_VERSION} of FindCoordinator`,
    );
  }
  const key = parseCoordinatorKey(text);
  if (key === null) throw new KafkaError('INVALID_REQUEST', `${text} does not have the form groupId:topicId:partition`);
  return coordinatorKey(key);
}
