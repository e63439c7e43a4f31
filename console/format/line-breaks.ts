/** A text area turns every line break into LF. These functions keep the CRLF or CR of a text that is edited in one. */

const LINE_BREAK = /\r\n?|\n/g;

export function hasLineBreak(data: unknown): boolean {
  return typeof data === 'string' && /[\r\n]/.test(data);
}

/** The text as a text area holds it. Given any other, React would move the cursor to the end after each key. */
export function withLineFeeds(text: string): string {
  return text.replace(LINE_BREAK, '\n');
}

/** Restores the line breaks of `before` in its edited text. A new line break is like the next one, or else the last. */
export function withLineBreaksOf(before: string, edited: string): string {
  if (!before.includes('\r')) return edited;
  const shown = withLineFeeds(before);
  let unchanged = 0;
  while (unchanged < shown.length && shown[unchanged] === edited[unchanged]) unchanged++;

  const breaks = before.match(LINE_BREAK) ?? [];
  const countIn = (text: string): number => text.split('\n').length - 1;
  const leading = countIn(edited.slice(0, unchanged));
  const added = countIn(edited) - breaks.length;
  let at = -1;
  return edited.replaceAll('\n', () => {
    at++;
    return breaks[at < leading ? at : Math.max(leading, at - added)] ?? breaks.at(-1)!;
  });
}
