import type { FindingAction } from '../../protocol/samsa/advice.ts';
import type { ApplicationFinding } from '../api/diagnostics.ts';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { OpenButton } from '../parts/danger.tsx';
import { SuggestedCommands } from '../parts/suggested-commands.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { TITLES } from './titles.ts';

interface FindingCardProps {
  readonly finding: ApplicationFinding;
  readonly onSkip: (action: FindingAction) => void;
}

export function FindingCard({ finding, onSkip }: FindingCardProps) {
  const { code, status, text, advice, commands, action, clientId, groupId, topic, partition, offset } = finding;
  // Filters narrow each other, so the trace gets only one.
  const traced = groupId ? { group: groupId } : clientId ? { client: clientId } : topic && { topic };
  return (
    <article className={`finding-card is-${status}`}>
      <header>
        <h2>{TITLES[code]}</h2>
        <span className={status === 'warning' ? 'badge warning' : 'badge'}>{status}</span>
        <code className="muted">{code}</code>
      </header>
      <p>
        <VisibleText text={text} />
      </p>
      <div className="advice">
        <VisibleText text={advice} />
        <SuggestedCommands commands={commands} />
      </div>
      <footer>
        {canWrite && action?.type === 'skip-record' && (
          <OpenButton size="compact-sm" isDangerous onClick={() => onSkip(action)}>
            Skip the record
          </OpenButton>
        )}
        {topic !== null && offset !== null && code !== 'deleted-before-read' && (
          <a href={href(['topics', topic], { message: `${partition}:${offset}` })}>Show the record</a>
        )}
        {groupId !== null && <a href={href(['groups', groupId])}>Show the group</a>}
        {topic !== null && offset === null && code !== 'missing-topic' && (
          <a href={href(['topics', topic])}>Show the topic</a>
        )}
        {traced && <a href={href(['clients', 'trace'], traced)}>Trace the requests</a>}
      </footer>
    </article>
  );
}
