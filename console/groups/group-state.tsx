import { shownState } from '../../src/client/groups/group-notes.ts';
import { useFindings } from '../findings/application-findings.tsx';

interface GroupStateProps {
  readonly group: string;
  readonly state: string;
}

/** Shows a Kafka group state in lowercase words: `PreparingRebalance` becomes “preparing rebalance”. */
export function GroupState({ group, state }: GroupStateProps) {
  const findings = useFindings({ group });
  const words = shownState(state, findings)
    .replace(/\B[A-Z]/g, ' $&')
    .toLowerCase();
  // A stable group can still be stuck.
  const isHealthy = findings.length === 0 && state === 'Stable';
  return <span className={isHealthy ? 'badge good' : 'badge'}>{words}</span>;
}
