import { withJavaFlags } from './java-flags.ts';
import { compileRe2 } from './re2.ts';

/** The groups of a match; group 0 is the whole match. Non-participating groups are undefined. */
type Groups = readonly (string | undefined)[];

interface Engine {
  readonly groupCount: number;
  readonly groupNames: Readonly<Record<string, number>>;
  isWhole(text: string): boolean;
  matchWhole(text: string): Groups | undefined;
}

/**
 * Runs the Java regular expressions (`java.util.regex`) in Kafka configs on RE2, which matches in linear time. Patterns
 * with lookahead, lookbehind or backreferences fall back to JavaScript. Patterns that neither engine can run with Java
 * semantics are rejected.
 *
 * Two differences remain: `$` does not match before a final line break; and `\1` matches the empty string if its group
 * did not participate, whereas Java fails to match.
 */
export class JavaPattern {
  readonly #engine: Engine;

  /**
   * Compiles a pattern, and throws `SyntaxError` if it is not supported. With `isLinear`, patterns that use lookahead,
   * lookbehind or backreferences are rejected too, because their matching time is unbounded.
   */
  constructor(pattern: string, { isLinear = false } = {}) {
    this.#engine = compile(pattern, isLinear);
  }

  get groupCount(): number {
    return this.#engine.groupCount;
  }

  /** Whether the pattern matches the whole text. */
  matches(text: string): boolean {
    return this.#engine.isWhole(text);
  }

