/**
 * A topic's plain schema, which is the schema of its keys or values that have no schema ID. It is saved as the setting
 * `plainSchema` in the registry config of the subject `<topic>-key` or `<topic>-value` (ADR 0340).
 */
import { isInteger } from '../../client/schemas/schema-content.ts';
import { isObject } from '../../common/json/json-objects.ts';
import type { RegistryState } from './store/state.ts';
import { FRAMINGS, type MessagePart, PARTS, type PlainUse } from './wire.ts';

export interface SavedChoice extends PlainUse {
  readonly subject: string;
  /** Default: the latest. */
  readonly version?: number | undefined;
}

export interface TopicPart {
  readonly topic: string;
  readonly part: MessagePart;
}

/** The keys or values whose plain schema a subject's config can hold. */
export function topicPartOf(subject: string): TopicPart | undefined {
  const part = PARTS.find((each) => subject.endsWith(`-${each}`));
  return part && { topic: subject.slice(0, -`-${part}`.length), part };
}

export function isSavedChoice(value: unknown): value is SavedChoice {
  if (!isObject(value)) return false;
  const { subject, version = 1, message = '', framing = 'none' } = value;
  if (!FRAMINGS.some((each) => each === framing)) return false;
  return typeof subject === 'string' && isInteger(version) && version > 0 && typeof message === 'string';
}

export function savedChoice(state: RegistryState, topic: string, part: MessagePart): SavedChoice | undefined {
  const saved = state.configs.get(`${topic}-${part}`)?.plainSchema;
  if (!isSavedChoice(saved)) return undefined;
  const { subject, version, message, framing } = saved;
  return { subject, version, message, framing };
}
