/** A form that submits to the broker, with submit and cancel buttons. */
import { Button } from '@mantine/core';
import { type FormEvent, type KeyboardEvent, type MouseEvent, type ReactNode, useState } from 'react';
import { Failure } from './failure.tsx';

interface FormProps {
  readonly children: ReactNode;
  /** The label of the submit button. */
  readonly action: string;
  readonly isDangerous?: boolean;
  readonly isDisabled?: boolean;
  readonly onSubmit: () => Promise<void>;
  /** If omitted, the form has no `Cancel` button. */
  readonly onClose?: () => void;
}

export function Form({ children, action, isDangerous = false, isDisabled = false, onSubmit, onClose }: FormProps) {
  const [isBusy, setIsBusy] = useState(false);
  const [failure, setFailure] = useState<Error>();
  const submit = async (): Promise<void> => {
    // Check again here, because Ctrl+Enter submits the form even when the button is disabled.
    if (isDisabled || isBusy) return;
    setIsBusy(true);
    setFailure(undefined);
    try {
      await onSubmit();
    } catch (cause) {
      setFailure(cause as Error);
    }
    setIsBusy(false);
  };
  return (
    <form
      className="form"
      onSubmit={(event: FormEvent) => {
        event.preventDefault();
        void submit();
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
        <Button type="submit" loading={isBusy} disabled={isDisabled} {...(isDangerous ? { color: 'red' } : {})}>
          {action}
        </Button>
      </div>
    </form>
  );
}
