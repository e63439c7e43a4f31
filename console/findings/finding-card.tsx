import { COMMAND } from '../../src/common/collections/advice.ts';
import type { ApplicationFinding } from '../api/diagnostics.ts';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { CopyButton } from '../parts/copy-button.tsx';
import { OpenButton } from '../parts/danger.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import type { StuckRecord } from './skip-record.tsx';
import { TITLES } from './titles.ts';

interface FindingCardProps {
  readonly finding: ApplicationFinding;
  readonly onSkip: (record: StuckRecord) => void;
}

export function FindingCard({ finding, onSkip }: FindingCardProps) {
  const { code, status, text, advice, groupId, topic, partition, offset } = finding;
  const stuck = stuckRecordOf(finding);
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
      <div className="advice">{advice.split(COMMAND).map(advicePart)}</div>
      <footer>
        {canWrite && stuck !== undefined && (
          <OpenButton size="compact-sm" isDangerous onClick={() => onSkip(stuck)}>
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
      </footer>
    </article>
  );
}

/** The broker advises a reset past a record only if it has evidence against that record. */
function stuckRecordOf({ advice, groupId, topic, partition, offset }: ApplicationFinding): StuckRecord | undefined {
  if (offset === null || !advice.includes(' group reset ')) return undefined;
  return { group: groupId!, topic: topic!, partition: partition!, offset };
}

/** Renders one part of an advice that was split on `COMMAND`. The parts at odd indexes are commands. */
function advicePart(part: string, at: number) {
  if (at % 2 === 0) return <VisibleText key={at} text={part.replace(/^\. ?/, '')} />;
  return (
    <div key={at} className="command">
      <code>
        <VisibleText text={part} />
      </code>
      <CopyButton text={part} what="command" />
    </div>
  );
}
