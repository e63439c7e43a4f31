import { type ApplicationFinding, listFindings } from '../api/diagnostics.ts';
import { helpIcon, warningIcon } from '../app/icons.tsx';
import { href } from '../app/navigation.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { VisibleText } from '../parts/visible-text.tsx';

const REFRESH_MS = 3000;

/** The current findings. Empty until they have loaded, or if they cannot be. */
export function useFindings(): readonly ApplicationFinding[] {
  return useLoaded('findings', listFindings, REFRESH_MS).data ?? [];
}

export function hasWarning(findings: readonly ApplicationFinding[], group: string): boolean {
  return findings.some(({ groupId, status }) => groupId === group && status === 'warning');
}

interface ApplicationFindingsProps {
  readonly findings: readonly ApplicationFinding[];
}

/** Lists likely mistakes in applications, each with its fix and a link to the record that it concerns. */
export function ApplicationFindings({ findings }: ApplicationFindingsProps) {
  if (findings.length === 0) return null;
  return (
    <section className="findings" aria-label="Findings">
      {findings.map(({ code, status, text, advice, groupId, clientId, topic, partition, offset }) => (
        <div key={[code, groupId, clientId, topic ?? text, partition].join()} className={`finding ${status}`}>
          <span role="img" aria-label={status}>
            {status === 'warning' ? warningIcon : helpIcon}
          </span>
          <div>
            <p className="sentence verbatim">
              <VisibleText text={text} />
            </p>
            <p className="muted">
              <VisibleText text={advice} />
            </p>
            {topic !== null && offset !== null && code !== 'deleted-before-read' && (
              <a href={href(['topics', topic], { message: `${partition}:${offset}` })}>Show the record</a>
            )}
          </div>
        </div>
      ))}
    </section>
  );
}
