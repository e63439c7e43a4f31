/**
 * Finds the schema ID that Confluent's serializers attach to a message. Callers load the registry only when they find
 * one.
 */
import type { ConsumedMessage } from '../../client/messages.ts';
import { FRAMINGS, type Framing } from '../../client/schemas/framings.ts';

export type MessagePart = 'key' | 'value';
export const PARTS = ['key', 'value'] as const;

export { FRAMINGS, type Framing };

/** How a schema applies to data that has no schema ID. */
export interface PlainUse {
  /** The name of a Protobuf message type. */
  readonly message?: string | undefined;
  /** Default: a reader recognizes the framing of each value, and a writer adds none. */
  readonly framing?: Framing | undefined;
}

/** The schema with which a key or value was decoded. */
export interface UsedSchema {
  readonly id: number;
  readonly type: string;
  readonly subject: string;
  readonly version: number;
  /** Protobuf only: the fully qualified name of the message type. */
  readonly message: string | undefined;
  /** Set if the data has no schema ID. */
  readonly plain?: true;
  /** Set if such data has a framing. */
  readonly framing?: Framing | undefined;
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
  /** Why a key or value that has a schema, or seems to have one, was left as it is stored. */
  readonly decodeError?: string;
  /** The message before decoding. If it is set, a search returns it in place of the decoded message that matched. */
  readonly stored?: ConsumedMessage;
}

/** Returns a changed copy. Adding properties with spread syntax would take many times as long. */
export function changed(message: DecodedMessage, changes: Partial<DecodedMessage>): DecodedMessage {
  return Object.assign({}, message, changes);
}

type Content = Pick<ConsumedMessage, MessagePart | 'headers'>;

/**
 * The size of the prefix that precedes the data: a magic byte of 0 followed by a schema ID, or a magic byte of 1
 * followed by a GUID.
 */
export const ID_BYTES = 5;
const GUID_BYTES = 17;
const LONG_BYTES = 8;
const UUID_BYTES = 16;

export const SCHEMA_ID_HEADERS = { key: '__key_schema_id', value: '__value_schema_id' } as const;

export interface SchemaMark {
  /** A schema ID, or the bytes of a GUID. */
  readonly id: number | Buffer;
  /** The ID followed by the data. */
  readonly bytes: Buffer;
  readonly prefixBytes: number;
}

/** Extracts the schema ID, which either precedes the data or is in a header. */
export function schemaMark(message: Content, part: MessagePart): SchemaMark | undefined {
  const stored = part === 'key' ? message.key : message.value;
  if (stored === null) return undefined;
  const header = message.headers.length > 0 ? idHeaderOf(message, part) : undefined;
  const bytes = header ? Buffer.concat([header, stored]) : stored;
  if (bytes.length >= ID_BYTES && bytes[0] === 0) return { id: bytes.readInt32BE(1), bytes, prefixBytes: ID_BYTES };
  if (bytes.length >= GUID_BYTES && bytes[0] === 1) {
    return { id: bytes.subarray(1, GUID_BYTES), bytes, prefixBytes: GUID_BYTES };
  }
  return undefined;
}

/** A 64-bit integer also starts with a zero byte, so its next four bytes look like a schema ID. */
export function mayBeInteger({ bytes }: SchemaMark): boolean {
  return bytes.length === LONG_BYTES;
}

/**
 * Whether a key or value is likely to have a schema ID. Binary integers also start with a zero byte, so ID 0 does not
 * count, and neither does a key that has the size of a 64-bit integer or a UUID.
 */
export function hasSchemaId(message: Content, part: MessagePart): boolean {
  const mark = schemaMark(message, part);
  if (mark === undefined || mark.id === 0) return false;
  return part === 'value' || !(mayBeInteger(mark) || mark.bytes.length === UUID_BYTES);
}

export function idHeaderOf({ headers }: Content, part: MessagePart): Buffer | null | undefined {
  return headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part])?.value;
}

export function mayHaveSchema(message: Content): boolean {
  return (schemaMark(message, 'value') ?? schemaMark(message, 'key')) !== undefined;
}

/** Selects a schema by ID, or by subject and version (default: the latest). */
export interface SchemaChoice {
  readonly id?: number | undefined;
  readonly subject?: string | undefined;
  readonly version?: number | undefined;
  /** The name of a Protobuf message. Default: the first message in the file. */
  readonly message?: string | undefined;
  /** Whether to write no schema ID. Default: true if the topic has a plain schema. */
  readonly plain?: boolean | undefined;
  /** What to write before the data instead of a schema ID. Default: the framing of the topic's plain schema, or none. */
  readonly framing?: Framing | undefined;
}

export interface SchemaChoices {
  readonly keySchema?: SchemaChoice | undefined;
  readonly valueSchema?: SchemaChoice | undefined;
}
