/** Reads the status reports that Samsa brokers provide as an extension to the Kafka protocol (ADR 0054). */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import { decodeReport, REPORT_KEYS, type ReportName } from '../../../protocol/samsa/broker-reports.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import type { Cluster } from '../cluster.ts';
import { describeConfigs } from '../resources/configs.ts';

/**
 * Queries the given brokers (default: all live brokers) and returns their reports, sorted by broker ID. A report is
 * null if its broker fails or times out.
 */
export async function fromBrokers<T>(
  cluster: Cluster,
  { timeoutMs, brokers }: { readonly timeoutMs: number; readonly brokers?: Iterable<number> | undefined },
  ask: (id: number) => Promise<T>,
): Promise<{ readonly id: number; readonly report: T | null }[]> {
  const ids = [...(brokers ?? (await cluster.metadata([])).brokers.map(({ nodeId }) => nodeId))].sort((a, b) => a - b);
  const late = new AbortController();
  const timer = cluster.ports.clock.after(timeoutMs, () => late.abort(new Error('the broker did not respond')));
  const responses = await Promise.allSettled(ids.map((id) => unlessAborted(ask(id), late.signal)));
  timer.cancel();
  return responses.map((each, at) => ({ id: ids[at]!, report: 'value' in each ? each.value : null }));
}

/**
 * Reads one of a broker's status reports and decodes it from JSON. Resolves with null if the broker does not provide
 * that report.
 */
export async function readReport<Name extends ReportName>(cluster: Cluster, id: number, name: Name) {
  return decodeReport(name, await describeBroker(cluster, id, [REPORT_KEYS[name]]));
}

/** Reads a broker's configs and status reports in a single request. */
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
