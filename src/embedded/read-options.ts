/** Validates the values of options, for callers that do not use TypeScript. Each function throws a `TypeError`. */
import { inspect } from 'node:util';
import type { Isolation } from '../client/consume/offsets.ts';
import type { Start } from '../client/consume/start.ts';

/** A 64-bit integer in any form in which Kafka clients return one. kafkajs uses strings. */
export type Long = number | bigint | string;

/** Converts a number, a bigint or a string of digits, and refuses to round it. */
export function integerOf(name: string, given: unknown, alternatives = ''): number {
  const isInteger = typeof given === 'bigint' || (typeof given === 'string' && /^-?\d+$/.test(given));
  const value = isInteger ? Number(given) : given;
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value;
  return reject(name, `${alternatives}an integer below 2^53`, given);
}

/** Reads a count or a duration, which may be infinite. */
export function amountOf(name: string, given: unknown): number {
  const value = typeof given === 'bigint' ? Number(given) : given;
  return typeof value === 'number' && !Number.isNaN(value) ? value : reject(name, 'a number', given);
}

export function isolationOf(given: unknown = 'read_committed'): Isolation {
  if (given === 'read_committed' || given === 'read_uncommitted') return given;
  return reject('isolation', "'read_committed' or 'read_uncommitted'", given);
}

export function startOf(given: unknown): Start {
  if (given === 'earliest' || given === 'latest') return { kind: given };
  return { kind: 'exact', offset: integerOf('offset', given, "'earliest', 'latest' or ") };
}

export function booleanOf(name: string, given: unknown = false): boolean {
  return typeof given === 'boolean' ? given : reject(name, 'true or false', given);
}

function reject(name: string, expected: string, given: unknown): never {
  throw new TypeError(`${name} must be ${expected}, not ${inspect(given)}`);
}
