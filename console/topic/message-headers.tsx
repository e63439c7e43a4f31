import { Button } from '@mantine/core';
import { useState } from 'react';
import { bytesOf, type Header, headersOf, type Message, messageOrigins } from '../api/messages.ts';
import { asShown } from '../format/binary.ts';
import { headerNumber, isNumberHeader } from '../format/header-numbers.ts';
import { fromBase64, hex, hexDump } from '../format/hex.ts';
import { counted } from '../format/numbers.ts';
import { CopyButton } from '../parts/copy-button.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { MessageLink } from '../queues/cells.tsx';
import { LongText } from './data-content.tsx';
import { DataPreview, PREVIEW_CHARACTERS } from './data-preview.tsx';

/** A header with more characters than this is collapsed at first. */
const SHORT_CHARACTERS = 160;
/** A header with more characters than this is shown below its name, not beside it. */
const NARROW_CHARACTERS = 30;

/** A message's headers. For a dead letter, it also links to the original message. */
export function MessageHeaders({ message }: { readonly message: Message }) {
  const headers = headersOf(message);
  if (headers.length === 0) return null;

  const { topic, partition, offset } = messageOrigins(message)[0] ?? {};
  return (
    <section className="data" aria-label="Headers">
      <header>
        <h2>Headers</h2>
      </header>
      {topic && partition !== undefined && offset !== undefined && (
        <p className="origin">
          Original record: <MessageLink topic={topic} partition={partition} offset={offset} />
        </p>
      )}
      <dl>
        {headers.map((header, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: names may be repeated, and the list never changes
          <HeaderRow key={index} header={header} />
        ))}
      </dl>
    </section>
  );
}

function HeaderRow({ header }: { readonly header: Header }) {
  const { key, value } = header;
  // Long text stays text even if it has control characters, because a stack trace can quote a binary payload.
  if (typeof value === 'string' && value.length > SHORT_CHARACTERS) {
    const lines = value.trimEnd().split('\n').length;
    const size = lines > 1 ? counted(lines, 'line') : counted(value.length, 'character');
    return <LongHeader name={key} size={size} text={value} copied={value} />;
  }

  const shown = asShown(value, false);
  if (shown !== null && typeof shown !== 'string' && shown.base64.length > PREVIEW_CHARACTERS) {
    const bytes = fromBase64(shown.base64);
    return <LongHeader name={key} size={counted(bytes.length, 'byte')} text={hexDump(bytes)} copied={hex(bytes)} />;
  }

  const bytes = isNumberHeader(key) ? bytesOf(value) : null;
  const data = (bytes && headerNumber(key, bytes)) ?? shown;
  return (
    <div className={typeof data === 'string' && data.length > NARROW_CHARACTERS ? 'wide-header' : undefined}>
      <dt>
        <VisibleText text={key} />
      </dt>
      <dd>
        {typeof data === 'string' && data !== '' ? <VisibleText text={data} /> : <DataPreview data={data} search="" />}
      </dd>
    </div>
  );
}

interface LongHeaderProps {
  readonly name: string;
  /** The size with its unit, such as `42 lines`. */
  readonly size: string;
  readonly text: string;
  readonly copied: string;
}

function LongHeader({ name, size, text, copied }: LongHeaderProps) {
  const [isExpanded, setIsExpanded] = useState(false);
  return (
    <div className="long-header">
      <dt>
        <VisibleText text={name} />
      </dt>
      <dd>
        <Button
          variant="default"
          size="compact-xs"
          aria-expanded={isExpanded}
          onClick={() => setIsExpanded(!isExpanded)}
        >
          {isExpanded ? 'Show less' : `Show all ${size}`}
        </Button>
        <CopyButton text={copied} what={`header ${name}`} />
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it can be scrolled with the keyboard */}
        <pre tabIndex={0}>
          {isExpanded ? <LongText text={text} /> : <VisibleText text={`${text.slice(0, SHORT_CHARACTERS)}…`} />}
        </pre>
      </dd>
    </div>
  );
}
