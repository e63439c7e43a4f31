/**
 * The schema language for all messages and persisted records: one table per message, listing its fields in wire order
 * and the versions in which each exists. Codecs (`codec.ts`), JSON (`json.ts`) and TypeScript types are all derived
 * from these tables. The terminology follows Kafka's message definitions.
 */
import type { MessagePart } from '../wire/message-part.ts';

/** A version range, such as "3+", "0-12", "4" or "none". */
export type Versions = string;

export type ScalarKind =
  | 'bool'
  | 'int8'
  | 'int16'
  | 'uint16'
  | 'int32'
  | 'uint32'
  | 'int64'
  /** An int64 that can use all 64 bits, represented as a `bigint`. On the wire it is the same as `int64` (ADR 0001). */
  | 'int64bits'
  | 'float64'
  | 'string'
  | 'uuid'
  | 'bytes'
  /** Record batches: bytes that are passed through without copying and may span several buffers. */
  | 'records';

export type EntityType = 'brokerId' | 'groupId' | 'producerId' | 'topicName' | 'transactionalId';

export interface FieldOptions {
  /** Versions in which null is allowed. */
  readonly nullable?: Versions;
  /** Versions in which this is a tagged field, identified by `tag`. */
  readonly tagged?: Versions;
  readonly tag?: number;
  /** Overrides the message's flexible versions for this field. Used for RequestHeader's clientId. */
  readonly flexible?: Versions;
  /** The value of a missing field. Default: zero, empty or false. */
  readonly default?: number | bigint | string | boolean | null;
  /**
   * Whether the value is silently dropped in versions that lack the field. Otherwise a non-default value is an error.
   */
  readonly ignorable?: boolean;
  readonly entityType?: EntityType;
  /** Whether Kafka's Java classes use this field as the collection key. */
  readonly mapKey?: boolean;
}

declare const OUT: unique symbol;
declare const IN: unique symbol;

/** `Out` is the type after decoding, `In` the type that encoding accepts. */
export interface Field<Out = unknown, In = Out> {
  readonly kind: ScalarKind | 'struct' | 'array';
  readonly versions: Versions;
  readonly options: FieldOptions;
  /** The element type of an array. */
  readonly element?: ScalarKind | Fields;
  readonly fields?: Fields;
  readonly [OUT]?: Out;
  readonly [IN]?: In;
}

export type Fields = { readonly [name: string]: Field };

/** A tagged field that is not defined in this version. It is preserved so that it can be re-encoded. */
export interface UnknownTaggedField {
  readonly tag: number;
  readonly data: Buffer;
}

type OutOf<F> = F extends Field<infer Out, infer _> ? Out : never;
type InOf<F> = F extends Field<infer _, infer In> ? In : never;

/** A decoded struct. Every field is present; fields that the version lacks have their default. */
export type StructOut<F extends Fields> = { -readonly [K in keyof F]: OutOf<F[K]> } & {
  unknownTaggedFields?: UnknownTaggedField[];
};

/** A struct to encode. Missing fields get their default. */
export type StructIn<F extends Fields> = { readonly [K in keyof F]?: InOf<F[K]> | undefined } & {
  readonly unknownTaggedFields?: readonly UnknownTaggedField[] | undefined;
};

type Nullable<O, T> = O extends { readonly nullable: string } ? T | null : T;

type Scalar<Out, In = Out> = <const O extends FieldOptions = Record<never, never>>(
  versions: Versions,
  options?: O,
) => Field<Nullable<O, Out>, Nullable<O, In>>;

function scalar<Out, In = Out>(kind: ScalarKind): Scalar<Out, In> {
  return (versions, options) => ({ kind, versions, options: options ?? {} });
}

export const bool = scalar<boolean>('bool');
export const int8 = scalar<number>('int8');
export const int16 = scalar<number>('int16');
export const uint16 = scalar<number>('uint16');
export const int32 = scalar<number>('int32');
export const uint32 = scalar<number>('uint32');
export const int64 = scalar<number>('int64');
export const int64bits = scalar<bigint>('int64bits');
export const float64 = scalar<number>('float64');
export const string = scalar<string>('string');
/** A UUID as Kafka prints it: 22 characters of base64url. */
export const uuid = scalar<string>('uuid');
export const bytes = scalar<Buffer>('bytes');
/** Bytes that can be encoded from the parts of another message, without copying them. */
export const nestedMessage = scalar<Buffer, Buffer | readonly MessagePart[]>('bytes');
export const records = scalar<Buffer, Buffer | readonly MessagePart[]>('records');

type ScalarOut = {
  bool: boolean;
  int8: number;
  int16: number;
  uint16: number;
  int32: number;
  uint32: number;
  int64: number;
  int64bits: bigint;
  float64: number;
  string: string;
  uuid: string;
  bytes: Buffer;
  records: Buffer;
};

