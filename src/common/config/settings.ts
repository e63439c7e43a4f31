import { sameInOtherUnits } from './broker-synonyms.ts';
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

/** The catalogue entry of a broker key, Kafka's or Samsa's own. */
export function findBrokerKey(name: string): ConfigKey | undefined {
  return catalogue.get(name);
}

/** A key that only a running broker accepts. */
export function findThrottleKey(name: string): ConfigKey | undefined {
  return throttles.get(name);
}

export function brokerKeyNames(): string[] {
  return [...catalogue.keys()].sort();
}

/** A key's default as text: Samsa's if it differs from Kafka's. */
export function defaultText(name: string): string | null {
  return defaults.get(name)?.value ?? catalogue.get(name)?.default ?? null;
}

/** All settings of a broker: the given values over the defaults. Immutable. */
export class Settings {
  /** The texts that were given, with unknown keys. */
  readonly originals: ReadonlyMap<string, string>;
  readonly #parsed: Map<string, ParsedValue>;

  /**
   * Throws `InvalidValueError` for the first invalid value. `parsed` are values that were parsed before and are still
   * valid.
   */
  constructor(originals: ReadonlyMap<string, string>, parsed: ReadonlyMap<string, ParsedValue> = new Map()) {
    this.originals = originals;
    this.#parsed = new Map(parsed);
    for (const name of originals.keys()) this.#parse(name);
  }

  /** The typed value of a known key; undefined for other names. */
  value(name: string): ConfigValue | undefined {
    return this.#parse(name)?.value;
  }

  /** The value in Kafka's notation, exact also for longs. Null if unset, undefined for unknown keys. */
  text(name: string): string | null | undefined {
    const parsed = this.#parse(name);
    return parsed?.value === null ? null : parsed?.text;
  }

  /** A copy with values that were changed at run time. They replace the same setting in other units. */
  with(altered: ReadonlyMap<string, string>): Settings {
    if (altered.size === 0) return this;
    const originals = new Map(this.originals);
    const parsed = new Map(this.#parsed);
    for (const name of [...altered.keys()].flatMap(sameInOtherUnits)) {
      originals.delete(name);
      parsed.delete(name);
    }
    for (const [name, text] of altered) originals.set(name, text);
    return new Settings(originals, parsed);
  }

  /** Defaults are parsed on first use. Parsing all 300 would slow down the start. */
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
