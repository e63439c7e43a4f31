/**
 * Invisible and bidirectional control characters, which can make one string look like another. Joiners and variation
 * selectors are excluded, because many languages and emoji need them.
 */
const HIDDEN =
  /((?:(?!\r\n|[\n\t\u200c\u200d]|\p{Variation_Selector})[\p{Cc}\p{Default_Ignorable_Code_Point}\u2028\u2029\ufff9-\ufffb])+)/u;

/** Splits text into alternating visible and hidden runs, starting with a visible run. */
export function splitHidden(text: string): string[] {
  return text.split(HIDDEN);
}

/** Replaces every code point in the text with an escape sequence, such as `\u202e` or `\u{e0041}`. */
export function escaped(text: string): string {
  return Array.from(text, (character) => {
    const code = character.codePointAt(0)!.toString(16);
    return code.length > 4 ? `\\u{${code}}` : `\\u${code.padStart(4, '0')}`;
  }).join('');
}
