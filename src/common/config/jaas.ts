/**
 * Parses JAAS entries: `Module required key="value" …;` in `sasl.jaas.config` (Kafka's `JaasConfig`), and the
 * `java.security.auth.login.config` file, where entries are in sections: `KafkaServer { Module …; };`. Both are
 * tokenized like Java's `StreamTokenizer`.
 */

export interface JaasEntry {
  /** The login module's Java class name. */
  readonly loginModule: string;
  readonly options: ReadonlyMap<string, string>;
}

/** Thrown for an invalid JAAS configuration. The message contains no values, since they may be passwords. */
export class JaasError extends Error {
  override readonly name = 'JaasError';
}

const FLAGS: ReadonlySet<string> = new Set(['REQUIRED', 'REQUISITE', 'SUFFICIENT', 'OPTIONAL']);
const ESCAPES: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };
/**
 * Builds the tokenizer's pattern, which matches these kinds of token:
 * - whitespace and comments (even a single slash starts a comment)
 * - words
 * - quoted text, up to the closing quote or the end of the line
 * - any other single character
 * A number is not a word, so a numeric password must be quoted.
 */
const tokenPattern = (word: string): RegExp =>
  new RegExp(
    [
      /[\0- ]+|\/\*[\s\S]*?(?:\*\/|$)|\/[^\n\r]*/.source,
      `(?<word>[A-Za-z_$${word}\\u00a0-\\uffff][\\w.$\\-${word}\\u00a0-\\uffff]*)`,
      /(?<quote>["'])(?<quoted>(?:\\[\s\S]|(?!\k<quote>)[^\\\n\r])*)\k<quote>?/.source,
      /(?<mark>-?[\d.]+|[\s\S])/.source,
    ].join('|'),
    'g',
  );
const TOKEN = tokenPattern('');
const TOKEN_OF_FILE = tokenPattern('*');
/** A `${…}` placeholder, which Java replaces with a system property. */
const EXPANSION = /\$\{[^}]*\}/;

interface Token {
  /** The token's text. It is set only for words and quoted strings. */
  readonly text?: string;
  readonly mark?: string;
}

/** Parses `sasl.jaas.config`. Throws `JaasError` if it is invalid or has no entry. */
export function parseJaas(text: string): JaasEntry[] {
  const tokens = tokensOf(text, TOKEN);
  const entries: JaasEntry[] = [];
  while (tokens.length > 0) entries.push(takeEntry(tokens));
  if (entries.length === 0) throw new JaasError('it names no login module');
  return entries;
}

/** Parses a JAAS file and returns its sections, keyed by name. Throws `JaasError` if the file is invalid. */
export function parseJaasFile(text: string): Map<string, readonly JaasEntry[]> {
  const tokens = tokensOf(text, TOKEN_OF_FILE);
  const expanded = tokens.map((token) => EXPANSION.exec(token.text ?? '')?.[0]).find((found) => found !== undefined);
  if (expanded !== undefined) {
    throw new JaasError(
      `${expanded} refers to a Java system property, which Samsa cannot read; replace it with the actual value`,
    );
  }
  const sections = new Map<string, JaasEntry[]>();
  while (tokens.length > 0) {
    const name = tokens.shift()!.text;
    if (name === undefined) throw new JaasError('a section has no name');
    if (sections.has(name)) throw new JaasError(`duplicate section ${name}`);
    takeMark(tokens, '{', name);
    const entries: JaasEntry[] = [];
    while (tokens.length > 0 && tokens[0]!.mark !== '}') entries.push(takeEntry(tokens));
    takeMark(tokens, '}', name);
    takeMark(tokens, ';', name);
    sections.set(name, entries);
  }
  return sections;
}

function takeMark(tokens: Token[], mark: string, section: string): void {
  if (tokens.shift()?.mark !== mark) throw new JaasError(`a "${mark}" is missing in the section ${section}`);
}

function takeEntry(tokens: Token[]): JaasEntry {
  const loginModule = tokens.shift()!.text ?? '';
  const flag = tokens.shift()?.text ?? '';
  if (!FLAGS.has(flag.toUpperCase())) {
    throw new JaasError('the login module must be followed by required, requisite, sufficient or optional');
  }
  const options = new Map<string, string>();
  while (tokens.length > 0 && tokens[0]!.mark !== ';') {
    const [key, equals, value] = tokens.splice(0, 3);
    if (equals?.mark !== '=' || value?.text === undefined) {
      // The option is not named, because it may be the second half of a password that lacks its quotes.
      throw new JaasError(`option ${options.size + 1} is not of the form name="value"`);
    }
    options.set(key!.text ?? '', value.text);
  }
  if (tokens.shift() === undefined) throw new JaasError('the final ";" is missing');
  return { loginModule, options };
}

function tokensOf(text: string, pattern: RegExp): Token[] {
  const tokens: Token[] = [];
  for (const { groups = {} } of text.matchAll(pattern)) {
    const { word, quoted, mark } = groups;
    if (mark !== undefined) tokens.push({ mark });
    else if (word !== undefined) tokens.push({ text: word });
    else if (quoted !== undefined) tokens.push({ text: unescaped(quoted) });
  }
  return tokens;
}

/**
 * Decodes escape sequences like Java's `StreamTokenizer`. A backslash may be followed by an octal number below 256, by
 * one of Java's escape letters, or by any other character, which stands for itself.
 */
function unescaped(quoted: string): string {
  return quoted.replace(/\\([0-3][0-7]{0,2}|[4-7][0-7]?|[\s\S])/g, (_, text: string) =>
    /^[0-7]/.test(text) ? String.fromCharCode(Number.parseInt(text, 8)) : (ESCAPES[text] ?? text),
  );
}
