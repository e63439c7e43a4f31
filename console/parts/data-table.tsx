/** A table with sortable columns. */
import { Button } from '@mantine/core';
import { type KeyboardEvent, type ReactNode, useState } from 'react';
import { count } from '../format/numbers.ts';

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ReactNode;
  /** The sort key. Columns without one are not sortable. */
  readonly by?: (row: Row) => string | number | null;
  readonly isNumber?: boolean;
  /** Whether the column is hidden in narrow windows. */
  readonly isMinor?: boolean;
  /** Whether the column fills the remaining width of the table. */
  readonly isWide?: boolean;
}

interface DataTableProps<Row> {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  /** The content to show when the table has no rows. */
  readonly empty?: ReactNode;
}

/** The number of rows that are rendered initially. It is limited because large tables make the page slow. */
const ROWS_AT_ONCE = 500;

export function DataTable<Row>({ label, columns, rows, keyOf, empty }: DataTableProps<Row>) {
  const [order, setOrder] = useState({ title: '', isDescending: false });
  const [showsAll, setShowsAll] = useState(false);
  const by = columns.find(({ title }) => title === order.title)?.by;
  const sorted = by === undefined ? rows : rows.toSorted(comparing(by, order.isDescending));
  const shown = showsAll ? sorted : sorted.slice(0, ROWS_AT_ONCE);
  return (
    <>
      <table className="table" aria-label={label}>
        <thead>
          <tr onKeyDown={goToTitle}>
            {columns.map((column) => (
              <th
                key={column.title}
                className={classOf(column)}
                aria-sort={column.title === order.title ? (order.isDescending ? 'descending' : 'ascending') : undefined}
              >
                {column.by === undefined ? (
                  column.title
                ) : (
                  <button
                    type="button"
                    tabIndex={column === columns.find((each) => each.by !== undefined) ? 0 : -1}
                    onClick={() =>
                      setOrder(({ title, isDescending }) => ({
                        title: column.title,
                        // The first click on a numeric column sorts it in descending order.
                        isDescending: title === column.title ? !isDescending : column.isNumber === true,
                      }))
                    }
                  >
                    {column.title}
                  </button>
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <tr key={keyOf(row)}>
              {columns.map((column) => (
                <td key={column.title} className={classOf(column)}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length === 0 && empty !== undefined && <p className="empty">{empty}</p>}
      {shown.length < rows.length && (
        <Button variant="default" onClick={() => setShowsAll(true)}>
          Show all {count(rows.length)}
        </Button>
      )}
    </>
  );
}

/**
 * The header row is a single tab stop, so that the first data row is quick to reach. Arrow keys move between headers.
 */
function goToTitle({ key, target, currentTarget }: KeyboardEvent<HTMLElement>): void {
  const step = { ArrowRight: 1, ArrowLeft: -1 }[key];
  const titles = [...currentTarget.querySelectorAll('button')].filter(({ offsetParent }) => offsetParent !== null);
  if (step !== undefined) titles[titles.findIndex((title) => title.isSameNode(target as Node)) + step]?.focus();
}

function classOf<Row>({ isNumber, isMinor, isWide }: Column<Row>): string | undefined {
  const names = [isNumber ? 'number' : '', isMinor ? 'minor' : '', isWide ? 'wide' : ''].filter((name) => name !== '');
  return names.length === 0 ? undefined : names.join(' ');
}

function comparing<Row>(by: (row: Row) => string | number | null, isDescending: boolean) {
  const sign = isDescending ? -1 : 1;
  return (a: Row, b: Row): number => {
    const left = by(a);
    const right = by(b);
    // Null values sort last in both directions.
    if (left === null || right === null) return Number(left === null) - Number(right === null);
    return sign * (typeof left === 'string' ? left.localeCompare(String(right)) : left - Number(right));
  };
}
