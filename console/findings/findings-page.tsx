import { useContext } from 'react';
import { PageTitle } from '../app/page-title.tsx';
import { counted } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { ApplicationFindings, FindingsContext, useFindings } from './application-findings.tsx';

export function FindingsPage() {
  const { data, failure } = useContext(FindingsContext);
  const findings = useFindings();
  const counts = ['warning', 'note'].map((status) =>
    counted(findings.filter((each) => each.status === status).length, status),
  );
  return (
    <>
      <div className="page-head">
        <PageTitle title="Findings" />
        <span className="facts">{data !== undefined && counts.join(', ')}</span>
      </div>
      {failure !== undefined && <Failure failure={failure} />}
      {data !== undefined && findings.length === 0 && (
        <p className="empty">
          No findings. Likely mistakes in your applications, such as a poison pill or a misspelled topic, appear here.
        </p>
      )}
      <ApplicationFindings findings={findings} />
    </>
  );
}
