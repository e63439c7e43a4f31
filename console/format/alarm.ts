import { CAUSES } from '../../src/admin/health/root-causes.ts';
import type { Cluster } from '../api/cluster.ts';

interface Alarm {
  readonly text: string;
  readonly isProblem: boolean;
}

/** Summarizes the urgent problems of a cluster in one line, or returns undefined if it has none. */
export function alarmOf(cluster: {
  readonly nodes: readonly Pick<Cluster['nodes'][number], 'id' | 'state'>[];
  readonly findings: Cluster['findings'];
}): Alarm | undefined {
  const down = cluster.nodes.filter(({ state }) => state === 'down').map(({ id }) => id);
  const problems = cluster.findings.filter(({ status }) => status === 'problem');
  const isQuorumLost = problems.some(({ cause }) => cause === CAUSES.noQuorum);
  // The line already lists the nodes that are down, so show the most serious problem that results from that instead.
  const other = problems.find(
    ({ cause, isConsequence }) => cause !== CAUSES.noQuorum && (cause !== CAUSES.down || isConsequence),
  );

  const texts = [
    isQuorumLost && 'the controller quorum is lost, so no leader can be elected',
    down.length > 0 && (down.length === 1 ? `node ${down[0]} is down` : `nodes ${down.join(', ')} are down`),
    other?.text,
  ].filter(Boolean);
  return texts.length === 0 ? undefined : { text: texts.join('; '), isProblem: isQuorumLost || other !== undefined };
}
