/** The JSON fields that the message list shows as columns. They are stored in the URL, like the rest of the view. */
import { useMemo } from 'react';
import type { Message } from '../api/messages.ts';
import { adjust, usePlace } from '../app/navigation.ts';
import { fieldsOf } from '../format/json-text.ts';
import { Checks } from '../parts/checks.tsx';

const SAMPLED_MESSAGES = 50;
const MAX_OFFERED = 100;

/** The result is the same array until the selection changes. */
export function useColumns(): readonly string[] {
  const list = usePlace().query.get('columns');
  return useMemo(() => list?.split(',').map((path) => path.replaceAll('%2C', ',')) ?? [], [list]);
}

function setColumns(columns: readonly string[]): void {
  adjust({ columns: columns.map((path) => path.replaceAll(',', '%2C')).join() });
}

export function ColumnPicker({ messages }: { readonly messages: readonly Message[] }) {
  const columns = useColumns();
  const found = useMemo(
    () =>
      messages
        .slice(0, SAMPLED_MESSAGES)
        .flatMap(({ value }) => (typeof value === 'string' ? [...fieldsOf(value).keys()] : [])),
    [messages],
  );
  const paths = new Set([...[...new Set(found)].slice(0, MAX_OFFERED), ...columns]);
  return (
    <div className="column-picker">
      {paths.size === 0 ? (
        <p className="muted">These records have no JSON fields to show as columns.</p>
      ) : (
        <Checks
          legend="Show these fields instead of the whole value"
          options={Array.from(paths, (path) => ({ value: path, label: path }))}
          checked={columns}
          onChange={setColumns}
        />
      )}
    </div>
  );
}
