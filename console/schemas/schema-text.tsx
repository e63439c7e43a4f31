import { useMemo } from 'react';
import { diffLines, folded } from '../format/diff.ts';
import { counted } from '../format/numbers.ts';
import { schemaText } from '../format/schemas.ts';
import { VisibleText } from '../parts/visible-text.tsx';

const CONTEXT_LINES = 5;
const TAGS = { added: 'ins', removed: 'del', same: 'span', skipped: 'span' } as const;

export function SchemaText({ schema }: { readonly schema: string }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it can be scrolled with the keyboard
    <pre className="schema-text" tabIndex={0}>
      <VisibleText text={schemaText(schema)} />
    </pre>
  );
}

export function SchemaDiff({ before, after }: { readonly before: string; readonly after: string }) {
  const lines = useMemo(() => folded(diffLines(schemaText(before), schemaText(after)), CONTEXT_LINES), [before, after]);
  const [added = 0, removed = 0] = ['added', 'removed'].map((of) => lines.filter(({ kind }) => kind === of).length);
  if (added + removed === 0) return <p className="muted">The schema text is unchanged.</p>;
  return (
    <div>
      <p className="muted diff-summary">
        {counted(added, 'line')} added, {removed} removed
      </p>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it can be scrolled with the keyboard */}
      <pre className="schema-text diff" tabIndex={0}>
        {lines.map(({ kind, text }, at) => {
          const Tag = TAGS[kind];
          return (
            // biome-ignore lint/suspicious/noArrayIndexKey: lines have no stable identity
            <Tag key={at} className={kind}>
              <VisibleText text={text} />
            </Tag>
          );
        })}
      </pre>
    </div>
  );
}
