import { Modal } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import { Danger, TypeYes } from './danger.tsx';
import { Form } from './form.tsx';

interface ConfirmProps {
  readonly title: string;
  readonly children: ReactNode;
  /** The label of the confirm button. */
  readonly action: string;
  /** Whether the user must type "yes" to confirm. */
  readonly asksForYes?: boolean;
  readonly onConfirm: () => Promise<void>;
  readonly onClose: () => void;
}

/** A confirmation dialog for destructive actions. */
export function Confirm({ title, children, action, asksForYes = false, onConfirm, onClose }: ConfirmProps) {
  const [response, setResponse] = useState('');
  return (
    <Modal opened onClose={onClose} title={title}>
      <Form
        action={action}
        isDangerous
        isDisabled={asksForYes && response !== 'yes'}
        onSubmit={onConfirm}
        onClose={onClose}
      >
        <Danger>{children}</Danger>
        {asksForYes && <TypeYes value={response} onChange={setResponse} />}
      </Form>
    </Modal>
  );
}
