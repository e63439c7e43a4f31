/**
 * Writes to the schema registry's topic, a compacted topic with a single partition. Used by the registry and by
 * mirrors.
 */

import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { countValues, MAX_RECORD_VALUES } from '../../common/json/untrusted-json.ts';
import type { Cluster } from '../cluster.ts';
import { scan } from '../consume/scan.ts';
import { throwIfFailed } from '../errors.ts';
import { type MessageHeaders, toRecord } from '../messages.ts';
import { appendOnce } from '../produce/conditional-append.ts';
import { createTopic } from '../resources/topics.ts';

/** A record in the schema registry's topic. A null value is a tombstone. */
export interface SchemaRecord {
  readonly key: string;
  readonly value: string | null;
}

/** The largest schema ID or version. Confluent's wire format stores the ID as a signed 32-bit integer. */
export const MAX_ID = 2 ** 31 - 1;
export const HIGHEST_IDS_KEY = JSON.stringify({ keytype: 'NOOP', magic: 0 });

/**
 * Builds a record that stores the highest schema ID of each context, so that IDs are not reused after compaction
 * removes a deleted schema. Other registry implementations ignore this record.
 */
export function highestIdsRecord(highestIds: ReadonlyMap<string, number>): SchemaRecord {
  return { key: HIGHEST_IDS_KEY, value: JSON.stringify({ highestIds: Object.fromEntries(highestIds) }) };
}

export const MAX_REFERENCES = 1000;
const MAX_REFERRING_CONTEXT_CHARS = 255;
/** Limits a schema's metadata and rules, because they are merged, sorted and hashed on the event loop. */
const MAX_MEMBERS = 10_000;

/**
 * Describes the limit that the value of a SCHEMA or CONFIG record exceeds, if any. The registry refuses to write such a
 * record and skips it when reading, and copies leave it out.
 * @param subject a name such as `orders`, or `:.context:orders`
 */
export function excessOfRecord(subject: string, value: object): string | undefined {
  const references = 'references' in value && Array.isArray(value.references) ? value.references : [];
  // Each reference repeats the subject's context, so a small record could otherwise take gigabytes.
  const context = /^:(\.[^:]*)/.exec(subject)?.[1] ?? '';
  if (references.length > (context.length > MAX_REFERRING_CONTEXT_CHARS ? 0 : MAX_REFERENCES)) {
    return `it can have at most ${MAX_REFERENCES} references, and none in a context whose name has over ${MAX_REFERRING_CONTEXT_CHARS} characters`;
  }
  const members: unknown[] = [value];
  for (const each of members) {
    if (typeof each !== 'object' || each === null || each === references) continue;
    for (const member of Object.values(each)) {
      if (member !== undefined && members.push(member) > MAX_MEMBERS) {
        return `its metadata, rules and settings can have at most ${MAX_MEMBERS} JSON properties and list items`;
      }
    }
  }
  return undefined;
}

const MAX_REPLICAS = 3;

export async function createSchemasTopic(cluster: Cluster, name: string, extraConfigs = {}): Promise<void> {
  const replicationFactor = Math.min(MAX_REPLICAS, (await cluster.metadata([])).brokers.length);
  const configs = { 'cleanup.policy': 'compact', ...extraConfigs };
  const created = await createTopic(cluster, { name, numPartitions: 1, replicationFactor, configs });
  if (created.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) throwIfFailed(created, `CreateTopics for ${name}`);
}

/** The limit for one read of the registry's topic. */
export const REGISTRY_READ = { maxBytes: 128 * 1024 };

/**
 * Appends records only if no other writer has appended since the caller read the log (ADR 0055).
 * Resolves with false if another writer won the race. Retry with the same arguments after a retriable error.
 */
export async function appendAt(
  cluster: Cluster,
  place: TopicPartition,
  offset: number,
  records: readonly SchemaRecord[],
  headers: MessageHeaders = {},
): Promise<boolean> {
  // Readers would skip such a record.
  if (records.some(({ value }) => countValues(value ?? '') > MAX_RECORD_VALUES)) {
    throw new KafkaError('MESSAGE_TOO_LARGE', `a registry record can have at most ${MAX_RECORD_VALUES} JSON values`);
  }
  const nowMs = cluster.ports.clock.now();
  const batch = records.map((record) => toRecord({ ...record, headers }, nowMs));
  const baseOffset = await appendOnce(cluster, place, offset, batch);
  if (baseOffset === undefined) return false;
  // The leader acknowledges a duplicate batch with the original batch's offset, so read the log to see whose batch was
  // written.
  let at = 0;
  const end = baseOffset + records.length;
  for await (const { messages } of scan(cluster, { ...place, offset: baseOffset }, end, REGISTRY_READ)) {
    for (const found of messages.slice(0, records.length - at)) {
      const { key, value } = records[at++]!;
      if (found.key?.toString() !== key || (found.value?.toString() ?? null) !== value) return false;
    }
  }
  return at === records.length;
}
