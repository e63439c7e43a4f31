/** Decodes JSON's escapes, so that a search does not depend on which characters a serializer has escaped. */

/** A longer text is searched as it is stored, because decoding it would use too much memory. */
const MAX_LENGTH = 2 * 1024 * 1024;
const CHARACTERS: ReadonlyMap<string, string> = new Map(
  Object.entries({ '"': '"', '\\': '\\', '/': '/', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' }),
);
const CODE_UNIT = /^u[0-9a-fA-F]{4}$/;

/** Whether the text has a character that JSON can write as a backslash and one more character. */
export function hasShortEscape(text: string): boolean {
  return [...CHARACTERS.values()].some((character) => text.includes(character));
}

/**
 * Whether a regular expression that matches a text also matches it with short escapes. That holds for one that has only
 * words, classes of letters and digits such as `[A-F0-9]`, `\d`, `\w`, `\.`, `.*`, `.+`, groups and repetitions.
 */
export function ignoresShortEscapes(pattern: string): boolean {
  const withoutClasses = pattern.replace(/\[[^[\]]+\]/g, (text) => (isClassOfWords(text) ? 'a' : text));
  return /^(?:[\w @:,|(){}?*+-]|\\[dw.]|\.[*+])*$/.test(withoutClasses);
}

/** A range such as `A-z` would include the backslash. */
function isClassOfWords(text: string): boolean {
  return /^\[[\w.@]*-?\]$/.test(text.replace(/[a-z]-[a-z]|[A-Z]-[A-Z]|\d-\d|\\[dw]/g, 'a'));
}

/** Whether the text starts like a JSON object, or an array of strings or objects. `[INFO] C:\temp` does not. */
export function isJsonWithStrings(text: string): boolean {
  return /^\s*[[{][\s[{]*"/.test(text);
}

/** Replaces the escapes of JSON text, and returns any other text unchanged. */
export function decodedText(text: string | null): string | null {
  return text !== null && isJsonWithStrings(text) ? unescaped(text) : text;
}

/** Replaces each valid escape with its character. This loop is several times faster than `replace` with a callback. */
export function unescaped(text: string): string {
  if (text.length > MAX_LENGTH) return text;

  let decoded = '';
  let copied = 0;
  for (let at = text.indexOf('\\'); at >= 0; at = text.indexOf('\\', Math.max(copied, at + 1))) {
    const short = CHARACTERS.get(text.charAt(at + 1));
    if (short === undefined && !CODE_UNIT.test(text.slice(at + 1, at + 6))) continue;

    decoded += text.slice(copied, at) + (short ?? String.fromCharCode(Number.parseInt(text.slice(at + 2, at + 6), 16)));
    copied = at + (short === undefined ? 6 : 2);
  }
  return copied === 0 ? text : decoded + text.slice(copied);
}
