/**
 * Indents JSON without parsing it into values, which preserves number precision and duplicate keys. Returns tokens for
 * syntax highlighting.
 */

export type TokenKind = 'key' | 'string' | 'number' | 'literal' | 'plain';
export interface Token {
  readonly kind: TokenKind;
  readonly text: string;
}

const TOKENS = /"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s[\]{},:"]+/g;
const INDENT = '  ';

/** Whether the text is a JSON object or array. Other JSON values look the same with and without formatting. */
export function isJsonDocument(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Indents a JSON document and splits it into tokens.
 * @param json text for which `isJsonDocument` returns true
 */
export function indented(json: string): Token[] {
  const tokens: Token[] = [];
  let plain = '';
  let depth = 0;
  const add = (kind: TokenKind, text: string): void => {
    if (plain !== '') tokens.push({ kind: 'plain', text: plain });
    plain = '';
    tokens.push({ kind, text });
  };
  const newLine = (): void => {
    plain += `\n${INDENT.repeat(depth)}`;
  };
  const parts = json.match(TOKENS) ?? [];
  for (let at = 0; at < parts.length; at++) {
    const part = parts[at]!;
    if (part === '{' || part === '[') {
      plain += part;
      const next = parts[at + 1]!;
      if (next === '}' || next === ']') {
        plain += next;
        at++;
      } else {
        depth++;
        newLine();
      }
    } else if (part === '}' || part === ']') {
      depth--;
      newLine();
      plain += part;
    } else if (part === ',') {
      plain += part;
      newLine();
    } else if (part === ':') plain += ': ';
    else if (part[0] === '"') add(parts[at + 1] === ':' ? 'key' : 'string', part);
    else add(/^[tfn]/.test(part) ? 'literal' : 'number', part);
  }
  if (plain !== '') tokens.push({ kind: 'plain', text: plain });
  return tokens;
}
