/** A form that submits to the broker, with submit and cancel buttons. */
import { Button } from '@mantine/core';
import { type FormEvent, type KeyboardEvent, type MouseEvent, type ReactNode, useState } from 'react';
import { Failure } from './failure.tsx';

export interface FormProps {
  readonly children: ReactNode;
  /** The label of the submit button. */
  readonly action: string;
  readonly isDangerous?: boolean;
  readonly isDisabled?: boolean;
  /** Replaces the spinner with a disabled button. Without a GPU, animating it can take as much CPU time as the work. */
  readonly showsProgress?: boolean;
  readonly onSubmit: () => Promise<void>;
  /** If omitted, the form has no `Cancel` button. */
  readonly onClose?: () => void;
  /** A harmless first step with a button of its own. Enter then runs this step, and only the other button submits. */
  readonly firstStep?: { readonly action: string; readonly run: () => Promise<void> } | undefined;
}

export function Form(props: FormProps) {
  const { children, action, isDangerous = false, isDisabled = false, onSubmit, onClose, firstStep } = props;
  const [running, setRunning] = useState<'firstStep' | 'action'>();
  const isBusy = running === 'action';
  const [failure, setFailure] = useState<Error>();
  const run = async (step: 'firstStep' | 'action'): Promise<void> => {
    // Check again here, because Ctrl+Enter submits the form even when the button is disabled.
    if ((step === 'action' && isDisabled) || running !== undefined) return;
    setRunning(step);
    setFailure(undefined);
    try {
      await (step === 'action' ? onSubmit() : firstStep?.run());
    } catch (cause) {
      setFailure(cause as Error);
    }
    setRunning(undefined);
  };
  return (
    <form
      className="form"
      onSubmit={(event: FormEvent) => {
        event.preventDefault();
        void run(firstStep === undefined ? 'action' : 'firstStep');
      }}
      // Clear the error on the next edit or click, since it refers to the previously submitted values.
      onInput={() => setFailure(undefined)}
      onClick={({ target }: MouseEvent) => (target as Element).closest('button') !== null && setFailure(undefined)}
      onKeyDown={(event: KeyboardEvent<HTMLFormElement>) => {
        if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
      }}
    >
      {children}
      {failure !== undefined && <Failure failure={failure} />}
      <div className="actions">
        {onClose !== undefined && (
          // Give the Cancel button the initial focus, unless a field has it, so that pressing Enter by accident cannot
          // confirm a dangerous action.
          <Button variant="default" data-autofocus={isDangerous || undefined} onClick={onClose}>
            Cancel
          </Button>
        )}
        {firstStep !== undefined && (
          <Button type="submit" variant="default" loading={running === 'firstStep'}>
            {firstStep.action}
          </Button>
        )}
        <Button
          // The second click of a double click must not confirm a plan that the first one has replaced.
          onClickCapture={(event: MouseEvent) => {
            if (event.detail < 2) return;
            event.preventDefault();
            event.stopPropagation();
          }}
          {...(firstStep === undefined ? { type: 'submit' } : { onClick: () => run('action') })}
          loading={isBusy && props.showsProgress !== true}
          disabled={isDisabled || (isBusy && props.showsProgress === true)}
          {...(isDangerous ? { color: 'red' } : {})}
        >
          {action}
        </Button>
      </div>
    </form>
  );
}
