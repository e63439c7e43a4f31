/** Formats counts, lists and values for messages. */

/** Formats a number with its noun: `1 record`, `2 records`. */
export function count(number: number, one: string, many = `${one}s`): string {
  return `${number} ${number === 1 ? one : many}`;
}

/** Formats a rate, with a decimal only if it is low: `0.4/s`, `120/s`. */
export function perSecond(rate: number): string {
  return `${rate >= 10 ? Math.round(rate) : Number(rate.toPrecision(2))}/s`;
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

/** A leading `@` would expand a variable in PowerShell, and a trailing dot would look like the end of a sentence. */
const PLAIN_WORD = /^(?![-@])[\w.:@/-]+(?<!\.)$/;
/**
 * Text that POSIX shells, fish, PowerShell and cmd.exe all take literally between double quotes. They have no escape in
 * common, so nothing is escaped. A backslash is literal before a letter or a digit, as in a Windows path.
 */
const QUOTABLE_WORD = /^(?!-)(?:[\p{L}\p{M}\p{N}_.:@/ ,+=#~[\]-]|\\(?=\w))+$/u;

type CommandValue = string | number | ShellCommand | readonly CommandValue[];

/** A command that the user may paste into any shell. As a string, it is the command line. */
export class ShellCommand {
  /** The names that the command line leaves out, by their placeholders. */
  readonly placeholders = new Map<string, string>();
  readonly #parts: readonly string[];
  readonly #values: readonly CommandValue[];
  readonly #line: string;

  constructor(parts: readonly string[], values: readonly CommandValue[]) {
    this.#parts = parts;
    this.#values = values;
    this.#line = this.#render(this).trimEnd();
  }

  toString(): string {
    return this.#line;
  }

  #render(value: CommandValue): string {
    if (typeof value === 'number') return String(value);
    if (typeof value === 'string') return this.#word(value);
    if (!(value instanceof ShellCommand)) return value.map((each) => this.#render(each)).join(' ');
    return String.raw({ raw: value.#parts }, ...value.#values.map((each) => this.#render(each)));
  }

  #word(name: string): string {
    if (PLAIN_WORD.test(name)) return name;
    if (QUOTABLE_WORD.test(name)) return `"${name}"`;

    const placeholder = this.placeholders.size === 0 ? 'NAME' : `NAME${this.placeholders.size + 1}`;
    this.placeholders.set(placeholder, name);
    return placeholder;
  }
}

/**
 * Builds a command from names that clients may have chosen, such as group IDs. A name that any shell would interpret, or
 * that could be taken for a flag, is replaced by a placeholder. `suggest` shows the name beside the command; a message
 * that contains the command should state the name itself. The items of a list become separate words.
 * @example shellCommand`samsa group describe ${'a; b'}`; // samsa group describe NAME
 */
export function shellCommand(parts: TemplateStringsArray, ...values: readonly CommandValue[]): ShellCommand {
  return new ShellCommand(parts, values);
}
