import { createContext, Fragment, useContext, useState } from 'react';
import type { FindingAction } from '../../protocol/samsa/advice.ts';
import { isOrdinary } from '../../protocol/samsa/finding-codes.ts';
import { type ApplicationFinding, listFindings } from '../api/diagnostics.ts';
import { href } from '../app/navigation.ts';
import { type LoadState, useLoaded } from '../app/use-loaded.ts';
import { counted } from '../format/numbers.ts';
import { VisibleText } from '../parts/visible-text.tsx';
import { FindingCard } from './finding-card.tsx';
import { SkipRecord } from './skip-record.tsx';
import { TITLES, worstFirst } from './titles.ts';

const REFRESH_MS = 3000;

export const FindingsContext = createContext<Partial<LoadState<readonly ApplicationFinding[]>>>({});

/** Polls the findings for the layout that all pages share. */
export function useLoadedFindings(): LoadState<readonly ApplicationFinding[]> {
  return useLoaded('findings', (signal) => listFindings(signal).then(worstFirst), REFRESH_MS);
}

interface Subject {
  readonly group?: string;
  readonly topic?: string;
}

/** The current findings about a group or topic, or all of them. The worst come first. */
export function useFindings(
  { group, topic }: Subject = {},
  { withOrdinary = false } = {},
): readonly ApplicationFinding[] {
  return (useContext(FindingsContext).data ?? []).filter(
    ({ code, groupId, topics }) =>
      (withOrdinary || !isOrdinary(code)) &&
      (group === undefined || groupId === group) &&
      (topic === undefined || topics.includes(topic)),
  );
}

function summaryOf(findings: readonly ApplicationFinding[]): string {
  const warnings = findings.filter(({ status }) => status === 'warning').length;
  return warnings > 0 ? counted(warnings, 'warning') : counted(findings.length, 'note');
}

/** A badge for a group or topic that has findings. */
export function FindingsMark(subject: Subject) {
  const findings = useFindings(subject);
  if (findings.length === 0) return null;
  return (
    <span className="badge mark warning" title={findings[0]!.text}>
      {summaryOf(findings)}
    </span>
  );
}

/** A dot for the navigation, which has no room for a count on a phone. It leaves the name of its link unchanged. */
export function FindingsDot() {
  const findings = useFindings();
  return findings.length === 0 ? null : <span className="findings-dot" title={summaryOf(findings)} aria-hidden />;
}

/** A one-line banner with the most important finding. */
export function FindingsBanner() {
  const findings = useFindings();
  if (findings.length === 0) return null;
  return (
    <p className="alarm warning">
      <strong>{TITLES[findings[0]!.code]}:</strong> <VisibleText text={findings[0]!.text} />{' '}
      <a href={href(['findings'])}>
        {findings.length === 1 ? 'Show the finding' : `Show all ${findings.length} findings`}
      </a>
    </p>
  );
}

function keyOf({ code, groupId, transactionalId, clientId, topic, partition, text }: ApplicationFinding): string {
  return [code, groupId ?? transactionalId ?? clientId ?? text, topic, partition].join();
}

interface ApplicationFindingsProps {
  readonly findings: readonly ApplicationFinding[];
}

/** Lists likely mistakes in applications, each with its fix and a link to the record that it concerns. */
export function ApplicationFindings({ findings }: ApplicationFindingsProps) {
  // The dialog outlives its finding, which may clear when the user stops the consumer.
  const [skipping, setSkipping] = useState<FindingAction>();
  if (findings.length === 0 && skipping === undefined) return null;
  const card = (each: ApplicationFinding) => <FindingCard key={keyOf(each)} finding={each} onSkip={setSkipping} />;
  // Some findings repeat for each partition, and would push the rest of the page off the screen.
  const byCause = Map.groupBy(findings, (each) => keyOf({ ...each, partition: null }));
  return (
    <section className="finding-cards" aria-label="Findings">
      {Array.from(byCause, ([key, [first, ...others]]) => (
        <Fragment key={key}>
          {card(first!)}
          {others.length > 0 && (
            <details>
              <summary>{counted(others.length, 'similar finding')}</summary>
              <div className="finding-cards">{others.map(card)}</div>
            </details>
          )}
        </Fragment>
      ))}
      {skipping !== undefined && <SkipRecord record={skipping} onClose={() => setSkipping(undefined)} />}
    </section>
  );
}
