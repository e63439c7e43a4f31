import { unitSynonyms } from './broker-synonyms.ts';
import { brokerKeys } from './catalogue/broker.ts';
import { throttleKeys } from './catalogue/broker-replication.ts';
import type { ConfigKey } from './catalogue/key.ts';
import { samsaKeys } from './catalogue/samsa.ts';
import { samsaDefaults } from './samsa-defaults.ts';
import { type ConfigValue, type ParsedValue, parseValue } from './value.ts';

const catalogue: ReadonlyMap<string, ConfigKey> = new Map<string, ConfigKey>([
  ...Object.entries(brokerKeys),
  ...Object.entries(samsaKeys),
]);
const throttles: ReadonlyMap<string, ConfigKey> = new Map(Object.entries(throttleKeys));
const defaults: ReadonlyMap<string, { readonly value: string }> = new Map(Object.entries(samsaDefaults));

/** The catalogue entry for a Kafka or Samsa broker key. */
export function findBrokerKey(name: string): ConfigKey | undefined {
  return catalogue.get(name);
}

/** The catalogue entry for a throttle key, which can only be set dynamically. */
export function findThrottleKey(name: string): ConfigKey | undefined {
  return throttles.get(name);
}

export function brokerKeyNames(): string[] {
  return [...catalogue.keys()].sort();
}

/** A key's default as a string. Samsa's default takes precedence over Kafka's. */
export function defaultText(name: string): string | null {
  return defaults.get(name)?.value ?? catalogue.get(name)?.default ?? null;
}

/** An immutable view of all broker settings: explicit values layered over the defaults. */
export class Settings {
  /** The raw values as supplied, including unknown keys. */
  readonly originals: ReadonlyMap<string, string>;
  readonly #parsed: Map<string, ParsedValue>;

  /**
   * Throws `InvalidValueError` for the first invalid value. `parsed` holds previously parsed values that are still
   * valid.
   */
  constructor(originals: ReadonlyMap<string, string>, parsed: ReadonlyMap<string, ParsedValue> = new Map()) {
    this.originals = originals;
    this.#parsed = new Map(parsed);
    for (const name of originals.keys()) this.#parse(name);
  }

  /** Returns the parsed value of a key, or undefined if the key is unknown. */
  value(name: string): ConfigValue | undefined {
    return this.#parse(name)?.value;
  }

  /**
   * Returns the value as Kafka would format it. Unlike `value`, it is exact even for 64-bit integers. Returns null if
   * the key is unset, and undefined if it is unknown.
   */
  text(name: string): string | null | undefined {
    const parsed = this.#parse(name);
    return parsed?.value === null ? null : parsed?.text;
  }

  /**
   * Returns a copy of these settings with dynamic updates applied. Updating a key also overrides the keys that express
   * the same setting in other units.
   */
  with(altered: ReadonlyMap<string, string>): Settings {
    if (altered.size === 0) return this;
    const originals = new Map(this.originals);
    const parsed = new Map(this.#parsed);
    for (const name of [...altered.keys()].flatMap(unitSynonyms)) {
      originals.delete(name);
      parsed.delete(name);
    }
    for (const [name, text] of altered) originals.set(name, text);
    return new Settings(originals, parsed);
  }

  /**
   * Returns the parsed value of a key. Defaults are parsed on first use, because parsing all 300 of them would slow
   * down startup.
   */
  #parse(name: string): ParsedValue | undefined {
    const known = this.#parsed.get(name);
    if (known !== undefined) return known;
    const key = catalogue.get(name);
    if (key === undefined) return undefined;
    const text = this.originals.get(name) ?? defaultText(name);
    const parsed = text === null ? { value: null, text: '' } : parseValue(name, key, text);
    this.#parsed.set(name, parsed);
    return parsed;
  }
}
