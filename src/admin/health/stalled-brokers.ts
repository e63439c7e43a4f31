/** Finds out which fenced brokers are still running, but out of service because of a stalled disk (ADR 0300). */
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { DESCRIBE_BROKER_STATUS, statusFromWire } from '../../../protocol/samsa/schema/describe-broker-status.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Address } from '../../client/connection/client-config.ts';
import { fromBrokers } from '../../client/samsa/reports.ts';
import { CAUSES } from './root-causes.ts';

/** Most fenced brokers are really down, and waiting for them would delay every health check. */
const MAX_TIMEOUT_MS = 1_000;

/**
 * Returns the findings of each fenced broker about its stalled directories. A broker that cannot be reached has none.
 * @param fenced the addresses of the fenced brokers, by ID
 */
export async function stallsOfFenced(
  cluster: Cluster,
  fenced: ReadonlyMap<number, Address>,
  timeoutMs: number,
): Promise<(readonly Finding[])[]> {
  const child = cluster.createChild();
  const options = { brokers: fenced.keys(), timeoutMs: Math.min(timeoutMs, MAX_TIMEOUT_MS) };
  const responses = await fromBrokers(child, options, async (id) => {
    const link = await child.at(fenced.get(id)!);
    return statusFromWire(await link.send(DESCRIBE_BROKER_STATUS, { reports: ['stalls'] })).stalls;
  }).finally(() => child.close());
  return responses.map(({ report }) => report ?? []);
}

/** Adds the stalls to `findings`. If they explain every fenced broker, they replace the advice to start those brokers. */
export function withStalls(findings: readonly Finding[], stalls: readonly (readonly Finding[])[]): Finding[] {
  if (stalls.length === 0 || stalls.some(({ length }) => length === 0)) return [...findings, ...stalls.flat()];
  return [
    ...stalls.flat().map((stall) => ({ ...stall, cause: CAUSES.down })),
    ...findings.filter(({ cause, isConsequence }) => cause !== CAUSES.down || isConsequence === true),
  ];
}
