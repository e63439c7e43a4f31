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

/** Deeper objects count as one value. */
const MAX_FIELD_DEPTH = 8;

/** The values in a JSON object by dotted path, such as `customer.city`. An array is one value. Empty for other text. */
export function fieldsOf(text: string): Map<string, string> {
  const fields = new Map<string, string>();
  const parts = isJsonDocument(text) ? (text.match(TOKENS) ?? []) : [];
  const path: string[] = [];
  for (let at = 1; parts[0] === '{' && at < parts.length; at++) {
    if (parts[at] === '}') path.pop();
    if (parts[at] !== ':') continue;
    const name = String(JSON.parse(parts[at - 1]!));
    const start = ++at;
    if (parts[at] === '{' && path.length < MAX_FIELD_DEPTH) {
      path.push(name);
      continue;
    }
    at = endOfValue(parts, start);
    const value = parts.slice(start, at + 1).join('');
    fields.set([...path, name].join('.'), value.startsWith('"') ? JSON.parse(value) : value);
  }
  return fields;
}

function endOfValue(parts: readonly string[], start: number): number {
  for (let at = start, depth = 0; ; at++) {
    if (parts[at] === '{' || parts[at] === '[') depth++;
    else if (parts[at] === '}' || parts[at] === ']') depth--;
    if (depth === 0) return at;
  }
}
