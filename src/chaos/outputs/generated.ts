/** Recognizes the values that an application may have generated. Only runs without faults show whether it has. */

const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?<![\da-f])[\da-f]{32}(?![\da-f])/gi;
/** An ISO 8601 date or time, or the time since the epoch in any unit from seconds to nanoseconds. */
const TIMESTAMP =
  /(?:\d{4}-\d\d-\d\d[T ])?\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?|\d{4}-\d\d-\d\d|(?<![\da-z.])1\d{9}(?:\d{3}){0,3}(?:\.\d+)?(?![\da-z])/gi;
/** Any long word may be an ID, because a random one can happen to have only letters or only digits. */
const LONG_WORD = /[\w-]{8,}/g;
const ID_NAME = /^key$|[._-](id|no|number)$|(I[dD]|No|Number)$/;
const TIME_NAME = /([._@-](at|ts|time|timestamp|date)|At|Time|Timestamp|Date)(\.\w*([sS]econds?|nanos?))?$/;

export interface Token {
  readonly kind: 'uuid' | 'timestamp' | 'word';
  readonly text: string;
}

/** Replaces each part of a text that may be an ID or a timestamp. */
export function replaceTokens(json: string, replace: (token: Token) => string): string {
  const passes = [
    { kind: 'uuid', pattern: UUID },
    { kind: 'timestamp', pattern: TIMESTAMP },
    { kind: 'word', pattern: LONG_WORD },
  ] as const;

  // Each pattern sees only the text between the matches of the earlier ones.
  const replaceFrom = (pass: number, text: string): string => {
    if (pass === passes.length) {
      return text;
    }
    const { kind, pattern } = passes[pass]!;
    const tokens = (text.match(pattern) ?? []).map((match) => replace({ kind, text: match }));
    const gaps = text.split(pattern).map((gap) => replaceFrom(pass + 1, gap));
    return gaps.map((gap, index) => gap + (tokens[index] ?? '')).join('');
  };
  return replaceFrom(0, json);
}

export function tokensIn(json: string): Token[] {
  const tokens: Token[] = [];
  replaceTokens(json, (token) => {
    tokens.push(token);
    return '';
  });
  return tokens;
}

/** The prefixes that may name the type of an ID, such as `pi_` and `pi_test_` in `pi_test_3fK9`, shortest first. */
export function prefixesOf({ kind, text }: Token): string[] {
  if (kind !== 'word' || !/^[a-z]{2,}[_-]/.test(text)) {
    return [];
  }
  return Array.from(text.matchAll(/[^_-][_-]/g), ({ index }) => text.slice(0, index + 2));
}

/** Whether a long word looks like a random ID, rather than like a status or an amount. */
export function looksRandom(word: string): boolean {
  const mixesLettersAndDigits = /\d/.test(word) && /[a-z]/i.test(word);
  const mixesCases = /[a-z][A-Z]{2}/.test(word);
  return mixesLettersAndDigits || mixesCases || /\d{10}/.test(word);
}

export function hasUuid(json: string): boolean {
  return json.match(UUID) !== null;
}

export function hasTimestamp(json: string): boolean {
  return json.match(TIMESTAMP) !== null;
}

/** Two such numbers can be equal by coincidence, as when two sequences both start at 1. */
export function isSmallNumber(text: string): boolean {
  return /^-?\d{1,9}(\.\d+)?$/.test(text);
}

/** Matches the key, and names such as `orderId` or `invoice_number`. */
export function isNamedAsId(path: string): boolean {
  return ID_NAME.test(path);
}

/** Matches names such as `createdAt` or `event_time.nanos`. */
export function isNamedAsTime(path: string): boolean {
  return TIME_NAME.test(path);
}

/** Matches the first column of a row, or its `id`. */
export function isPrimaryKey(path: string): boolean {
  return /^state(\.\w+)?\.(1|id)$/.test(path);
}
