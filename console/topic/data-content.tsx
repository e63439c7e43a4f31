import { useMemo } from 'react';
import type { Data, Message } from '../api/messages.ts';
import { fromBase64, hexDump } from '../format/hex.ts';
import { indented, isJsonDocument, type Token } from '../format/json-text.ts';
import { bytes } from '../format/numbers.ts';
import { encodingOf } from '../format/schemas.ts';
import { CopyButton } from '../parts/copy-button.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { Schema } from './schema.tsx';

/** JSON documents with more characters than this are shown without syntax highlighting. */
const MAX_COLOURED_CHARACTERS = 50_000;
/**
 * The number of characters per block. Long text is split into blocks, so that the browser has to lay out only the
 * visible ones.
 */
const BLOCK_CHARACTERS = 10_000;

interface DataContentProps {
  readonly label: string;
  readonly data: Data;
  /** The schema that the broker used to decode the data, if any. */
  readonly schema: Message['valueSchema'];
}

/** Shows a key or value in full: JSON is indented, and bytes appear as a hex dump. */
export function DataContent({ label, data, schema }: DataContentProps) {
  const { kind, size, text, tokens } = useMemo(() => presented(data), [data]);
  const about = schema === undefined ? `${kind} · ${bytes(size)}` : encodingOf(schema);
  return (
    <section className="data" aria-label={label}>
      <header>
        <h2>{label}</h2>
        <span className="muted">{data === null ? 'none' : about}</span>
        {data !== null && <CopyButton text={text} what={label.toLowerCase()} />}
      </header>
      {data !== null && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it can be scrolled with the keyboard
        <pre tabIndex={0}>{tokens?.map(coloured) ?? <LongText text={text} />}</pre>
      )}
      {schema && <Schema subject={schema.subject} version={schema.version} />}
    </section>
  );
}

interface Presented {
  readonly kind: string;
  readonly size: number;
  readonly text: string;
  readonly tokens?: readonly Token[];
}

function presented(data: Data): Presented {
  if (data === null) return { kind: 'none', size: 0, text: '' };
  if (typeof data !== 'string') {
    const content = fromBase64(data.base64);
    return { kind: 'Binary', size: content.length, text: hexDump(content) };
  }
  const size = new TextEncoder().encode(data).length;
  if (!isJsonDocument(data)) return { kind: 'Text', size, text: data };
  const tokens = indented(data);
  const text = tokens.map((token) => token.text).join('');
  return { kind: 'JSON', size, text, ...(text.length > MAX_COLOURED_CHARACTERS ? {} : { tokens }) };
}

function coloured({ kind, text }: Token, index: number) {
  return kind === 'plain' ? (
    text
  ) : (
    <span key={index} className={`json-${kind}`}>
      <VisibleText text={text} />
    </span>
  );
}

/** The content of a `pre` element, for text of any length. */
export function LongText({ text }: { readonly text: string }) {
  return blocksOf(text).map(block);
}

function block(text: string, index: number) {
  return (
    <div key={index}>
      <VisibleText text={text} />
    </div>
  );
}

/** Splits text into blocks at line boundaries. */
function blocksOf(text: string): string[] {
  const blocks: string[] = [];
  for (let from = 0; from < text.length;) {
    const end = text.indexOf('\n', from + BLOCK_CHARACTERS);
    const next = end < 0 ? text.length : end + 1;
    blocks.push(text.slice(from, next));
    from = next;
  }
  return blocks;
}
