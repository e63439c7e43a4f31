/** Parses Java's .properties format in the same way as `java.util.Properties.load`. */

/**
 * Returns the entries in file order. For duplicate keys, the last value wins.
 * @param verbatimKeys the keys in whose values a backslash is not an escape character
 */
export function parseProperties(text: string, verbatimKeys?: ReadonlySet<string>): Map<string, string> {
  const entries = new Map<string, string>();
  for (const line of logicalLines(text)) {
    const [key, value] = splitEntry(line);
    entries.set(unescapeText(key), verbatimKeys?.has(key) ? value : unescapeText(value));
  }
  return entries;
}

/**
 * Yields logical lines, skipping comments and blank lines. A line that ends in an odd number of backslashes continues
 * on the next line.
 */
function* logicalLines(text: string): Generator<string> {
  let pending: string | undefined;
  for (const raw of text.split(/\r\n|\r|\n/)) {
    const line = raw.replace(/^[ \t\f]+/, '');
    if (pending === undefined && (line === '' || line.startsWith('#') || line.startsWith('!'))) continue;
    const whole = (pending ?? '') + line;
    const backslashes = /\\*$/.exec(line)![0].length;
    if (backslashes % 2 === 1) {
      pending = whole.slice(0, -1);
    } else {
      pending = undefined;
      if (whole !== '') yield whole;
    }
  }
  if (pending !== undefined && pending !== '') yield pending;
}

/**
 * The key ends at the first unescaped '=', ':' or whitespace. Whitespace and one separator before the value are
 * dropped.
 */
function splitEntry(line: string): [key: string, value: string] {
  let end = 0;
  while (end < line.length && !'=: \t\f'.includes(line[end]!)) end += line[end] === '\\' ? 2 : 1;
  const key = line.slice(0, end);
  const value = line.slice(end).replace(/^[ \t\f]*[=:]?[ \t\f]*/, '');
  return [key, value];
}

/** Resolves escapes such as `\u00e9` and `\t`, and line continuations. */
export function unescapeText(text: string): string {
  if (!text.includes('\\')) return text;
  return text.replace(
    /\\(?:(?:\r\n|\r|\n)[ \t\f]*|u([0-9a-fA-F]{4})|(.)|$)/gs,
    (_, hex: string | undefined, char: string | undefined) => {
      if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
      return { t: '\t', n: '\n', r: '\r', f: '\f' }[char ?? ''] ?? char ?? '';
    },
  );
}
