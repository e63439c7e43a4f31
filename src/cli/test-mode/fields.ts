import { rejectUnknown } from '../../common/text/refuse-unknown.ts';

/**
 * Provides typed access to the fields of a control request. A null field is treated as absent, so that client libraries
 * can forward their optional arguments unchanged. If a field is invalid, each method throws a `TypeError` that names
 * it.
 */
export class Fields {
  readonly values: Readonly<Record<string, unknown>>;
  readonly #path: string;

  /** @param path the prefix for field names in errors, such as `records[0].` */
  constructor(values: object, path = '') {
    this.values = Object.fromEntries(Object.entries(values).filter(([, value]) => value !== null));
    this.#path = path;
  }

  has(name: string): boolean {
    return Object.hasOwn(this.values, name);
  }

  string(name: string): string {
    const value = this.values[name];
    return typeof value === 'string' ? value : this.reject(name, 'a string');
  }

  /** Reads an integer field. A string of digits is accepted too, because path and query parameters are strings. */
  integer(name: string, min = 0): number {
    const given = this.values[name];
    const value = typeof given === 'string' && /^-?\d+$/.test(given) ? Number(given) : given;
    const isValid = typeof value === 'number' && Number.isSafeInteger(value) && value >= min;
    return isValid ? value : this.reject(name, `an integer of at least ${min}`);
  }

  /** Reads a boolean field. `true` and `false` are accepted as strings too, for query parameters. */
  boolean(name: string): boolean {
    const value = this.values[name];
    if (value === 'true' || value === 'false') return value === 'true';
    return typeof value === 'boolean' ? value : this.reject(name, 'true or false');
  }

  oneOf<const T>(name: string, choices: readonly T[]): T {
    return choices.find((each) => each === this.values[name]) ?? this.reject(name, `one of ${choices.join(', ')}`);
  }

  /**
   * Reads a nested object.
   * @param known the fields that the object may have; if omitted, any field is allowed
   */
  object(name: string, known?: readonly string[]): Fields {
    return this.#nested(name, this.values[name], known);
  }

  /** Reads a field that contains a list of objects. A missing field is treated as an empty list. */
  list(name: string, known: readonly string[]): Fields[] {
    const value = this.values[name] ?? [];
    if (!Array.isArray(value)) return this.reject(name, 'a list');
    return value.map((each, index) => this.#nested(`${name}[${index}]`, each, known));
  }

  /** Reads the given fields into an options object, skipping any that are absent. */
  optional<T extends Record<string, (name: string) => unknown>>(readers: T): { [K in keyof T]?: ReturnType<T[K]> } {
    const present = Object.entries(readers).flatMap(([name, read]) => (this.has(name) ? [[name, read(name)]] : []));
    return Object.fromEntries(present);
  }

  reject(name: string, expected: string): never {
    const found = this.has(name) ? `, not ${JSON.stringify(this.values[name]).slice(0, 100)}` : ', but is missing';
    throw new TypeError(`${this.nameOf(name)} must be ${expected}${found}`);
  }

  nameOf(name: string): string {
    return this.#path + name;
  }

  #nested(name: string, value: unknown, known: readonly string[] | undefined): Fields {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      throw new TypeError(`${this.nameOf(name)} must be an object`);
    }
    if (known !== undefined) rejectUnknown(this.nameOf(name), value, known, 'field');
    return new Fields(value, `${this.nameOf(name)}.`);
  }
}