  /**
   * Returns `replacement`, expanded with the groups of a match of the whole text, or undefined if there is no such
   * match. As in Java, it may contain `$1`, `${name}` and backslash escapes. Throws `RangeError` if it refers to a group
   * that does not exist.
   */
  replaceWhole(text: string, replacement: string): string | undefined {
    const groups = this.#engine.matchWhole(text);
    return groups && expand(replacement, groups, this.#engine.groupNames);
  }
}

function compile(pattern: string, isLinear: boolean): Engine {
  try {
    return re2Engine(pattern);
  } catch (cause) {
    if (isLinear || !/\(\?<?[=!]|\\[1-9]/.test(pattern)) {
      throw new SyntaxError(`${pattern} is not a supported pattern: ${String(cause)}`, { cause });
    }
  }
  return scriptEngine(pattern);
}

function re2Engine(pattern: string): Engine {
  const compiled = compileRe2(withJavaFlags(translated(pattern, RE2)));
  return {
    groupCount: compiled.groupCount(),
    groupNames: compiled.namedGroups(),
    isWhole: (text) => compiled.matches(text),
    matchWhole(text) {
      const matcher = compiled.matcher(text);
      if (!matcher.matches()) return undefined;
      return Array.from({ length: matcher.groupCount() + 1 }, (_, index) => matcher.group(index) ?? undefined);
    },
  };
}

function scriptEngine(pattern: string): Engine {
  const source = translated(pattern, SCRIPT);
  const whole = new RegExp(`^(?:${source})$`);
  const names = Array.from(source.matchAll(/\\.|\[(?:\\.|[^\\\]])*\]|\((?:\?<(\w+)>|(?!\?))/g)).filter(([found]) =>
    found.startsWith('('),
  );
  return {
    groupCount: names.length,
    groupNames: Object.fromEntries(names.flatMap(([, name], index) => (name === undefined ? [] : [[name, index + 1]]))),
    isWhole: (text) => whole.test(text),
    matchWhole: (text) => whole.exec(text) ?? undefined,
  };
}

/** Maps Java regex syntax to the syntax of a target engine. */
interface Dialect {
  /** The expansion of each predefined character class, without the enclosing brackets. */
  readonly classes: Readonly<Record<string, string>>;
  /** Escape sequences that mean the same in Java and the target engine. */
  readonly kept: RegExp;
  /** Whether the flags `i`, `m` and `s` are supported. */
  readonly hasFlags: boolean;
  codeUnit(hex: string): string;
}

/**
 * The whitespace characters, for use in a character class. The string ends with a range, so that a `-` after it is
 * treated as a literal.
 */
const SPACES = ' \\t-\\r';
const POSIX = 'Lower Upper Alpha Digit Alnum Punct Graph Print Blank Cntrl XDigit Space'.split(' ');
const RE2: Dialect = {
  classes: {
    '\\s': SPACES,
    '\\S': '\\x{0}-\\x{8}\\x{e}-\\x{1f}!-\\x{10ffff}',
    ...Object.fromEntries(POSIX.map((name) => [`\\p{${name}}`, `[:${name.toLowerCase()}:]`])),
  },
  kept: /^\\(?:[dDwWbBAzntrf]|[pP](?:\{|[A-Z])|x)/,
  hasFlags: true,
  codeUnit: (hex) => `\\x{${hex}}`,
};
const SCRIPT: Dialect = {
  classes: { '.': '^\\n\\r\\x85\\u2028\\u2029', '\\s': SPACES, '\\S': '\\0-\\x08\\x0e-\\x1f!-\\uffff' },
  kept: /^\\(?:[dDwWbBntrfk1-9]|x[0-9A-Fa-f])/,
  hasFlags: false,
  codeUnit: (hex) => `\\u${hex}`,
};

const TOKEN = new RegExp(
  [
    /\\Q[\s\S]*?(?:\\E|$)/,
    /\\[pP](?:\{\w+\}|[A-Z])|\\u[0-9A-Fa-f]{4}|\\x(?:[0-9A-Fa-f]{2}|\{[0-9A-Fa-f]+\})|\\[\s\S]/,
    /\(\?[a-zA-Z-]+(?:\)[*+?{])?|\[\^?\]?|&&|\{\d+(?:,\d*)?\}|[\s\S]/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
);

/** Translates a Java pattern. Throws `SyntaxError` for syntax that has a different meaning in the target engine. */
function translated(pattern: string, { classes, kept, hasFlags, codeUnit }: Dialect): string {
  let isInClass = false;
  const refused = (token: string): SyntaxError => new SyntaxError(`${token} is not supported`);
  return pattern.replace(TOKEN, (token) => {
    if (token.startsWith('\\Q')) return escaped(token.slice(2).replace(/\\E$/, ''));
    if (token.startsWith('\\u')) return codeUnit(token.slice(2));
    const content = classes[token];
    if (content !== undefined && !(token === '.' && isInClass)) {
      return isInClass ? content : `[${content}]`;
    }
    if (/^\\[a-zA-Z0-9]/.test(token) && !kept.test(token)) throw refused(token);
    if (/^\(\?/.test(token) && !(hasFlags && /^\(\?[ims-]+$/.test(token))) throw refused(token);
    if (isInClass && /^(?:\[|&&|\\[b1-9])/.test(token)) throw refused(`${token} in a character class`);
    if (!isInClass && token === '{') throw refused('{ without a count');
    if (token.startsWith('[')) {
      isInClass = true;
      // A `]` right after the opening bracket is a literal in Java, but not in JavaScript.
      return token.replace(']', '\\]');
    }
    if (token === ']') isInClass = false;
    return token;
  });
}

const escaped = (text: string): string => text.replace(/[!-/:-@[-^`{-~]/g, '\\$&');

/**
 * Expands the group references in a replacement string. As in Java's `Matcher.appendReplacement`, a reference consumes
 * as many digits as still form a valid group number.
 */
function expand(replacement: string, groups: Groups, names: Engine['groupNames']): string {
  return replacement.replace(
    /\\([\s\S]?)|\$(?:\{(\w*)\}|(\d+)|)/g,
    (whole, kept?: string, name?: string, digits?: string) => {
      if (whole.startsWith('\\')) {
        if (kept === '') throw new RangeError('the character to be escaped is missing');
        return kept!;
      }
      if (digits === undefined) {
        const index = name !== undefined && Object.hasOwn(names, name) ? names[name] : undefined;
        if (index === undefined) throw new RangeError(`${whole} is not a valid group reference`);
        return groups[index] ?? '';
      }
      let length = 1;
      while (length < digits.length && Number(digits.slice(0, length + 1)) < groups.length) length++;
      const index = Number(digits.slice(0, length));
      if (index >= groups.length) throw new RangeError(`there is no group ${index}`);
      return (groups[index] ?? '') + digits.slice(length);
    },
  );
}
