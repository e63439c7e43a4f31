/** Formats counts, lists and values for messages. */

/** Formats a number with its noun: `1 record`, `2 records`. */
export function count(number: number, one: string, many = `${one}s`): string {
  return `${number} ${number === 1 ? one : many}`;
}

/** Longer than any valid topic name. */
const MAX_SHOWN_CHARACTERS = 300;

/** Truncates a value, such as one that a client has sent, so that it cannot crowd out the rest of a message. */
export function abridged(value: string, maxCharacters = MAX_SHOWN_CHARACTERS): string {
  return value.length > maxCharacters ? `${value.slice(0, maxCharacters)}…` : value;
}

/** Lists the first `max` names, such as `a, b, c and 2 more`. */
export function someOf(names: Iterable<string>, max = 5): string {
  const all = [...names];
  return all.slice(0, max).join(', ') + (all.length > max ? ` and ${all.length - max} more` : '');
}

/**
 * Builds a command that the user may paste into a shell. Clients choose names such as group IDs, so each value is quoted.
 * @example shellCommand`samsa group describe ${'a; b'}`; // samsa group describe 'a; b'
 */
export function shellCommand(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  const quoted = (word: string) => (/^[\w.:@/-]+(?<!\.)$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);
  return String.raw({ raw: parts }, ...values.map(String).map(quoted));
}
