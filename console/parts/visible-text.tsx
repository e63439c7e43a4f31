import { escaped, splitHidden } from '../format/hidden.ts';

/**
 * The maximum number of runs of hidden characters that get their own element. Above this, the escapes are rendered as
 * plain text, because rendering so many elements is slow.
 */
const MAX_ELEMENTS = 1000;

interface VisibleTextProps {
  readonly text: string;
}

/** Renders text with hidden characters shown as escapes. Selecting and copying still yields the original text. */
export function VisibleText({ text }: VisibleTextProps) {
  const parts = splitHidden(text);
  if (parts.length === 1) return text;
  if (parts.length > 2 * MAX_ELEMENTS) return parts.map((part, at) => (at % 2 === 0 ? part : escaped(part))).join('');
  return parts.map((part, at) =>
    at % 2 === 0 ? (
      part
    ) : (
      // biome-ignore lint/suspicious/noArrayIndexKey: the parts have no stable identity
      <span key={at} className="hidden" data-escape={escaped(part)}>
        {part}
      </span>
    ),
  );
}
