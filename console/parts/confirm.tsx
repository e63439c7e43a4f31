import { Modal } from '@mantine/core';
import type { ReactNode } from 'react';
import { Form } from './form.tsx';

interface ConfirmProps {
  readonly title: string;
  readonly children: ReactNode;
  /** The label of the confirm button. */
  readonly action: string;
  readonly onConfirm: () => Promise<void>;
  readonly onClose: () => void;
}

/** A confirmation dialog for destructive actions. */
export function Confirm({ title, children, action, onConfirm, onClose }: ConfirmProps) {
  return (
    <Modal opened onClose={onClose} title={title}>
      <Form action={action} isDangerous onSubmit={onConfirm} onClose={onClose}>
        <p>{children}</p>
      </Form>
    </Modal>
  );
}
