import { Button } from '@mantine/core';
import type { ReactNode } from 'react';
import { canWrite } from '../app/mode.ts';
import type { Column } from '../parts/data-table.tsx';

interface RowActionProps {
  readonly text: string;
  /** Identifies the row in the button's label for screen readers. */
  readonly of: string;
  readonly isDangerous?: boolean;
  readonly onClick: () => void;
}

export function RowAction({ text, of, isDangerous = false, onClick }: RowActionProps) {
  return (
    <Button
      variant="subtle"
      color="gray"
      size="compact-sm"
      className={isDangerous ? 'is-dangerous' : ''}
      aria-label={`${text}: ${of}`}
      onClick={onClick}
    >
      {text}
    </Button>
  );
}

/** The trailing actions column of a table; omitted in read-only mode. */
export function actionsColumn<Row>(cell: (row: Row) => ReactNode): Column<Row>[] {
  return canWrite ? [{ title: 'Actions', isNumber: true, cell }] : [];
}
