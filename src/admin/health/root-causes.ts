/** Groups findings by their root cause. */
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';

/** The values of `Finding.cause`. Brokers that are down share one cause, since they often fail together. */
export const CAUSES = {
  down: 'brokers-down',
  noQuorum: 'no-quorum',
  reassigning: 'reassigning',
  reportsDenied: 'reports-denied',
  unresponsive: (broker: number) => `broker-${broker}-unresponsive`,
  logDirOffline: (broker: number) => `broker-${broker}-log-dir-offline`,
  lagging: (broker: number) => `broker-${broker}-lagging`,
} as const;

/** Whether a finding makes `samsa cluster` and `samsa doctor` exit with 1. A broker that is down does, even as a warning. */
export function isFailing({ status, cause }: { readonly status: string; readonly cause?: string }): boolean {
  return status === 'problem' || cause === CAUSES.down;
}

/**
 * Sorts findings so that each root cause directly precedes its consequences, and gives the root cause the most severe
 * status in its group. Findings about brokers that are down come first, then other problems, then the rest in their
 * original order. If several findings name the same cause, the first one is treated as the root cause.
 */
export function byRootCause(findings: readonly Finding[]): Finding[] {
  const groups = [...Map.groupBy(findings, (finding) => finding.cause ?? finding).values()].map(rootFirst);
  const rank = ([root]: readonly Finding[]): number =>
    root?.cause === CAUSES.down ? 0 : root?.status === 'problem' ? 1 : 2;
  return groups.sort((a, b) => rank(a) - rank(b)).flat();
}

function rootFirst(group: readonly Finding[]): Finding[] {
  const root = group.find(({ isConsequence }) => isConsequence !== true) ?? group[0]!;
  const isProblem = ({ status }: Finding): boolean => status === 'problem';
  const consequences = group.filter((each) => each !== root).sort((a, b) => +isProblem(b) - +isProblem(a));
  const { isConsequence: _, ...rest } = root;
  return [
    { ...rest, status: consequences.some(isProblem) ? 'problem' : root.status },
    ...consequences.map((each) => ({ ...each, isConsequence: true })),
  ];
}
