/**
 * Finds the schema ID that Confluent's serializers attach to a message. Callers load the registry only when they find
 * one.
 */
import type { ConsumedMessage } from '../../client/messages.ts';

export type MessagePart = 'key' | 'value';

/** The schema with which a key or value was decoded. */
export interface UsedSchema {
  readonly id: number;
  readonly type: string;
  readonly subject: string;
  readonly version: number;
  /** Protobuf only: the fully qualified name of the message type. */
  readonly message: string | undefined;
}

/**
 * A consumed message after decoding. If `keySchema` or `valueSchema` is set, the key or value has been replaced with
 * its JSON text.
 */
export interface DecodedMessage extends ConsumedMessage {
  readonly keySchema?: UsedSchema;
  readonly valueSchema?: UsedSchema;
  /** For a search: a Protobuf key's JSON text with the fields' declared names, such as `customer_id`. */
  readonly keyAsDeclared?: string | undefined;
  readonly valueAsDeclared?: string | undefined;
  /** For a search: whether the key has a schema that the registry knows, even if the key could not be decoded. */
  readonly hasKeySchema?: boolean;
  /** The message before decoding. If it is set, a search returns it in place of the decoded message that matched. */
  readonly stored?: ConsumedMessage;
}

type Content = Pick<ConsumedMessage, MessagePart | 'headers'>;

/**
 * The size of the prefix that precedes the data: a magic byte of 0 followed by a schema ID, or a magic byte of 1
 * followed by a GUID.
 */
export const ID_BYTES = 5;
const GUID_BYTES = 17;

export interface SchemaMark {
  /** A schema ID, or the bytes of a GUID. */
  readonly id: number | Buffer;
  readonly data: Buffer;
}

/** Extracts the schema ID, which either precedes the data or is in a header. */
export function schemaMark(message: Content, part: MessagePart): SchemaMark | undefined {
  const bytes = message[part];
  if (bytes === null) return undefined;
  const header = message.headers.findLast(({ key }) => key === `__${part}_schema_id`)?.value;
  const all = header ? Buffer.concat([header, bytes]) : bytes;
  if (all[0] === 0 && all.length >= ID_BYTES) return { id: all.readInt32BE(1), data: all.subarray(ID_BYTES) };
  if (all[0] === 1 && all.length >= GUID_BYTES) {
    return { id: all.subarray(1, GUID_BYTES), data: all.subarray(GUID_BYTES) };
  }
  return undefined;
}

export function mayHaveSchema(message: Content): boolean {
  return (schemaMark(message, 'value') ?? schemaMark(message, 'key')) !== undefined;
}

/**
 * Whether a key or value that appears to have a schema is still in its binary form after decoding. Binary integers also
 * start with a zero byte, so schema ID 0 does not count, and neither does a key whose schema is unknown.
 */
export function isUndecoded(message: DecodedMessage): boolean {
  if (message.hasKeySchema === true && message.keySchema === undefined) return true;
  return message.valueSchema === undefined && (schemaMark(message, 'value')?.id ?? 0) !== 0;
}

/** Selects a schema by ID, or by subject and version (default: the latest). */
export interface SchemaChoice {
  readonly id?: number | undefined;
  readonly subject?: string | undefined;
  readonly version?: number | undefined;
  /** The name of a Protobuf message. Default: the first message in the file. */
  readonly message?: string | undefined;
}

export interface SchemaChoices {
  readonly keySchema?: SchemaChoice | undefined;
  readonly valueSchema?: SchemaChoice | undefined;
}
