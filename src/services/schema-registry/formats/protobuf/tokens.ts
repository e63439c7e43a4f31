import { invalidSchema, type RegistryError } from '../../errors.ts';
import { checkDepth } from '../format.ts';

/**
 * The value of an option: the source text of an identifier or number, the bytes of a string, or the fields of a
 * message.
 */
export type OptionValue = string | Buffer | Option[];

/** An option, or a field of a message-valued option. Extension names are in brackets. */
export interface Option {
  readonly name: string;
  readonly value: OptionValue;
}

const SPACE = /\/\/.*|\/\*[\s\S]*?(?:\*\/|$)|\s+/y;
const TOKEN = /"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?|-?(?:\d+\.?\d*|\.\d+)[eE][+-]\d+|-?[\w.]+|[\s\S]/y;
const ESCAPE = /\\([0-7]{1,3}|[xX][\da-fA-F]{1,2}|u[\da-fA-F]{4}|U00(?:0[\da-fA-F]|10)[\da-fA-F]{4}|.)/g;
const CONTROLS: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };
const MAX_NAME_LENGTH = 500;

/**
 * A tokenizer and option parser for `.proto` files, needed because protobufjs loses repeated values, escapes and
 * numeric precision in options.
 */
export class Tokens {
  /** The next token, or an empty string at the end of the input. */
  next = '';
  line = 1;
  readonly #source: string;
  #at = 0;
  #text = '';

  constructor(source: string) {
    this.#source = source;
  }

  take(): string {
    const taken = this.next;
    this.#text += taken;
    for (let space = this.#match(SPACE); ; space = this.#match(SPACE)) {
      if (space === '') break;
      const breaks = space.replace(/[^\n]+/g, '');
      this.line += breaks.length;
      this.#text += breaks || ' ';
    }
    this.next = this.#match(TOKEN);
    if (this.next.length > MAX_NAME_LENGTH && isWord(this.next)) {
      throw invalidSchema(`a name on line ${this.line} is too long`);
    }
    return taken;
  }

  /** Returns the text consumed since the last call. Comments become whitespace; line breaks are kept. */
  flush(): string {
    const text = this.#text;
    this.#text = '';
    return text;
  }

  /** Reads an option of the form `name = value`. If the value is a list, returns one option per item. */
  option(): Option[] {
    const path: string[] = [];
    while (!this.#skip('=')) {
      if (this.#skip('(')) path.push(`[${this.#name(')')}]`);
      else if (isWord(this.next)) path.push(...this.take().split('.').filter(Boolean));
      else throw this.#unexpected();
      checkDepth(path.length);
    }
    const last = path.pop();
    if (last === undefined) throw this.#unexpected();
    const innermost = this.#values(last, path.length);
    return path.reduceRight((value, name): Option[] => [{ name, value }], innermost);
  }

  #values(name: string, depth: number): Option[] {
    if (!this.#skip('[')) return [{ name, value: this.#value(depth) }];
    const options: Option[] = [];
    while (!this.#skip(']')) {
      options.push({ name, value: this.#value(depth) });
      this.#skip(',');
    }
    return options;
  }

  #value(depth: number): OptionValue {
    checkDepth(depth);
    if (this.#skip('{')) return this.#message('}', depth + 1);
    if (this.#skip('<')) return this.#message('>', depth + 1);
    if (isWord(this.next)) return this.take();
    const parts: Buffer[] = [];
    while (/^(["']).*\1$/s.test(this.next)) parts.push(unescaped(this.take().slice(1, -1)));
    if (parts.length === 0) throw this.#unexpected();
    return Buffer.concat(parts);
  }

  /** Reads a message in Protobuf's text format. */
  #message(end: string, depth: number): Option[] {
    const fields: Option[][] = [];
    while (!this.#skip(end)) {
      if (this.next !== '[' && !isWord(this.next)) throw this.#unexpected();
      const name = this.#skip('[') ? `[${this.#name(']')}]` : this.take();
      this.#skip(':');
      fields.push(this.#values(name, depth));
      if (!this.#skip(',')) this.#skip(';');
    }
    return fields.flat();
  }

  #name(end: string): string {
    let name = '';
    while (!this.#skip(end)) {
      if ((this.next !== '/' && !isWord(this.next)) || name.length > MAX_NAME_LENGTH) throw this.#unexpected();
      name += this.take();
    }
    return name;
  }

  #skip(token: string): boolean {
    return this.next === token && this.take() === token;
  }

  #match(sticky: RegExp): string {
    sticky.lastIndex = this.#at;
    const found = sticky.exec(this.#source)?.[0] ?? '';
    this.#at += found.length;
    return found;
  }

  #unexpected(): RegistryError {
    return invalidSchema(`unexpected ${this.next.slice(0, 20) || 'end'} in an option (line ${this.line})`);
  }
}

function isWord(token: string): boolean {
  return /^-?[\w.]/.test(token);
}

function unescaped(literal: string): Buffer {
  const asBytes = (text: string): string => Buffer.from(text).toString('latin1');
  const bytes = asBytes(literal).replace(ESCAPE, (_all, code: string) => {
    if (/^[0-7]/.test(code)) return String.fromCharCode(Number.parseInt(code, 8));
    if (code.length === 1) return CONTROLS[code] ?? code;
    const number = Number.parseInt(code.slice(1), 16);
    return /^x/i.test(code) ? String.fromCharCode(number) : asBytes(String.fromCodePoint(number));
  });
  return Buffer.from(bytes, 'latin1');
}

/**
 * Escapes bytes for use in a string literal, without the quotes.
 * @param isText whether to leave non-ASCII characters unescaped. This is needed for text, because Java clients would
 * read each escaped byte as a separate character.
 */
export function escaped(bytes: Buffer, isText: boolean): string {
  const octal = (character: string): string => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`;
  const text = bytes.toString(isText ? 'utf8' : 'latin1').replace(/["\\]/g, '\\$&');
  return text.replace(isText ? /[^ -~\x80-\u{10ffff}]/gu : /[^ -~]/g, octal);
}

/** Parses a decimal, hexadecimal or octal literal. */
export function integerOf(token: string): bigint | undefined {
  const [, sign, digits] = /^(-?)(0x[\da-f]+|0[0-7]*|[1-9]\d*)$/i.exec(token) ?? [];
  return digits === undefined ? undefined : BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign ? -1n : 1n);
}
