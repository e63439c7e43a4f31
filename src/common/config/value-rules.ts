/**
 * Checks config values against constraints other than their type. The checks are built by parsing the descriptions that
 * Kafka's validators print, such as `[0,...]`.
 */
import type { ConfigKey } from './catalogue/key.ts';

export interface Rule {
  /** A description of the valid values, for use in error messages and documentation. */
  readonly allowed: string;
  /** Returns what is wrong with a number, or null if it is valid. */
  checkNumber?(value: number): string | null;
  /** Returns what is wrong with a string, or null if it is valid. */
  checkString?(value: string): string | null;
  /** Whether repeated entries of a list are dropped before it is validated. */
  readonly dropsDuplicates?: true;
  /** Returns what is wrong with a list, or null if it is valid. */
  checkList?(values: readonly string[]): string | null;
}

const MINIMUM = /^\[(-?[\d.]+),\.\.\.\]$/;
const RANGE = /^\[(-?[\d.]+),\.\.\.,(-?[\d.]+)\](?: or (-?\d+))?$/;
const NAMES = /^(\(case insensitive\) )?\[(.+)\]$/;
const REPLICAS = '[partitionId]:[brokerId],[partitionId]:[brokerId],...';
const OFFSET_RESET = '[latest, earliest, by_duration:PnDTnHnMn.nS]';
export const DURATION = /^[+]?P(?=.)([+]?\d+D)?(T(?=.)([+]?\d+H)?([+]?\d+M)?([+]?\d+(?:\.\d{0,9})?S)?)?$/i;
const VOTER = /^\d+@\[?[0-9a-zA-Z\-%._:]*\]?:\d+$/;
const HOST_AND_PORT = /^(?:.*:\/\/)?\[?([0-9a-zA-Z\-%._:]*)\]?:([0-9]+)$/;

const TYPE_WORDS: Readonly<Record<ConfigKey['type'], string>> = {
  BOOLEAN: 'true or false',
  STRING: 'any text',
  INT: 'a 32-bit integer',
  SHORT: 'a 16-bit integer',
  LONG: 'a 64-bit integer',
  DOUBLE: 'a number',
  LIST: 'a comma-separated list',
  CLASS: 'the name of a class',
  PASSWORD: 'any text',
};

/**
 * Returns the validation rule for a config key. Two keys have validators that Kafka does not describe, so they are
 * recognized by `name` instead.
 */
export function ruleOf(name: string, key: ConfigKey): Rule {
  if (name === 'controller.quorum.voters') return votersRule;
  if (name === 'controller.quorum.bootstrap.servers') return bootstrapServersRule;
  const { valid } = key;
  const words = TYPE_WORDS[key.type];
  if (key.type === 'LIST') {
    if (valid === REPLICAS) return throttledReplicasRule;
    return validListRule(key, NAMES.exec(valid ?? '')?.[2]?.split(', '));
  }
  if (valid === undefined || valid === 'non-null string') return { allowed: words };
  if (valid === 'non-empty string') {
    return { allowed: 'a non-empty string', checkString: (v) => (v === '' ? 'it is empty' : null) };
  }
  if (valid === OFFSET_RESET) return offsetResetRule;
  const minimum = MINIMUM.exec(valid);
  if (minimum !== null) return rangeRule(words, minimum[1]!);
  const range = RANGE.exec(valid);
  if (range !== null) return rangeRule(words, range[1]!, range[2]!, range[3]);
  const names = NAMES.exec(valid);
  if (names === null) throw new Error(`Cannot parse the catalogue constraint for ${name}: ${valid}`);
  return namesRule(names[2]!.split(', '), names[1] !== undefined);
}

function rangeRule(words: string, min: string, max?: string, or?: string): Rule {
  const bounds = max === undefined ? `at least ${min}` : `from ${min} to ${max}${or === undefined ? '' : `, or ${or}`}`;
  return {
    allowed: `${words}, ${bounds}`,
    checkNumber(value) {
      if (or !== undefined && value === Number(or)) return null;
      if (value < Number(min)) return 'it is too small';
      if (max !== undefined && value > Number(max)) return 'it is too large';
      return null;
    },
  };
}

function namesRule(names: readonly string[], ignoreCase: boolean): Rule {
  const list = names.join(', ');
  return {
    allowed: `one of ${list}`,
    checkString(value) {
      if (names.includes(ignoreCase ? value.toUpperCase() : value)) return null;
      return 'it is unknown';
    },
  };
}

function validListRule(key: ConfigKey, names: readonly string[] | undefined): Rule {
  const anyOf = names === undefined ? TYPE_WORDS.LIST : `any of ${names.join(', ')}, separated by commas`;
  return {
    allowed: key.nonEmpty ? `${anyOf}, not empty` : anyOf,
    dropsDuplicates: true,
    checkList(values) {
      if (key.nonEmpty && values.length === 0) return 'it is empty';
      if (values.includes('')) return 'an entry is empty';
      return values.some((value) => names?.includes(value) === false) ? 'an entry is unknown' : null;
    },
  };
}

const offsetResetRule: Rule = {
  allowed: 'latest, earliest, or by_duration: followed by a non-negative ISO 8601 duration, as in by_duration:PT1H',
  checkString(value) {
    if (value === 'latest' || value === 'earliest') return null;
    if (value.startsWith('by_duration:') && DURATION.test(value.slice('by_duration:'.length))) return null;
    return 'it is not a reset strategy';
  },
};

const throttledReplicasRule: Rule = {
  allowed: `* or ${REPLICAS}`,
  checkList(values) {
    if (values.length === 1 && values[0] === '*') return null;
    return checkEntries(
      values.filter((value) => value !== ''),
      /^\d+:\d+$/,
    );
  },
};

const votersRule: Rule = {
  allowed: '{id}@{host}:{port}, separated by commas',
  checkList: (values) => checkEntries(values, VOTER),
};

const bootstrapServersRule: Rule = {
  allowed: '{host}:{port}, separated by commas',
  checkList: (values) => checkEntries(values, HOST_AND_PORT),
};

function checkEntries(values: readonly string[], format: RegExp): string | null {
  const index = values.findIndex((value) => !format.test(value));
  return index < 0 ? null : `entry ${index + 1} is malformed`;
}