export function struct<const F extends Fields, const O extends FieldOptions = Record<never, never>>(
  versions: Versions,
  fields: F,
  options?: O,
): Field<Nullable<O, StructOut<F>>, Nullable<O, StructIn<F>>> {
  return { kind: 'struct', versions, fields, options: options ?? {} };
}

/** An array of scalars (given by their kind) or of structs (given by their fields). */
export function array<const E extends ScalarKind | Fields, const O extends FieldOptions = Record<never, never>>(
  versions: Versions,
  element: E,
  options?: O,
): Field<
  Nullable<O, E extends ScalarKind ? ScalarOut[E][] : E extends Fields ? StructOut<E>[] : never>,
  Nullable<O, E extends ScalarKind ? readonly ScalarOut[E][] : E extends Fields ? readonly StructIn<E>[] : never>
> {
  return { kind: 'array', versions, element, options: options ?? {} };
}

export type ListenerType = 'broker' | 'controller';

/**
 * One message: a request, a response, a header, or a persisted record's key or value.
 * @example const { apiKey, versions } = metadataRequest;
 */
export interface Message<F extends Fields = Fields> {
  /** Kafka's name: `ProduceRequest`, `GroupMetadataValue`. */
  readonly name: string;
  readonly versions: Versions;
  readonly flexible: Versions;
  /** The API key of requests and responses; the record type of persisted records. */
  readonly apiKey?: number;
  /** The listeners on which a request is served. */
  readonly listeners?: readonly ListenerType[];
  /** The latest version is advertised only with `unstable.api.versions.enable`. */
  readonly latestVersionUnstable?: boolean;
  readonly fields: F;
}

/**
 * The type of a decoded `M`.
 * @example type Request = Decoded<typeof metadataRequest>;
 */
export type Decoded<M extends Message> = StructOut<M['fields']>;
/**
 * The type that encoding `M` accepts.
 * @example const request: Encodable<typeof metadataRequest> = { topics: null };
 */
export type Encodable<M extends Message> = StructIn<M['fields']>;

/** Declares a message and infers its types. */
export function message<const F extends Fields>(definition: Message<F>): Message<F> {
  return definition;
}

/** Defines an API's request and response, which share their versions. `name` has no `Request` or `Response` suffix. */
interface ApiDefinition<Req extends Fields, Res extends Fields> extends Omit<Message, 'fields'> {
  readonly apiKey: number;
  readonly request: Req;
  readonly response: Res;
}

/** Declares the request and response of an API and infers their types. */
export function api<const Req extends Fields, const Res extends Fields>(
  definition: ApiDefinition<Req, Res>,
): readonly [request: Message<Req>, response: Message<Res>] {
  const { request, response, ...header } = definition;
  const { name, versions, flexible, apiKey } = header;
  return [
    { ...header, name: `${name}Request`, fields: request },
    { name: `${name}Response`, versions, flexible, apiKey, fields: response },
  ];
}

/**
 * An inclusive range of versions.
 * @example const { low, high }: VersionRange = versionRange('0-12');
 */
export interface VersionRange {
  readonly low: number;
  readonly high: number;
}

const NO_VERSIONS: VersionRange = { low: 1, high: 0 };
const MAX_VERSION = 32767;

/**
 * A cache of parsed version ranges. Compiling a codec reads each field's versions several times, and there are only a
 * few distinct range strings.
 */
const ranges = new Map<Versions, VersionRange>();

/**
 * "3+" → 3…32767, "0-12" → 0…12, "4" → 4…4, "none" or undefined → empty.
 * @example const latest = versionRange(metadataRequest.versions).high;
 */
export function versionRange(versions: Versions | undefined): VersionRange {
  if (versions === undefined || versions === 'none') return NO_VERSIONS;
  let range = ranges.get(versions);
  if (range === undefined) {
    range = parseRange(versions);
    ranges.set(versions, range);
  }
  return range;
}

function parseRange(versions: Versions): VersionRange {
  const match = /^(\d+)(?:(\+)|-(\d+))?$/.exec(versions);
  if (match === null) throw new Error(`not a version range: ${versions}`);
  const low = Number(match[1]);
  return { low, high: match[2] === '+' ? MAX_VERSION : Number(match[3] ?? low) };
}

/**
 * Whether a range such as "3+" contains `version`.
 * @example inVersions('3+', 4); // true
 */
export function inVersions(versions: Versions | undefined, version: number): boolean {
  const { low, high } = versionRange(versions);
  return version >= low && version <= high;
}

/** Whether the field is in the tagged section at this version. */
export function isTagged(field: Field, version: number): boolean {
  return field.options.tagged !== undefined && inVersions(field.options.tagged, version);
}
export function isNullable(field: Field, version: number): boolean {
  return field.options.nullable !== undefined && inVersions(field.options.nullable, version);
}
