/**
 * Escapes control characters in client-supplied text, such as group IDs, client IDs, configs and records. On a
 * terminal, these characters could hide or forge output, or overwrite the clipboard. They are replaced with JSON escape
 * sequences, so JSON output keeps its meaning.
 */

/** C0 and C1 controls, DEL, and bidirectional text controls. */
const CONTROL = /[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu;

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Escapes all control characters, including tabs and line breaks. */
export function printableLine(text: string): string {
  return text.replace(CONTROL, escaped);
}

/** Escapes all control characters except tabs and line breaks. */
export function printable(text: string): string {
  return text.replace(CONTROL, (character, at: number) =>
    character === '\n' || character === '\t' || text.startsWith('\r\n', at) ? character : escaped(character),
  );
}
