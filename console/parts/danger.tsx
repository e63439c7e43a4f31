/** Components that give a distinct appearance to operations that can lose data or cannot be undone. */
import { Button, type ButtonProps, TextInput } from '@mantine/core';
import type { ReactNode } from 'react';
import { warningIcon } from '../app/icons.tsx';

interface OpenButtonProps extends Pick<ButtonProps, 'size' | 'children'> {
  readonly isDangerous: boolean;
  readonly onClick: () => void;
}

/** A button that opens a dialog. It is red if the dialog leads to a dangerous operation. */
export function OpenButton({ isDangerous, ...props }: OpenButtonProps) {
  return <Button variant="default" className={isDangerous ? 'is-dangerous' : ''} {...props} />;
}

/** A warning box that tells the user what an operation will destroy. */
export function Danger({ children }: { readonly children: ReactNode }) {
  return (
    <div className="danger">
      <span role="img" aria-label="Danger">
        {warningIcon}
      </span>
      <p>{children}</p>
    </div>
  );
}

interface TypeYesProps {
  readonly value: string;
  readonly onChange: (value: string) => void;
}

export function TypeYes({ value, onChange }: TypeYesProps) {
  return (
    <TextInput label="Type yes to confirm" value={value} onChange={(event) => onChange(event.currentTarget.value)} />
  );
}
