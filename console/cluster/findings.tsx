import { Button } from '@mantine/core';
import { useState } from 'react';
import { type Cluster, electedCount, electLeaders } from '../api/cluster.ts';
import { okIcon, warningIcon } from '../app/icons.tsx';
import { canWrite } from '../app/mode.ts';
import { notify } from '../app/notices.tsx';
import { counted } from '../format/numbers.ts';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { SuggestedCommands } from '../parts/suggested-commands.tsx';

interface FindingsProps {
  readonly cluster: Cluster;
  readonly onChanged: () => void;
}

/**
 * Lists each root cause with its remedy, followed by the problems that it causes. All checks that passed are summarized
 * on one line.
 */
export function Findings({ cluster: { findings, nodes }, onChanged }: FindingsProps) {
  const [isElecting, setElecting] = useState(false);
  const failing = findings.filter(({ status }) => status !== 'ok');
  const passing = findings.filter(({ status }) => status === 'ok').map(({ text }) => text);
  const misplaced = nodes.reduce((sum, { couldLead }) => sum + couldLead, 0);
  return (
    <section className="findings" aria-label="Health" aria-live="polite">
      {failing.map(({ status, text, advice, commands = [], isConsequence }) => (
        <div key={text} className={`finding ${status}${isConsequence ? ' consequence' : ''}`}>
          <span role="img" aria-label={isConsequence ? `resulting ${status}` : status}>
            {warningIcon}
          </span>
          <div>
            <p className="sentence">{text}</p>
            {advice !== undefined && <p className="muted">{advice}</p>}
            <SuggestedCommands commands={commands} />
          </div>
        </div>
      ))}
      {passing.length > 0 && (
        <div className="finding ok">
          <span>{okIcon}</span>
          <p className="sentence">{passing.join('; ')}</p>
        </div>
      )}
      {misplaced > 0 && (
        <div className="finding">
          <span />
          <p className="muted">{counted(misplaced, 'partition')} not on the preferred leader.</p>
          {canWrite && (
            <Button variant="default" size="compact-sm" onClick={() => setElecting(true)}>
              Balance leaders
            </Button>
          )}
        </div>
      )}
      {isElecting && (
        <PlanDialog
          title="Balance leaders"
          verb="Move leaders"
          send={(confirmation) => electLeaders({}, confirmation)}
          onApplied={(response) => {
            notify(`Moved ${counted(electedCount(response), 'leader')}`);
            onChanged();
          }}
          onClose={() => setElecting(false)}
        />
      )}
    </section>
  );
}
