/**
 * Finds reassignments that would delete the last copy of a partition's oldest records. Samsa's controller would keep
 * them waiting, and Apache Kafka's would complete them (ADR 0161).
 */
import type { Cluster } from '../client/cluster.ts';
import { fromBrokers, readReport } from '../client/samsa/reports.ts';
import type { Move } from './balancer/layout.ts';

const TIMEOUT_MS = 5_000;

type Change = Pick<Move, 'topic' | 'partition' | 'from' | 'to'>;

/** Returns why a move must not start, given its partition's leader and ISR, or undefined if it keeps all records. */
type LastCopyCheck = (move: Change, leader: number, isr: readonly number[]) => string | undefined;

/** Asks the live brokers that host the partitions of these moves which records they lack. */
export async function lastCopyCheck(
  cluster: Cluster,
  moves: readonly Change[],
  isLive: (id: number) => boolean,
): Promise<LastCopyCheck> {
  const brokers = new Set(moves.flatMap((move) => (removedBy(move).length > 0 ? move.from.filter(isLive) : [])));
  // On a shared connection, a request to an unresponsive broker would block all later requests.
  const child = cluster.createChild();
  const ask = async (id: number) => (await child.retrying(() => readReport(child, id, 'missingHeads'))) ?? [];
  const responses = await fromBrokers(child, { timeoutMs: TIMEOUT_MS, brokers }, ask).finally(() => child.close());
  const reports = new Map(responses.map(({ id, report }) => [id, report]));

  return (move, leader, isr) => {
    const { topic, partition, from, to } = move;
    const missingBelow = (id: number): number =>
      reports.get(id)?.find((each) => each.topic === topic && each.partition === partition)?.firstOffset ?? 0;

    // A new replica gets the records that the leader has.
    const sources = to.map((id) => (from.includes(id) ? id : leader));
    const inSync = sources.filter((id) => isr.includes(id));
    const kept = inSync.length > 0 ? inSync : sources;
    const removed = removedBy(move).filter((id) => !kept.includes(id));
    if (removed.length === 0) return undefined;

    const [best] = kept.filter((id) => reports.get(id) !== null).sort((a, b) => missingBelow(a) - missingBelow(b));
    if (best === undefined) {
      return `broker ${kept[0]} did not report whether it has all records. Check that it responds, and that you have DescribeConfigs on the cluster`;
    }

    const better = removed.find((id) => missingBelow(id) < missingBelow(best));
    if (better === undefined) return undefined;
    return `broker ${best} lacks the records below offset ${missingBelow(best)}, and broker ${better} may have the only copy. Keep that replica, or delete those records first`;
  };
}

function removedBy({ from, to }: Change): number[] {
  return from.filter((id) => !to.includes(id));
}
