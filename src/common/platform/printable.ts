/**
 * Group IDs, client IDs, configs and records come from other clients. A terminal would interpret their escape
 * sequences, which can hide or forge output or set the clipboard. They are replaced with JSON escapes, so JSON output
 * keeps its meaning.
 */

/** C0 and C1 controls, DEL, and bidirectional text controls. */
const CONTROL = /[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu;

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** For text that must stay on one line. */
export function printableLine(text: string): string {
  return text.replace(CONTROL, escaped);
}

/** Keeps tabs and line breaks. */
export function printable(text: string): string {
  return text.replace(CONTROL, (character, at: number) =>
    character === '\n' || character === '\t' || text.startsWith('\r\n', at) ? character : escaped(character),
  );
}
