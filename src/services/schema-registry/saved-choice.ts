/**
 * A topic's plain schema, which is the schema of its keys or values that have no schema ID. It is saved as the setting
 * `plainSchema` in the registry config of the subject `<topic>-key` or `<topic>-value` (ADR 0340).
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { type Cluster, isTransientFailure } from '../../client/cluster.ts';
import { isInteger } from '../../client/schemas/schema-content.ts';
import { isObject } from '../../common/json/json-objects.ts';
import { RegistryError } from './errors.ts';
import type { RegistryState } from './store/state.ts';
import type { SchemaStore } from './store/store.ts';
import { topicIdOf } from './store/topic.ts';
import { FRAMINGS, type MessagePart, PARTS, type PlainUse } from './wire.ts';

/** How long a read waits for the registry's schemas to load before it returns the messages undecoded. */
export const DECODE_TIMEOUT_MS = 2000;

export interface SavedChoice extends PlainUse {
  readonly subject: string;
  /** Default: the latest. */
  readonly version?: number | undefined;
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

/**
 * Whether the topic has a plain schema that this user can read now.
 * @param loadRegistry called only if the registry's topic exists
 */
export async function hasSavedChoice(
  cluster: Cluster,
  schemasTopic: string,
  loadRegistry: () => Promise<{ readonly store: SchemaStore }>,
  topic: string,
): Promise<boolean> {
  try {
    if ((await topicIdOf(cluster, schemasTopic)) === null) return false;
    const state = await (await loadRegistry()).store.read(cluster, () => true, DECODE_TIMEOUT_MS);
    return PARTS.some((part) => savedChoice(state, topic, part) !== undefined);
  } catch (failure) {
    if (isUnavailable(failure)) return false;
    throw failure;
  }
}

/** Whether a failure means that the registry cannot be read, now or by this user. */
export function isUnavailable(failure: unknown): boolean {
  return failure instanceof KafkaError || failure instanceof RegistryError || isTransientFailure(failure);
}
