/** Reads what the brokers know about applications (ADR 0135). Apache Kafka's brokers report nothing. */

import { KafkaError } from '../../../protocol/errors.ts';
import {
  type ApplicationFinding,
  type ConnectedClient,
  mergeClients,
  mergeFindings,
  type TracedRequest,
  type TraceFilter,
} from '../../../protocol/samsa/diagnostics.ts';
import { DESCRIBE_CLIENTS } from '../../../protocol/samsa/schema/describe-clients.ts';
import { DESCRIBE_FINDINGS, findingFromWire } from '../../../protocol/samsa/schema/describe-findings.ts';
import { type GroupFetcher, READ_TRACE, tracedFromWire } from '../../../protocol/samsa/schema/read-trace.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import type { Cluster } from '../cluster.ts';
import { findGroupOnce } from '../groups/groups.ts';
import { fromBrokers } from './reports.ts';
import { sendIfSupported } from './send.ts';

/** Longer than a broker waits for other brokers. */
const TIMEOUT_MS = 4000;
/** A trace must go on while its group has no coordinator. */
const MEMBERS_TIMEOUT_MS = 1000;
/** The requests that `findGroupOnce` sends. */
const GROUP_LOOKUPS = /^(FindCoordinator|DescribeGroups|\w+GroupDescribe)$/;

/**
 * The findings that the user may see, from every broker that responds.
 * @param brokers the IDs of the brokers to ask; by default, all live brokers
 */
export async function applicationFindings(cluster: Cluster, brokers?: Iterable<number>): Promise<ApplicationFinding[]> {
  const responses = await fromBrokers(cluster, { timeoutMs: TIMEOUT_MS, brokers }, (id) =>
    sendIfSupported(cluster, id, DESCRIBE_FINDINGS, {}),
  );
  return mergeFindings(responses.flatMap(({ report }) => report?.findings.map(findingFromWire) ?? []));
}

/** Rejects unless the user may describe the cluster. */
export async function connectedClients(cluster: Cluster): Promise<ConnectedClient[]> {
  const responses = await askAll(cluster, (id) => sendIfSupported(cluster, id, DESCRIBE_CLIENTS, {}));
  return mergeClients(responses.flatMap(({ report }) => report.clients));
}

export interface ClusterTracePage {
  /** In order of completion. */
  readonly requests: readonly TracedRequest[];
  /** Pass this to the next call: `NODE:SEQUENCE` for each broker, separated by commas. */
  readonly cursor: string;
  readonly hasGaps: boolean;
}

/**
 * Returns the requests since the call that returned `cursor`, or none without it. Brokers record for ten seconds after
 * each call. Rejects unless the user may alter the cluster.
 */
export async function readTrace(cluster: Cluster, filter: TraceFilter, cursor = ''): Promise<ClusterTracePage> {
  const positions = new Map<number, number>();
  for (const [, id, sequence] of cursor.matchAll(/\b(\d+):(\d+)/g)) positions.set(Number(id), Number(sequence));
  const { groupId } = filter;
  const isOwnLookup = ({ api, client }: TracedRequest): boolean =>
    groupId !== undefined && client.clientId === cluster.config.clientId && GROUP_LOOKUPS.test(api);

  const { ends, fetchers } = groupId === undefined ? {} : await fetchersOf(cluster, { ...filter, groupId });
  const read = (id: number) =>
    sendIfSupported(cluster, id, READ_TRACE, { ...filter, fetchers, after: positions.get(id) });
  const pages = await askAll(cluster, read, ends?.keys());

  const requests: TracedRequest[] = [];
  for (const { id, report } of pages) {
    const next = Math.min(report.next, ends?.get(id) ?? report.next);
    positions.set(id, next);
    requests.push(...report.requests.filter(({ sequence }) => sequence <= next).map(tracedFromWire));
  }
  return {
    requests: requests.filter((request) => !isOwnLookup(request)).sort((a, b) => a.timestampMs - b.timestampMs),
    cursor: Array.from(positions, (position) => position.join(':')).join(),
    hasGaps: pages.some(({ report }) => report.hasGaps),
  };
}

/**
 * Only the group's coordinator knows its members, but they fetch from every broker. `ends` has the last sequence number
 * of each broker from before the members were listed. Later requests may come from a member that is not in the list.
 */
async function fetchersOf(cluster: Cluster, filter: TraceFilter & { readonly groupId: string }) {
  const starts = await askAll(cluster, (id) => sendIfSupported(cluster, id, READ_TRACE, filter));
  const all: GroupFetcher[] = starts.flatMap(({ report }) => report.fetchers);

  const finding = findGroupOnce(cluster, filter.groupId).then(({ members }) => {
    for (const { clientId, host, topics, partitions } of members) {
      for (const topic of [...topics, ...partitions.map((each) => each.topic)]) {
        all.push({ clientId, host: host.replace(/^\//, ''), topic });
      }
    }
  });
  await waitAtMost(cluster.ports.clock, MEMBERS_TIMEOUT_MS, Promise.allSettled([finding]));

  const distinct = new Map(all.map((each) => [`${each.host} ${each.topic} ${each.clientId}`, each]));
  return { ends: new Map(starts.map(({ id, report }) => [id, report.next])), fetchers: [...distinct.values()] };
}

/** Skips brokers that do not respond. Rejects if none does. */
async function askAll<Result>(
  cluster: Cluster,
  ask: (id: number) => Promise<Result | null>,
  brokers?: Iterable<number>,
) {
  let failure: unknown = new KafkaError(
    'UNSUPPORTED_VERSION',
    'no broker reports its clients: that needs Samsa, with samsa.diagnostics set to basic or full',
  );
  const responses = await fromBrokers(cluster, { timeoutMs: TIMEOUT_MS, brokers }, (id) =>
    ask(id).catch((thrown) => {
      failure = thrown;
      return null;
    }),
  );
  const reports = responses.flatMap(({ id, report }) => (report === null ? [] : [{ id, report }]));
  if (reports.length === 0) throw failure;
  return reports;
}
