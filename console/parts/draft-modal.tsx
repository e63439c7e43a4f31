import { Modal, type ModalProps } from '@mantine/core';
import { useRef } from 'react';

/** A dialog that asks before Escape or a stray click discards what the user has typed. */
export function DraftModal({
  onClose,
  children,
  ...props
}: Pick<ModalProps, 'title' | 'size' | 'onClose' | 'children'> & { readonly opened?: true }) {
  const isEdited = useRef(false);
  const close = (): void => {
    if (!isEdited.current || confirm('Discard what you have entered?')) onClose();
  };
  const markEdited = (): void => {
    isEdited.current = true;
  };
  return (
    <Modal opened onClose={close} {...props}>
      <div onInput={markEdited}>{children}</div>
    </Modal>
  );
}
