/** Answers the diagnostics queries that arrive as DescribeConfigs requests, with what the client may see. */
import { AclOperation, CLUSTER_NAME, clusterForbidden, ResourceType } from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import {
  type ApplicationFinding,
  type ConnectedClient,
  DIAGNOSTICS_KEY,
  type TraceFilter,
  type TracePage,
} from '../../../protocol/samsa/diagnostics.ts';
import type { describeConfigsRequest } from '../../../protocol/schema/32-describe-configs.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { parseRecordJson } from '../../common/collections/untrusted-json.ts';
import { type ConfigEntry, describeReport } from '../config/describe.ts';
import { mayDoToCluster } from '../handlers/access/access.ts';
import type { RequestContext } from '../handlers/request-context.ts';
import type { Authorizer } from '../security/authorizer.ts';

/** A config value has at most 32,767 bytes, and a UTF-16 code unit takes up to three. */
const VALUE_PIECES = /.{1,10000}(?<![\ud800-\udbff])/gs;

export interface Reports {
  findings(): Promise<readonly ApplicationFinding[]>;
  clients(): readonly ConnectedClient[];
  trace(filter: TraceFilter): TracePage;
  evidence(topics: readonly string[], clientIds: readonly string[]): object;
}

/** Returns the text of the query, or undefined for an ordinary DescribeConfigs request. */
export function queryIn({ resources }: Decoded<typeof describeConfigsRequest>): string | undefined {
  const [key = '', ...others] = resources[0]?.configurationKeys ?? [];
  const isQuery =
    resources.length === 1 && resources[0]!.resourceType === ConfigResourceType.BROKER && others.length === 0;
  return isQuery && key.startsWith(DIAGNOSTICS_KEY) ? key.slice(DIAGNOSTICS_KEY.length) : undefined;
}

/** Rejects with INVALID_REQUEST or CLUSTER_AUTHORIZATION_FAILED. */
export async function respond(
  query: string,
  reports: Reports,
  authorizer: Authorizer | null,
  context: RequestContext,
): Promise<ConfigEntry[]> {
  const text = JSON.stringify(await resultOf(parse(query), reports, authorizer, context));
  return (text.match(VALUE_PIECES) ?? []).map((piece) => describeReport(DIAGNOSTICS_KEY, piece));
}

async function resultOf(
  query: Readonly<Record<string, unknown>>,
  reports: Reports,
  authorizer: Authorizer | null,
  context: RequestContext,
): Promise<object> {
  const requireCluster = (operation: number): void => {
    if (!mayDoToCluster({ authorizer }, context, operation)) throw clusterForbidden();
  };
  const mayDescribe = (type: number) => (name: string | null) =>
    name === null || wouldAllow(authorizer, context, AclOperation.DESCRIBE, type, name);
  const [isTopicVisible, isGroupVisible] = [mayDescribe(ResourceType.TOPIC), mayDescribe(ResourceType.GROUP)];
  switch (query.report) {
    case 'findings':
      return (await reports.findings()).filter(({ groupId, topics, transactionalId }) =>
        groupId === null && transactionalId === null && topics.length === 0
          ? mayDescribe(ResourceType.CLUSTER)(CLUSTER_NAME)
          : isGroupVisible(groupId) &&
            topics.every(isTopicVisible) &&
            mayDescribe(ResourceType.TRANSACTIONAL_ID)(transactionalId),
      );
    case 'clients':
      requireCluster(AclOperation.DESCRIBE);
      return reports.clients().map((client) => ({
        ...client,
        produces: client.produces.filter(isTopicVisible),
        consumes: client.consumes.filter(isTopicVisible),
        groups: client.groups.filter(isGroupVisible),
      }));
    case 'trace':
      // Whoever may alter the cluster may change its ACLs, so nothing needs to be hidden from them.
      requireCluster(AclOperation.ALTER);
      return reports.trace(filterIn(query));
    case 'evidence':
      requireCluster(AclOperation.CLUSTER_ACTION);
      return reports.evidence(namesIn(query.topics), namesIn(query.clientIds));
    default:
      throw new KafkaError('INVALID_REQUEST', 'unknown diagnostics report: expected findings, clients or trace');
  }
}

/** Like `isAllowed`, but not for the audit log: omitting something from a list is not a denial. */
export function wouldAllow(
  authorizer: Authorizer | null,
  { principal, clientHost }: RequestContext,
  operation: number,
  type: number,
  name: string,
): boolean {
  return authorizer?.decide({ principal, host: clientHost.slice(1) }, operation, type, name).isAllowed ?? true;
}

function parse(query: string): Readonly<Record<string, unknown>> {
  try {
    return Object(parseRecordJson(query));
  } catch (cause) {
    throw new KafkaError('INVALID_REQUEST', 'the diagnostics query is not JSON', { cause });
  }
}

function filterIn({ clientId, topic, groupId, api, skipsIdle, after }: Readonly<Record<string, unknown>>): TraceFilter {
  const text = (value: unknown) => (typeof value === 'string' ? value : undefined);
  return {
    clientId: text(clientId),
    topic: text(topic),
    groupId: text(groupId),
    api: text(api),
    skipsIdle: skipsIdle === true,
    after: typeof after === 'number' && Number.isSafeInteger(after) && after >= 0 ? after : undefined,
  };
}

function namesIn(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((name) => typeof name === 'string') : [];
}
