/**
 * Limits on the names and IDs in requests, because the broker uses them as map keys (ADR 0075). V8 hashes a string
 * longer than 16,383 characters by its length alone, and hashes numbers without a random seed, so a client could
 * otherwise make all of its keys collide. A decoder records an exceeded limit in `Reader.violation` instead of
 * throwing, so that the request can still get an error response.
 */
import type { Field, Message } from './schema/table.ts';

/**
 * The maximum length of a name, in characters. It is chosen so that a map key made of three names is still short enough
 * for V8 to hash in full.
 */
export const MAX_NAME_LENGTH = 4096;
/**
 * The maximum length of an ID that the broker repeats for each partition or task: a share group's ID, or the process ID
 * of a streams group member.
 */
export const MAX_REPEATED_ID_LENGTH = 255;
/** The maximum length of an ID that is formed by combining a name with a UUID. */
const MAX_DERIVED_ID_LENGTH = MAX_NAME_LENGTH + 128;
/**
 * The length limit for topic names. It is lower than for other names, because request handlers repeat the topic name in
 * the map key of every partition. Valid topic names have at most 249 characters.
 */
const MAX_TOPIC_NAME_LENGTH = 1024;
const MAX_PATTERN_LENGTH = 16_000;

/**
 * Matches the paths of string fields that are never used as map keys, and are therefore exempt from the length limits.
 */
const VALUES = /\.(committedMetadata|reason|configs\.value|topicConfigs\.value)$/;
const PATTERNS = /(Regex|Pattern)$/;
const DERIVED_IDS = /\.memberId$|^FindCoordinatorRequest\./;
const PARTITION_INDEXES = /\.(index|partition|partitionIndex)$/;

/**
 * Whether the limits apply to a message. They apply to requests and to the payloads that classic consumers embed in
 * requests, but not to stored records.
 */
export function hasLimits({ name }: Message): boolean {
  return name.endsWith('Request') || name.startsWith('ConsumerProtocol');
}

/**
 * The maximum length of a string field; undefined if only the protocol limits it.
 * @param path for example, `MetadataRequest.topics.name`
 */
export function maxLengthOf({ options }: Field, path: string): number | undefined {
  if (VALUES.test(path)) return undefined;
  if (PATTERNS.test(path)) return MAX_PATTERN_LENGTH;
  if (options.entityType === 'topicName') return MAX_TOPIC_NAME_LENGTH;
  return DERIVED_IDS.test(path) ? MAX_DERIVED_ID_LENGTH : MAX_NAME_LENGTH;
}

/**
 * Whether a field holds partition indexes, broker IDs or producer IDs. All integer arrays in requests are fields of
 * this kind.
 */
export function hasIds({ kind, element, options }: Field, path: string): boolean {
  if (kind === 'int32') return options.entityType === 'brokerId' || PARTITION_INDEXES.test(path);
  return element === 'int32' || element === 'int64';
}
