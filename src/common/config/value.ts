/** Parses configuration values, with the rules of Kafka's `ConfigDef`. */

import { javaTrim } from '../text/java-trim.ts';
import type { ConfigKey, ConfigType } from './catalogue/key.ts';
import { InvalidValueError } from './config-error.ts';
import { type Rule, ruleOf } from './value-rules.ts';

export type ConfigValue = boolean | number | string | readonly string[] | null;

export interface ParsedValue {
  /** The parsed value. A LONG beyond 2^53 is rounded to the nearest JavaScript number, but `text` remains exact. */
  readonly value: ConfigValue;
  /** The value as Kafka formats it in DescribeConfigs. */
  readonly text: string;
}

/** The TypeScript type of a parsed value. */
export type ValueOf<T extends ConfigType> = T extends 'BOOLEAN'
  ? boolean
  : T extends 'INT' | 'SHORT' | 'LONG' | 'DOUBLE'
    ? number
    : T extends 'LIST'
      ? readonly string[]
      : string;

const INTEGER_BITS = { SHORT: 15n, INT: 31n, LONG: 63n };
const JAVA_DOUBLE = /^[+-]?(?:NaN|Infinity|(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?[dDfF]?)$/;

/**
 * Parses a config value. Throws `InvalidValueError` if `text` does not match the key's type or is outside its limits.
 */
export function parseValue(name: string, key: ConfigKey, text: string): ParsedValue {
  const parsed = checkedValue(key.type, ruleOf(name, key), javaTrim(text));
  if (typeof parsed !== 'string') return parsed;
  throw new InvalidValueError(name, key.type === 'PASSWORD' ? '[hidden]' : text, parsed, ruleOf(name, key).allowed);
}

/** Returns the value, or what is wrong with it. */
function checkedValue(type: ConfigType, rule: Rule, text: string): ParsedValue | string {
  switch (type) {
    case 'BOOLEAN': {
      const lower = text.toLowerCase();
      return lower === 'true' || lower === 'false' ? { value: lower === 'true', text: lower } : 'it is not a boolean';
    }
    case 'INT':
    case 'SHORT':
    case 'LONG': {
      if (!/^[+-]?\d+$/.test(text)) return 'it is not an integer';
      const exact = BigInt(text.replace(/^\+/, ''));
      const bound = 1n << INTEGER_BITS[type];
      if (exact >= bound || exact < -bound) return 'it is out of range';
      return rule.checkNumber?.(Number(exact)) ?? { value: Number(exact), text: exact.toString() };
    }
    case 'DOUBLE': {
      if (!JAVA_DOUBLE.test(text)) return 'it is not a number';
      const value = Number(text.replace(/[dDfF]$/, ''));
      return rule.checkNumber?.(value) ?? { value, text: javaDouble(value) };
    }
    case 'LIST': {
      const values = rule.dropsDuplicates ? [...new Set(splitList(text))] : splitList(text);
      return rule.checkList?.(values) ?? { value: values, text: values.join(',') };
    }
    default:
      return rule.checkString?.(text) ?? { value: text, text };
  }
}

/** Splits a comma-separated list and trims the entries. An empty string yields no entries. */
export function splitList(text: string): string[] {
  const trimmed = javaTrim(text);
  return trimmed === '' ? [] : trimmed.split(',').map(javaTrim);
}

/**
 * Formats a number like Java's `Double.toString`: always with a fraction, and in scientific notation at or above 10^7
 * and below 10^-3.
 */
export function javaDouble(value: number): string {
  if (!Number.isFinite(value) || value === 0) return Object.is(value, -0) ? '-0.0' : value === 0 ? '0.0' : `${value}`;
  const magnitude = Math.abs(value);
  if (magnitude >= 1e-3 && magnitude < 1e7) return Number.isInteger(value) ? `${value}.0` : `${value}`;
  const [digits, exponent] = value.toExponential().split('e');
  return `${digits!.includes('.') ? digits : `${digits}.0`}E${Number(exponent)}`;
}
