/**
 * A topic's plain schema, which is the schema of its keys or values that have no schema ID. It is saved as the setting
 * `plainSchema` in the registry config of the subject `<topic>-key` or `<topic>-value` (ADR 0340).
 */
import type { Cluster } from '../../client/cluster.ts';
import { ignoring } from '../../client/errors.ts';
import { isInteger } from '../../client/schemas/schema-content.ts';
import { isObject } from '../../common/json/json-objects.ts';
import type { RegistryState } from './store/state.ts';
import { FRAMINGS, type MessagePart, PARTS, type PlainUse } from './wire.ts';

export interface SavedChoice extends PlainUse {
  readonly subject: string;
  /** Default: the latest. */
  readonly version?: number | undefined;
  /** The topic that the choice was saved for. Without it, the choice applies to any topic with the name. */
  readonly topicId?: string | undefined;
}

/** The choices that apply to a topic's keys and values. */
export type TopicChoices = { readonly [Part in MessagePart]?: SavedChoice | undefined };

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
  const { subject, version = 1, message = '', framing = 'none', topicId = '' } = value;
  if (!FRAMINGS.some((each) => each === framing) || typeof topicId !== 'string') return false;
  return typeof subject === 'string' && isInteger(version) && version > 0 && typeof message === 'string';
}

/** Returns the setting as it is stored, even if its topic has been deleted since. */
export function savedChoice(state: RegistryState, topic: string, part: MessagePart): SavedChoice | undefined {
  const saved = state.configs.get(`${topic}-${part}`)?.plainSchema;
  if (!isSavedChoice(saved)) return undefined;
  const { subject, version, message, framing, topicId } = saved;
  return { subject, version, message, framing, topicId };
}

/** Returns a topic's choices, without those that were saved for an earlier topic with its name. */
export async function currentChoices(cluster: Cluster, state: RegistryState, topic: string): Promise<TopicChoices> {
  const saved = PARTS.map((part) => savedChoice(state, topic, part));
  const topicId = saved.some((each) => each?.topicId !== undefined) ? await currentTopicId(cluster, topic) : undefined;
  const [key, value] = saved.map((each) => ((each?.topicId ?? topicId) === topicId ? each : undefined));
  return { key, value };
}

/** Undefined if the topic does not exist, or if the user may not describe it. */
export async function currentTopicId(cluster: Cluster, topic: string): Promise<string | undefined> {
  const unlessUnknown = ignoring('UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION', 'TOPIC_AUTHORIZATION_FAILED');
  return cluster.ports.topicIdOf?.(topic) ?? (await cluster.topic(topic).catch(unlessUnknown))?.topicId;
}
