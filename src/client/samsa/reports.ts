/** Reads the status reports that Samsa brokers provide as an extension to the Kafka protocol (ADR 0200). */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { BrokerStatus, ReportName } from '../../../protocol/samsa/broker-reports.ts';
import { DESCRIBE_BROKER_STATUS, statusFromWire } from '../../../protocol/samsa/schema/describe-broker-status.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Cluster } from '../cluster.ts';
import { describeConfigs } from '../resources/configs.ts';
import { sendIfSupported } from './send.ts';

export interface BrokerResponse<T> {
  readonly id: number;
  readonly report: T | null;
  readonly failure?: unknown;
}

/**
 * Queries the given brokers (default: all live brokers) and returns their reports, sorted by broker ID. A report is
 * null if its broker fails or times out, and `failure` then says why.
 */
export async function fromBrokers<T>(
  cluster: Cluster,
  { timeoutMs, brokers }: { readonly timeoutMs: number; readonly brokers?: Iterable<number> | undefined },
  ask: (id: number) => Promise<T>,
): Promise<BrokerResponse<T>[]> {
  const ids = [...(brokers ?? (await cluster.metadata([])).brokers.map(({ nodeId }) => nodeId))].sort((a, b) => a - b);
  const late = new AbortController();
  const timer = cluster.ports.clock.after(timeoutMs, () =>
    late.abort(new ConnectionError('the broker did not respond')),
  );
  const responses = await Promise.allSettled(ids.map((id) => unlessAborted(ask(id), late.signal)));
  timer.cancel();
  return responses.map((each, at) =>
    'value' in each ? { id: ids[at]!, report: each.value } : { id: ids[at]!, report: null, failure: each.reason },
  );
}

/** Reads some of a broker's status reports. Resolves with null if the broker is not Samsa. */
export async function readReports<Name extends ReportName>(
  cluster: Cluster,
  id: number,
  reports: readonly Name[],
): Promise<Pick<BrokerStatus, Name> | null> {
  const response = await sendIfSupported(cluster, id, DESCRIBE_BROKER_STATUS, { reports });
  return response && statusFromWire(response);
}

/** Resolves with null if the broker does not provide the report. */
export async function readReport<Name extends ReportName>(
  cluster: Cluster,
  id: number,
  name: Name,
): Promise<BrokerStatus[Name] | null> {
  return (await readReports(cluster, id, [name]))?.[name] ?? null;
}

/** Whether the first broker in the metadata is Samsa. Rejects if it is, but the user may not describe its configs. */
export async function isSamsaCluster(cluster: Cluster): Promise<boolean> {
  const [first] = (await cluster.metadata([])).brokers;
  return first !== undefined && (await readReports(cluster, first.nodeId, [])) !== null;
}

/** Reads some of a broker's configs. */
export function describeBroker(cluster: Cluster, id: number, keys: readonly string[]) {
  return describeConfigs(cluster, { type: ConfigResourceType.BROKER, name: String(id) }, { keys });
}

/** Like `describeBroker` for several brokers, sorted by ID. A broker that fails or times out has no configs. */
export async function configsOfBrokers(
  cluster: Cluster,
  brokers: readonly number[],
  keys: readonly string[],
  timeoutMs: number,
) {
  const responses = await fromBrokers(cluster, { timeoutMs, brokers }, (id) => describeBroker(cluster, id, keys));
  return responses.map(({ report }) => report ?? []);
}
