/**
 * StreamsGroupHeartbeat: maintains streams group membership (KIP-1071). Creates missing internal topics as the client's
 * principal.
 */

import { AclOperation } from '../../../protocol/acls.ts';
import { STREAMS_GROUP_HEARTBEAT } from '../../../protocol/schema/88-streams-group-heartbeat.ts';
import { someOf } from '../../common/text/wording.ts';
import type { StreamsOutcome } from '../coordinator/group/streams/request.ts';
import { isStatus, shortened } from '../coordinator/group/streams/status.ts';
import { checkedTopics } from '../coordinator/group/streams/topology.ts';
import { checkSubscriptionAccess, mayDoToCluster, mayDoToTopic } from './access/access.ts';
import { checkStreamsProtocol } from './access/group-protocol.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';

const FIRST_VERSION_WITH_MISSING_TAGS = 1;
/** The maximum number of topics that a status message lists when topic creation fails. */
const MAX_NAMED = 3;

export const streamsGroupHeartbeat = handler({
  api: STREAMS_GROUP_HEARTBEAT,
  access: { group: 'READ' },

  async handle(request, context, broker) {
    checkStreamsProtocol(broker);
    const topics = request.topology === null ? [] : checkedTopics(request.topology);
    const checking = checkSubscriptionAccess(broker, context, topics);
    if (checking !== undefined) await checking;
    const outcome = await broker.groups.streamsHeartbeat(request, {
      clientId: context.clientId,
      clientHost: context.clientHost,
      knowsMissingTags: context.apiVersion >= FIRST_VERSION_WITH_MISSING_TAGS,
    });
    const { response, missingTopics, longestIntervalMs } = outcome;
    const obstacle = missingTopics.length === 0 ? null : createMissing(outcome, context, broker);
    if (obstacle === null) return response;
    const status = response.status.map((each) =>
      isStatus(each, 'MISSING_INTERNAL_TOPICS')
        ? { ...each, statusDetail: shortened(`${each.statusDetail}; ${obstacle}`) }
        : each,
    );
    // The missing internal topics cannot be created, so the group will not become stable soon. Use the longest
    // heartbeat interval.
    return { ...response, status, heartbeatIntervalMs: longestIntervalMs };
  },

  failed: (_request, { errorCode, message }) => ({ errorCode, errorMessage: shortened(message) }),
});

/** Starts creating the missing topics. Returns the reason if creation is already known to fail, otherwise null. */
function createMissing(
  { missingTopics, longestIntervalMs }: StreamsOutcome,
  context: RequestContext,
  broker: BrokerContext,
): string | null {
  if (!mayDoToCluster(broker, context, AclOperation.CREATE)) {
    const names = missingTopics.map(({ name }) => name);
    const forbidden = names.filter((name) => !mayDoToTopic(broker, context, AclOperation.CREATE, name));
    if (forbidden.length > 0) {
      return `the application needs an ACL that allows CREATE on ${someOf(forbidden, MAX_NAMED)}`;
    }
  }
  const topics = missingTopics.map(({ name, partitions, replicationFactor, topicConfigs }) => ({
    name,
    numPartitions: partitions,
    replicationFactor: replicationFactor === 0 ? -1 : replicationFactor,
    assignments: [],
    configs: topicConfigs.map(({ key, value }) => ({ name: key, value })),
  }));
  const failures = broker.clientTopics.create(topics, context, 2 * longestIntervalMs);
  if (failures.length === 0) return null;
  const reasons = failures.map(({ name, message }) => `${name} (${message})`);
  return `the last attempt failed for ${someOf(reasons, MAX_NAMED)}`;
}
