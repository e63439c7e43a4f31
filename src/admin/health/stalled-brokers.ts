/** Finds out which fenced brokers are still running, but out of service because of a stalled disk (ADR 0300). */

import { KafkaError } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { DESCRIBE_BROKER_STATUS, statusFromWire } from '../../../protocol/samsa/schema/describe-broker-status.ts';
import type { describeClusterResponse } from '../../../protocol/schema/60-describe-cluster.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import type { Cluster, ClusterMetadata } from '../../client/cluster.ts';
import type { Address } from '../../client/connection/client-config.ts';
import { fromBrokers } from '../../client/samsa/reports.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { adviceLine } from '../../common/text/advice.ts';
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

/**
 * Fetches the metadata after a broker has refused it, as one with a stalled disk does. If all brokers refuse, rejects
 * with an error that names their stalled directories.
 */
export async function metadataDespiteStalls(
  cluster: Cluster,
  { clusterId, brokers }: Decoded<typeof describeClusterResponse>,
  timeoutMs: number,
): Promise<ClusterMetadata> {
  // The list may be stale, so try the fenced brokers too, but last.
  const addresses = brokers
    .toSorted((a, b) => Number(a.isFenced) - Number(b.isFenced))
    .map(({ brokerId: nodeId, host, port }) => ({ nodeId, host, port }));
  cluster.addBrokers(clusterId, addresses);

  // Each attempt goes to an address that has not refused yet.
  let refusal: unknown;
  for (let left = cluster.config.bootstrapServers.length + addresses.length; left > 0; left--) {
    try {
      return await cluster.metadata(null);
    } catch (failure) {
      if (!(failure instanceof ConnectionError)) throw failure;
      refusal = failure;
    }
  }

  const byId = new Map(addresses.map(({ nodeId, ...address }) => [nodeId, address]));
  const stalls = (await stallsOfFenced(cluster, byId, timeoutMs)).flat();
  if (stalls.length === 0) throw refusal;
  const lines = ['no broker serves clients', ...stalls.map(({ text }) => text), adviceLine(stalls[0]!)];
  throw new KafkaError('BROKER_NOT_AVAILABLE', lines.join('\n'));
}

/** Adds the stalls to `findings`. If they explain every fenced broker, they replace the advice to start those brokers. */
export function withStalls(findings: readonly Finding[], stalls: readonly (readonly Finding[])[]): Finding[] {
  if (stalls.length === 0 || stalls.some(({ length }) => length === 0)) return [...findings, ...stalls.flat()];
  return [
    ...stalls.flat().map((stall) => ({ ...stall, cause: CAUSES.down })),
    ...findings.filter(({ cause, isConsequence }) => cause !== CAUSES.down || isConsequence === true),
  ];
}
