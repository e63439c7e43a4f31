/** Collects the health findings that brokers report about themselves. */
import { KafkaError } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import { type BrokerResponse, fromBrokers, readReports } from '../../client/samsa/reports.ts';
import { CAUSES } from './root-causes.ts';

const REPORTS = [
  'stalls',
  'partitions',
  'transactions',
  'deadLetters',
  'dataSafety',
  'incidents',
  'certificates',
  'limits',
  'configs',
  'operations',
] as const;
/** Other health checks read these and skip a broker that fails, so they are requested here to notice that failure. */
const OTHER_REPORTS = ['autoBalance', 'tier', 'mirrors'] as const;

/**
 * Returns the brokers' findings about stalled disks, offline partitions, lost records, clock jumps, certificates,
 * limits, unusable configs, hanging transactions and blocked dead letters. A report that fails is a finding too.
 */
export async function reportedFindings(
  cluster: Cluster,
  brokerIds: readonly number[],
  timeoutMs: number,
): Promise<Finding[]> {
  const responses = await fromBrokers(cluster, { timeoutMs, brokers: brokerIds }, (id) =>
    readReports(cluster, id, [...REPORTS, ...OTHER_REPORTS]),
  );
  const findings = [
    ...failedReportFindings(responses),
    ...REPORTS.flatMap((name) => responses.flatMap(({ report }) => report?.[name] ?? [])),
  ];
  // Every broker reports the same findings about the cluster's metadata.
  return [...new Map(findings.map((finding) => [JSON.stringify(finding), finding])).values()];
}

/** A finding for each broker whose report failed, because that report may have named a problem. */
function failedReportFindings(responses: readonly BrokerResponse<unknown>[]): Finding[] {
  return responses.flatMap(({ id, failure }): Finding[] => {
    if (failure === undefined) return [];
    if (failure instanceof KafkaError && failure.error === 'CLUSTER_AUTHORIZATION_FAILED') {
      const text = "the brokers' own reports, such as those of lost records, were not checked";
      const advice = 'Reading them needs DescribeConfigs on the cluster.';
      return [{ status: 'warning', text, advice, cause: CAUSES.reportsDenied }];
    }
    const reason = failure instanceof Error ? failure.message : String(failure);
    return [
      {
        status: 'problem',
        text: `the health of broker ${id} is unknown, because its report cannot be read: ${reason}`,
        advice: "Check the broker's log. If it runs another version of Samsa, use that version of this command.",
        cause: CAUSES.unresponsive(id),
      },
    ];
  });
}

/** Whether one of these brokers has not responded or its report has failed, so that nothing may be called healthy. */
export function isAnyUnknown(findings: readonly Finding[], brokerIds: Iterable<number>): boolean {
  const causes = new Set(findings.map(({ cause }) => cause));
  return causes.has(CAUSES.reportsDenied) || [...brokerIds].some((id) => causes.has(CAUSES.unresponsive(id)));
}

/**
 * Removes the findings from cluster metadata that the brokers' own findings supersede: that all partitions are healthy,
 * and the guess why a replica is offline.
 */
export function unlessSuperseded(fromMetadata: readonly Finding[], reported: readonly Finding[]): Finding[] {
  const problems = reported.filter(({ status, topics }) => status === 'problem' && topics !== undefined);
  return fromMetadata.filter(({ status, cause, isConsequence }) => {
    if (status === 'ok') return problems.length === 0;
    return cause === undefined || isConsequence === true || !problems.some((problem) => problem.cause === cause);
  });
}
