/**
 * Converts keys and values between JSON and Confluent's wire format: a zero magic byte, the schema ID, and the data.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { type Cluster, isTransientFailure } from '../../client/cluster.ts';
import { type ConsumedMessage, headerEntries, type Message, toBytes } from '../../client/messages.ts';
import { formatGuid } from '../../client/schemas/schema-content.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { SandboxError, type TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { RegistryError } from './errors.ts';
import { type SchemaParser, sourceOf } from './parser.ts';
import { LATEST, versionOf, versionsWithId } from './queries.ts';
import type { SchemaRegistry } from './registry.ts';
import type { SchemaVersion } from './store/records.ts';
import { type RegistryState, withoutAlias } from './store/state.ts';
import { qualified } from './subjects.ts';
import { decodeValues, type EncodeFailure, encodeValues } from './tasks.ts';
import {
  type DecodedMessage,
  ID_BYTES,
  type MessagePart,
  type SchemaChoice,
  type SchemaChoices,
  schemaMark,
} from './wire.ts';

export interface EncodeOptions {
  /** The limit on the total size of the encoded keys and values. */
  readonly maxBytes: number;
  /** Returns the prefix for error messages about the key or value of the message at `index`. */
  readonly where: (index: number) => string;
  /**
   * Called with the size of each encoded batch, so that the caller can reserve memory for it. It may throw to abort the
   * encoding.
   */
  readonly reserve?: (bytes: number) => void;
  /** Whether the keys and values come from CSV, so that their strings may stand for other types. */
  readonly hasCells?: boolean | undefined;
  /** If set, a message that does not fit its schema is reported here and left as it is, and the others are encoded. */
  readonly onMisfit?: ((index: number, error: KafkaError) => void) | undefined;
}

interface DecodeOptions {
  /** Decoding stops after the message that brings the total text to this size. */
  readonly maxBytes: number;
  /** Whether to add the properties of `DecodedMessage` that only a search needs. */
  readonly isSearch: boolean;
}

interface Encoded {
  readonly at: number;
  readonly part: MessagePart;
  readonly data: Buffer;
  readonly maxBytes: number;
}

const PARTS = ['key', 'value'] as const;
/** How long a read waits for the registry's schemas to load before it returns the messages undecoded. */
const DECODE_TIMEOUT_MS = 2000;
/** A decoded value's JSON text may be at most this many times as large as the maximum size of an encoded value. */
const MAX_GROWTH = 8;
/**
 * The JSON text of a small value may have at most `MIN_TEXT_LENGTH` characters, plus this many for each byte of the
 * encoded value.
 */
const GROWTH = 64;
const MIN_TEXT_LENGTH = 16 * 1024;
/** Protobuf's JSON text may be this many times as long, because default values take no bytes in the encoded value. */
const PROTOBUF_FACTOR = 4;
/**
 * The limits for one batch of values to decode: the largest possible size of the resulting JSON, and the number of
 * distinct schemas, each of which needs its own sandbox task.
 */
const DECODE_BATCH_BYTES = 4 * 1024 * 1024;
const DECODE_BATCH_SCHEMAS = 8;
/** The limits for one batch of values to encode: the total size of their JSON, and the number of values. */
const ENCODE_BATCH_BYTES = 256 * 1024;
const ENCODE_BATCH_VALUES = 500;

/** Encodes and decodes record keys and values, using the registry state that was read when the instance was created. */
export class SchemaValues {
  readonly #maxValueBytes: number;
  readonly #timeBudget: TimeBudget;
  readonly #parser: SchemaParser;
  readonly #state: RegistryState;
  readonly #schemaOf: ReturnType<typeof schemaFinder>;

  private constructor(registry: SchemaRegistry, options: TaskOptions, state: RegistryState) {
    this.#maxValueBytes = registry.maxValueBytes;
    this.#timeBudget = registry.timeBudget;
    this.#parser = registry.parser(options);
    this.#state = state;
    this.#schemaOf = schemaFinder(state);
  }

  /**
   * Reads the registry state and creates an instance that uses it.
   * @param messages the messages to decode. If their schemas are already cached, the call succeeds even while
   * `_schemas` has no leader.
   */
  static async read(
    registry: SchemaRegistry,
    cluster: Cluster,
    options: TaskOptions,
    messages?: readonly ConsumedMessage[],
  ): Promise<SchemaValues> {
    const suffices = (state: RegistryState): boolean => {
      const schemaOf = schemaFinder(state);
      return messages?.some((each) => (schemaOf(each, 'value') ?? schemaOf(each, 'key')) !== undefined) === true;
    };
    return new SchemaValues(
      registry,
      options,
      await registry.store.read(cluster, suffices, messages && DECODE_TIMEOUT_MS),
    );
  }

