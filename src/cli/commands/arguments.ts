/** Parses the arguments that several commands share, and reads the files that they name. */

import { readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { OFFSET_SPECS, type OffsetSpec, parseOffsetSpec } from '../../client/consume/offset-spec.ts';
import type { TopicSelection } from '../../client/groups/topic-selection.ts';
import { isSetting, shownSetting } from '../../common/config/misplaced-secrets.ts';
import { plainValue } from '../../common/config/units.ts';
import { decodeText } from '../../common/platform/decode-text.ts';

/** Thrown when the command-line arguments are invalid. The message describes the correct usage. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Parses a `key=value` config argument, and converts a duration or size such as `7d` to a plain number. */
export function parseConfig(text: string): [key: string, value: string] {
  const [key, value] = parseSetting(text);
  return [key, plainValue(key, value)];
}

/** Like `parseAssignment`, for a value that may be a secret. */
export function parseSetting(text: string): [key: string, value: string] {
  if (!isSetting(text)) throw new UsageError(`'${shownSetting(text)}' is not of the form key=value`);
  return parseAssignment(text);
}

/** Parses `key=value`. The value may contain equals signs. */
export function parseAssignment(text: string): [key: string, value: string] {
  const at = text.indexOf('=');
  if (at < 1) throw new UsageError(`'${text}' is not of the form key=value`);
  return [text.slice(0, at), text.slice(at + 1)];
}

export function readText(path: string): string {
  return decodeText(readBytes(path), path);
}

/** Reads a file argument, where `-` stands for standard input. */
export async function readTextArgument(file: string, stdin: NodeJS.ReadableStream): Promise<string> {
  return file === '-' ? decodeText(await buffer(stdin), 'standard input') : readText(file);
}

export function readBytes(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (cause) {
    throw new UsageError(`${path} cannot be read: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
}

export function parseOffset(text: string, nowMs = Date.now()): OffsetSpec {
  const spec = parseOffsetSpec(text, nowMs);
  if (spec === undefined) throw new UsageError(`'${text}' is not a valid offset: ${OFFSET_SPECS}`);
  return spec;
}

/** Parses Kafka's `orders` or `orders:0,2`. */
export function parseTopicSelection(text: string): TopicSelection {
  const [, topic, list] = /^([^:]+)(?::(\d+(?:,\d+)*))?$/.exec(text) ?? [];
  if (topic === undefined) throw new UsageError(`the topic ${text} is not of the form orders or orders:0,2`);
  return { topic, partitions: list?.split(',').map(Number) };
}
