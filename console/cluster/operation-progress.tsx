import { Button } from '@mantine/core';
import { useState } from 'react';
import { type Operation, stopOperation } from '../api/operations.ts';
import { canWrite } from '../app/mode.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { bytes, counted } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { Sentences } from '../parts/plan-dialog.tsx';
import { type Action, finishOperation } from './actions.ts';

/** Planning reads the whole cluster's layout, so it is repeated rarely. */
const REMAINDER_REFRESH_MS = 10_000;

interface OperationProgressProps {
  readonly operation: Operation | null;
  readonly onStopped: () => void;
  readonly onFinish: (action: Action) => void;
}

/** The broker's current, most recent or interrupted operation. */
export function OperationProgress({ operation, onStopped, onFinish }: OperationProgressProps) {
  const [failure, setFailure] = useState<Error>();
  if (operation === null) {
    return (
      <p className="muted">
        No operations have run on this broker since it started. Operations keep running if you close this page.
      </p>
    );
  }
  const { title, state, moves, done, bytes: all, copiedBytes, steps, error, request, startedMs } = operation;
  const finish = request && finishOperation(request);
  const stop = (): void => {
    setFailure(undefined);
    stopOperation().then(onStopped, setFailure);
  };
  return (
    <div className="outcome operation">
      <div role="status">
        <p>
          <strong>
            {title}: {state}
          </strong>
        </p>
        {steps.length > 0 && <p>{steps.slice(-2).join('; ')}</p>}
        {error !== null && <p className="note">{error}</p>}
        {finish !== null && <Remainder action={finish} startedMs={startedMs} />}
        {finish === null && state === 'interrupted' && <p>Start it again. What was completed is not repeated.</p>}
      </div>
      {moves > 0 && (
        <label>
          {done} of {counted(moves, 'reassignment')}, {bytes(copiedBytes)} of {bytes(all)}
          <progress value={copiedBytes + done} max={all + moves} />
        </label>
      )}
      {canWrite && state === 'running' && (
        <Button variant="default" size="compact-sm" onClick={stop}>
          Stop
        </Button>
      )}
      {canWrite && state === 'interrupted' && (
        <div className="choices">
          {finish !== null && (
            <Button size="compact-sm" onClick={() => onFinish(finish)}>
              Finish
            </Button>
          )}
          <Button variant="default" size="compact-sm" onClick={stop}>
            Dismiss
          </Button>
        </div>
      )}
      {failure !== undefined && <Failure failure={failure} />}
    </div>
  );
}

function Remainder({ action, startedMs }: { readonly action: Action; readonly startedMs: number }) {
  const { data, failure } = useLoaded(
    `remainder ${startedMs}`,
    () => action.send({}, { preview: true }),
    REMAINDER_REFRESH_MS,
  );
  if (failure !== undefined) return <Failure failure={failure} />;
  if (data === undefined) return null;
  const [first, ...others] = data.plan?.steps ?? [];
  return (
    <Sentences lines={first === undefined ? ['Nothing remains to be done.'] : [`Remaining: ${first}`, ...others]} />
  );
}
