/**
 * Validates the options of the embedded API, for callers that do not use TypeScript and for the control interface of
 * test mode. Integers and booleans may be strings, as they are in a URL. Each function throws a `TypeError`.
 */

import { inspect } from 'node:util';
import { codedError } from '../common/text/coded-errors.ts';
import { rejectUnknown } from '../common/text/refuse-unknown.ts';

/** A 64-bit integer in any form in which Kafka clients return one. kafkajs uses strings. */
export type Long = number | bigint | string;

type Reader<T = unknown> = (name: string, given: unknown) => T;
type Options<Readers extends Record<string, Reader>> = { [Name in keyof Readers]?: ReturnType<Readers[Name]> };

/** Reads the options of a method, and rejects unknown ones. An undefined option is left out. */
export function readOptions<Readers extends Record<string, Reader>>(
  method: string,
  given: object,
  readers: Readers,
  prefix = '',
): Options<Readers> {
  rejectUnknown(method, given, Object.keys(readers));
  const present = Object.entries(given).filter(([, value]) => value !== undefined);
  const read = present.map(([name, value]) => [name, readers[name]!(prefix + name, value)]);
  return Object.fromEntries(read);
}

/** Returns a reader for a nested object. */
export function fieldsOf<Readers extends Record<string, Reader>>(readers: Readers): Reader<Options<Readers>> {
  return (name, given) => readOptions(name, objectOf(name, given), readers, `${name}.`);
}

/** Leaves out null fields, so that the clients of the control interface can forward their optional arguments. */
export function objectOf(name: string, given: unknown): object {
  if (typeof given !== 'object' || given === null || Array.isArray(given)) return reject(name, 'an object', given);
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== null));
}

export function listOf<T>(name: string, given: unknown, read: Reader<T>): T[] {
  return Array.isArray(given) ? given.map((each, at) => read(`${name}[${at}]`, each)) : reject(name, 'a list', given);
}

/** Converts a number, a bigint or a string of digits, and refuses to round it. */
export function integerOf(name: string, given: unknown, alternatives = ''): number {
  const value = asNumber(given);
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value;
  return reject(name, `${alternatives}an integer below 2^53`, given);
}

/** Reads a count or a duration, which may be infinite. */
export function amountOf(name: string, given: unknown): number {
  const value = asNumber(given);
  return typeof value === 'number' && !Number.isNaN(value) ? value : reject(name, 'a number', given);
}

function asNumber(given: unknown): unknown {
  return typeof given === 'bigint' || (typeof given === 'string' && /^-?\d+$/.test(given)) ? Number(given) : given;
}

export function booleanOf(name: string, given: unknown): boolean {
  if (given === true || given === 'true') return true;
  return given === false || given === 'false' ? false : reject(name, 'true or false', given);
}

export function stringOf(name: string, given: unknown): string {
  return typeof given === 'string' ? given : reject(name, 'a string', given);
}

export function oneOf<const T>(choices: readonly T[]): Reader<T> {
  return (name, given) =>
    choices.find((each) => each === asNumber(given)) ?? reject(name, `one of ${choices.join(', ')}`, given);
}

export function reject(name: string, expected: string, given: unknown): never {
  const found = given === undefined ? 'but is missing' : `not ${inspect(given).slice(0, 100)}`;
  throw codedError('INVALID_ARGUMENT', `${name} must be ${expected}, ${found}`);
}
