import { memo } from 'react';
import type { Data } from '../api/messages.ts';
import { fromBase64, hex } from '../format/hex.ts';
import { VisibleText } from '../parts/visible-text.tsx';
import { excerpt, splitBefore } from './excerpt.ts';

/** The preview length for binary data, in base64 characters (48 bytes). */
export const PREVIEW_CHARACTERS = 64;
/** The width that is reserved for the text after a match. */
const AFTER_CHARACTERS = 3;

interface DataPreviewProps {
  readonly data: Data;
  readonly search: string;
}

/** A one-line preview of a key or value. */
export const DataPreview = memo(function DataPreview({ data, search }: DataPreviewProps) {
  if (data === null) return <span className="muted">null</span>;
  if (data === '') return <span className="muted">empty</span>;
  if (typeof data !== 'string') {
    const isCut = data.base64.length > PREVIEW_CHARACTERS;
    return (
      <span className="muted">
        0x{hex(fromBase64(data.base64.slice(0, PREVIEW_CHARACTERS)))}
        {isCut && '…'}
      </span>
    );
  }
  const { before, found, after } = excerpt(data, search);
  const { start, context } = splitBefore(before);
  const reserved = context.length + found.length + AFTER_CHARACTERS;
  return (
    <>
      {start !== '' && (
        <span className="excerpt-start" style={{ maxWidth: `max(2ch, 100% - ${reserved}ch)` }}>
          <VisibleText text={start} />
        </span>
      )}
      <VisibleText text={context} />
      {found !== '' && (
        <mark>
          <VisibleText text={found} />
        </mark>
      )}
      <VisibleText text={after} />
    </>
  );
});
