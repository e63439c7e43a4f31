import { JavaPattern } from '../patterns/java-pattern.ts';
import { javaTrim } from '../text/java-trim.ts';

const RULE = /(DEFAULT)|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?)/;
const SPLITTER = new RegExp(`[\\t-\\r ]*(${RULE.source}.*?|.*?)[\\t-\\r ]*(?:,[\\t-\\r ]*|$)`, 'g');
const WHOLE_RULE = new RegExp(`^(?:${RULE.source})$`);

const INT_MAX = 2 ** 31 - 1;

type Rule = (name: string) => string | undefined;

/** Thrown if no rule matches the name, or the matching rule cannot be applied. */
export class NoMatchingRuleError extends Error {
  override readonly name = 'NoMatchingRuleError';
}

/** `ssl.principal.mapping.rules` (Kafka's `SslPrincipalMapper`): maps a distinguished name to a principal name. */
export class SslPrincipalMapper {
  readonly #text: string;
  readonly #rules: readonly Rule[];

  /** Throws `SyntaxError` for an invalid rule or an unsupported pattern. */
  constructor(text: string) {
    this.#text = text;
    const rules = Array.from(javaTrim(text).matchAll(SPLITTER), (match) => match[1]!);
    this.#rules = rules.filter((rule) => rule !== '').map(parseRule);
  }

  /**
   * Returns the principal name produced by the first matching rule. Throws `NoMatchingRuleError` if no rule matches or
   * the rule cannot be applied.
   */
  principalOf(distinguishedName: string): string {
    try {
      for (const rule of this.#rules) {
        const name = rule(distinguishedName);
        if (name !== undefined) return name;
      }
    } catch (cause) {
      throw new NoMatchingRuleError(
        `a rule of ssl.principal.mapping.rules=${this.#text} cannot be applied to the distinguished name ${distinguishedName}: ${String(cause)}`,
        { cause },
      );
    }
    throw new NoMatchingRuleError(
      `no rule of ssl.principal.mapping.rules=${this.#text} matches the distinguished name ${distinguishedName}`,
    );
  }
}

function parseRule(text: string): Rule {
  const match = WHOLE_RULE.exec(text);
  if (match === null) {
    throw new SyntaxError(`"${text}" is not a valid rule; expected DEFAULT or RULE:pattern/replacement/[LU]`);
  }
  const [, isDefault, source, replacement, letter] = match;
  if (isDefault !== undefined) return (name) => name;
  const pattern = new JavaPattern(source!);
  return (name) => {
    if (!pattern.matches(name)) return undefined;
    const made = pattern.replaceWhole(name, withLiteralReferences(replacement!, pattern.groupCount))!;
    if (letter === 'L') return made.toLowerCase();
    return letter === 'U' ? made.toUpperCase() : made;
  };
}

/**
 * Escapes a reference to a group that does not exist, so that it appears as literal text in the result. As in Kafka,
 * only the first such reference is handled; a second one makes the rule fail.
 */
function withLiteralReferences(replacement: string, groupCount: number): string {
  if (groupCount === 0) return replacement;
  let result = replacement;
  for (const { index, 1: digits } of replacement.matchAll(/\$(\d+)/g)) {
    if (digits!.startsWith('0')) continue;
    let group = Number(digits);
    if (group > INT_MAX) throw new RangeError(`$${digits} is too large for a group number`);
    while (group > groupCount && group >= 10) group = Math.floor(group / 10);
    if (group > groupCount) result = `${result.slice(0, index)}\\${result.slice(index)}`;
  }
  return result;
}