  /**
   * Decodes one batch of messages, starting at index `from`. A key or value is left unchanged if its schema is unknown
   * or it does not match the schema, because arbitrary data can also start with the magic byte 0. The result has
   * `hasFailed` set if the sandbox could not finish decoding the values of some schema.
   */
  async decodeBatch(all: readonly ConsumedMessage[], from: number, isSearch: boolean) {
    const messages: DecodedMessage[] = [];
    const bySchema = new Map<SchemaVersion, Encoded[]>();
    for (let bytes = 0; from + messages.length < all.length; ) {
      let message: DecodedMessage = all[from + messages.length]!;
      for (const part of PARTS) {
        const found = this.#schemaOf(message, part);
        if (found === undefined) continue;
        if (isSearch && part === 'key') message = { ...message, hasKeySchema: true };
        if (found.data.length > this.#maxValueBytes) continue;

        const { schema, data } = found;
        const factor = schema.schemaType === 'PROTOBUF' ? PROTOBUF_FACTOR : 1;
        const maxBytes = Math.min(factor * (MIN_TEXT_LENGTH + GROWTH * data.length), MAX_GROWTH * this.#maxValueBytes);
        const value = { at: messages.length, part, data, maxBytes };
        if (bySchema.get(schema)?.push(value) === undefined) bySchema.set(schema, [value]);
        bytes += maxBytes;
      }

      messages.push(message);
      if (bytes >= DECODE_BATCH_BYTES || bySchema.size >= DECODE_BATCH_SCHEMAS) break;
    }

    let hasFailed = false;
    for (const [schema, values] of bySchema) {
      try {
        await this.#decodeInto(messages, schema, values, isSearch);
      } catch (failure) {
        if (!(failure instanceof RegistryError || failure instanceof KafkaError)) throw failure;
        hasFailed ||= failure.cause instanceof SandboxError;
        // Yield here, because a schema with broken references fails without ever waiting for the sandbox.
        await this.#timeBudget.slices().pause();
      }
    }

    return { messages, hasFailed };
  }

  async #decodeInto(
    messages: DecodedMessage[],
    schema: SchemaVersion,
    encoded: readonly Encoded[],
    isSearch: boolean,
  ): Promise<void> {
    // Copy the bytes, because posting a view to another thread clones its whole buffer.
    const values = encoded.map(({ data, maxBytes }) => ({ data: new Uint8Array(data), maxBytes }));
    const decoded = await this.#parser.run(decodeValues, { source: sourceOf(this.#state, schema), values, isSearch });
    const { id, schemaType: type, subject, version } = schema;
    for (const [index, { at, part }] of encoded.entries()) {
      const found = decoded[index];
      if (found === undefined) continue;
      const used = { id, type, subject, version, message: found.message };
      messages[at] = {
        ...messages[at]!,
        [part]: Buffer.from(found.text),
        [`${part}Schema`]: used,
        [`${part}AsDeclared`]: found.declared,
      };
    }
  }

  /**
   * Encodes the keys and values of the messages, each of which must be JSON text or null. Rejects with INVALID_REQUEST
   * if the schema does not exist or a key or value does not match it, and with MESSAGE_TOO_LARGE if the result exceeds
   * `maxBytes`.
   */
  async encodeAll(messages: readonly Message[], choices: SchemaChoices, options: EncodeOptions): Promise<Message[]> {
    const all = [...messages];
    let bytesLeft = options.maxBytes;
    try {
      for (const part of PARTS) {
        const choice = choices[`${part}Schema`];
        if (choice !== undefined) bytesLeft -= await this.#encodePart(all, part, choice, bytesLeft, options);
      }
    } catch (cause) {
      throw cause instanceof RegistryError ? new KafkaError('INVALID_REQUEST', cause.message, { cause }) : cause;
    }
    return all;
  }

  /**
   * Encodes either the keys or the values of the messages, replacing the entries of `messages` in place. Resolves with
   * the total encoded size.
   */
  async #encodePart(
    messages: Message[],
    part: MessagePart,
    choice: SchemaChoice,
    maxBytes: number,
    options: EncodeOptions,
  ): Promise<number> {
    const schema = this.#choose(choice);
    const source = sourceOf(this.#state, schema);
    const head = Buffer.alloc(ID_BYTES);
    head.writeInt32BE(schema.id, 1);
    const { hasCells, onMisfit } = options;
    const reject = (at: number, failure: EncodeFailure): void => {
      const error = encodeError(options.where(at) + part, schema, failure, options.maxBytes);
      if (onMisfit === undefined || failure.kind === 'tooLarge') throw error;
      onMisfit(at, error);
    };

    let usedBytes = 0;
    for (const given of batchesOf(messages, part)) {
      const batch = given.filter(({ json }) => json.length <= this.#maxValueBytes);
      for (const { at } of given.filter(({ json }) => json.length > this.#maxValueBytes)) {
        reject(at, { kind: 'misfit', why: `it has more than ${this.#maxValueBytes} bytes` });
      }

      const results = await this.#parser.run(encodeValues, {
        source,
        message: choice.message,
        values: batch.map(({ json }) => json),
        maxBytes: maxBytes - usedBytes,
        hasCells,
        continues: onMisfit !== undefined,
      });
      const encoded: { at: number; data: Uint8Array }[] = [];
      for (const [index, result] of results.entries()) {
        const { at } = batch[index]!;
        if ('why' in result) reject(at, result);
        else encoded.push({ at, data: result });
      }

      const bytes = encoded.reduce((sum, { data }) => sum + data.length, 0);
      options.reserve?.(bytes);
      usedBytes += bytes;

      for (const { at, data } of encoded) {
        // Remove any existing schema ID header. Deserializers give the header precedence, and would misread the new
        // schema ID prefix as data.
        const headers = headerEntries(messages[at]!.headers ?? []).flatMap(([key, value]) =>
          key === `__${part}_schema_id` ? [] : { key, value },
        );
        messages[at] = { ...messages[at], headers, [part]: Buffer.concat([head, data]) };
      }
    }

    return usedBytes;
  }

  #choose({ id, subject = '', version = LATEST }: SchemaChoice): SchemaVersion {
    const name = withoutAlias(this.#state, qualified(subject));
    if (id === undefined) return versionOf(this.#state, name, version, false);
    const [schema] = versionsWithId(this.#state, id, name);
    if (schema === undefined) throw new RegistryError('SCHEMA_NOT_FOUND', `Schema ${id} not found`);
    return schema;
  }
}

/**
 * Groups the non-null keys or values into batches. If all are null, yields one empty batch, so that the schema is still
 * validated.
 */
function* batchesOf(messages: readonly Message[], part: MessagePart) {
  let batch: { readonly at: number; readonly json: Uint8Array }[] = [];
  let bytes = 0;
  for (const [at, { [part]: given = null }] of messages.entries()) {
    if (given === null) continue;
    if (bytes >= ENCODE_BATCH_BYTES || batch.length >= ENCODE_BATCH_VALUES) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    const json = new Uint8Array(toBytes(part, given)!);
    batch.push({ at, json });
    bytes += json.length;
  }
  yield batch;
}

function encodeError(
  name: string,
  { version, subject }: SchemaVersion,
  { kind, why }: EncodeFailure,
  maxBytes: number,
): KafkaError {
  if (kind === 'tooLarge') {
    const advice = 'send fewer records at a time, or use a schema with smaller default values';
    return new KafkaError('MESSAGE_TOO_LARGE', `${name} makes the encoded records exceed ${maxBytes} bytes; ${advice}`);
  }
  const what = kind === 'notJson' ? 'is not JSON' : `does not match version ${version} of ${subject}`;
  return new KafkaError('INVALID_REQUEST', `${name} ${what}: ${why}`);
}

/**
 * Returns a function that finds the schema of a key or value, preferring a version of the topic's own subject. Any
 * number of versions can share an ID or GUID, so it examines each such group only once.
 */
function schemaFinder(state: RegistryState) {
  const byId = new Map<string, SchemaVersion | null>();
  const byGuid = new Map<string, { first: SchemaVersion | undefined; bySubject: Map<string, SchemaVersion> }>();
  const withId = (id: number, subject: string) =>
    getOrInsert(
      byId,
      `${id} ${subject}`,
      () =>
        state.withIdAndName(id, subject).find((each) => each.subject === subject) ??
        versionsWithId(state, id, subject)[0] ??
        null,
    );
  const withGuid = (guid: string, subject: string) => {
    const { first, bySubject } = getOrInsert(byGuid, guid, () => {
      const all = state.withGuid(guid);
      return { first: all[0], bySubject: new Map(all.toReversed().map((each) => [each.subject, each])) };
    });
    return bySubject.get(subject) ?? first;
  };
  return (message: ConsumedMessage, part: MessagePart) => {
    const mark = schemaMark(message, part);
    if (mark === undefined) return undefined;
    const subject = `${message.topic}-${part}`;
    const schema = typeof mark.id === 'number' ? withId(mark.id, subject) : withGuid(formatGuid(mark.id), subject);
    return schema ? { schema, data: mark.data } : undefined;
  };
}

/**
 * Replaces schema-encoded keys and values with their JSON text. Messages are returned unchanged if the user may not
 * read schemas or the schemas are unavailable. Decoding stops after a schema exceeds a sandbox limit, so that one call
 * cannot accumulate many timeouts.
 */
export async function decodeMessages(
  registry: SchemaRegistry,
  cluster: Cluster,
  messages: readonly ConsumedMessage[],
  options: TaskOptions,
  { maxBytes, isSearch }: DecodeOptions,
): Promise<DecodedMessage[]> {
  const values = await SchemaValues.read(registry, cluster, options, messages).catch((failure: unknown) => {
    if (failure instanceof KafkaError || failure instanceof RegistryError || isTransientFailure(failure)) {
      return undefined;
    }
    throw failure;
  });
  if (values === undefined) return [...messages];
  const all: DecodedMessage[] = [];
  let bytes = 0;
  while (all.length < messages.length) {
    const batch = await values.decodeBatch(messages, all.length, isSearch);
    for (const message of batch.messages) {
      all.push(message);
      if (message.keySchema) bytes += message.key?.length ?? 0;
      if (message.valueSchema) bytes += message.value?.length ?? 0;
      bytes += (message.keyAsDeclared?.length ?? 0) + (message.valueAsDeclared?.length ?? 0);
      if (bytes >= maxBytes) return all;
    }
    if (batch.hasFailed) break;
  }
  return all;
}
