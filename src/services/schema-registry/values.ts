/**
 * Converts keys and values between JSON and Confluent's wire format: a zero magic byte, the schema ID, and the data. With
 * a plain schema, there is only the data (ADR 0340).
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { type ConsumedMessage, headerEntries, type Message, toBytes } from '../../client/messages.ts';
import { formatGuid } from '../../client/schemas/schema-content.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { SandboxError, type TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { abridged } from '../../common/text/wording.ts';
import { asRequestError, invalidValue, RegistryError } from './errors.ts';
import type { ConversionOptions } from './formats/conversion.ts';
import { countOf, pack, unpack } from './packed.ts';
import { type SchemaParser, sourceOf } from './parser.ts';
import { LATEST, versionOf, versionsWithId } from './queries.ts';
import type { SchemaRegistry } from './registry.ts';
import type { TopicChoices } from './saved-choice.ts';
import type { SchemaFiles } from './schema-files.ts';
import type { SchemaVersion } from './store/records.ts';
import { type RegistryState, withoutAlias } from './store/state.ts';
import { qualified } from './subjects.ts';
import {
  type DecodedValues,
  decodeValues,
  type EncodeFailure,
  encodeValues,
  fitValues,
  type SchemaSource,
} from './tasks.ts';
import type { FormatQuestion } from './topic-format.ts';
import {
  changed,
  type DecodedMessage,
  hasSchemaId,
  ID_BYTES,
  idHeaderOf,
  type MessagePart,
  PARTS,
  type PlainUse,
  SCHEMA_ID_HEADERS,
  type SchemaChoice,
  type SchemaChoices,
  type SchemaMark,
  schemaMark,
  type UsedSchema,
} from './wire.ts';

/** Files are not in the registry, so they are always a plain schema. */
export type Choice = SchemaChoice | SchemaFiles;
export type Choices = { readonly [Name in keyof SchemaChoices]?: Choice | undefined };

type WrittenSchema = Omit<UsedSchema, 'plain'> & { readonly plain: boolean };

export interface EncodeOptions {
  /** The topic that the messages are for, which may have a plain schema. */
  readonly topic: string;
  /** The limit on the total size of the encoded keys and values. */
  readonly maxBytes: number;
  /** Returns the prefix for error messages about the key or value of the message at `index`. */
  readonly where: (index: number) => string;
  /**
   * Called with the size of each encoded batch, so that the caller can reserve memory for it. It may throw to abort the
   * encoding.
   */
  readonly reserve?: (bytes: number) => void;
  readonly conversion?: ConversionOptions | undefined;
  /** If set, a message that does not fit its schema is reported here, and the others are encoded. */
  readonly onMisfit?: ((index: number, error: KafkaError) => void) | undefined;
}

export interface DecodeOptions {
  /**
   * If set, only the first messages may be returned. Decoding then stops after the message that brings the total text to
   * this size, or after a schema exceeds a sandbox limit, so that one call cannot accumulate many timeouts.
   */
  readonly maxBytes?: number;
  /** Whether to add the properties of `DecodedMessage` that only a search needs. */
  readonly isSearch?: boolean;
  /** Whether to set `DecodedMessage.stored`. */
  readonly keepsStored?: boolean;
}

/** A schema with the way in which it is used. The ID and version of a file are -1. */
interface Chosen extends Pick<SchemaVersion, 'id' | 'schemaType' | 'subject' | 'version'>, PlainUse {
  readonly isPlain: boolean;
  /** Throws INVALID_SCHEMA if a reference cannot be resolved. */
  readonly source: () => SchemaSource;
}

/** The keys or the values of a batch that have the same schema. */
interface Group {
  readonly schema: Chosen;
  readonly part: MessagePart;
  /** The position of each message in the batch. */
  readonly positions: number[];
  readonly marks: Omit<SchemaMark, 'id'>[];
}

/** A decoded value's JSON text may be at most this many times as large as the maximum size of an encoded value. */
const MAX_GROWTH = 8;
/** The limits for one batch of keys and values to encode or decode: their total size, and the number of messages. */
const BATCH_BYTES = 256 * 1024;
const BATCH_MESSAGES = 2000;
/** A batch to decode also ends at this many groups, because each needs its own sandbox task. */
const BATCH_GROUPS = 8;
/** The JSON text that the groups of a batch may produce in total, apart from the last value of each. */
const BATCH_TEXT_BYTES = 2 * 1024 * 1024;
/** Values that do not match their schema use up the budget too. With a tiny one, each would need its own task. */
const MIN_BUDGET_BYTES = 64 * 1024;

/** Encodes and decodes record keys and values, using the registry state that was read when the instance was created. */
export class SchemaValues {
  readonly #maxValueBytes: number;
  readonly #timeBudget: TimeBudget;
  readonly #parser: SchemaParser;
  readonly #state: RegistryState;
  readonly #saved: ReadonlyMap<string, TopicChoices>;
  readonly #plain: Choices;
  readonly #byMark = new Map<string, Chosen | null>();
  readonly #last = new Map<MessagePart, { id: SchemaMark['id']; topic: string; schema: Chosen | undefined }>();
  readonly #plainByTopic = new Map<string, Record<MessagePart, Chosen | undefined>>();

  /**
   * @param saved the plain schemas of the topics that will be read or written
   * @param plain plain schemas to decode with, instead of those
   */
  constructor(
    registry: SchemaRegistry,
    options: TaskOptions,
    state: RegistryState,
    saved: ReadonlyMap<string, TopicChoices>,
    plain: Choices = {},
  ) {
    this.#saved = saved;
    this.#plain = plain;
    this.#maxValueBytes = registry.maxValueBytes;
    this.#timeBudget = registry.timeBudget;
    this.#parser = registry.parser(options);
    this.#state = state;
  }

  /** Whether the schema of every ID in the messages is known. */
  hasSchemasOf(messages: readonly ConsumedMessage[]): boolean {
    const isKnown = (message: ConsumedMessage, part: MessagePart): boolean =>
      !hasSchemaId(message, part) || this.#markedSchema(schemaMark(message, part)!, message.topic, part) !== undefined;
    return messages.every((each) => isKnown(each, 'key') && isKnown(each, 'value'));
  }

  /** Replaces schema-encoded keys and values with their JSON text, and yields the messages a batch at a time. */
  async *decodeAll(
    messages: readonly ConsumedMessage[],
    { maxBytes = Number.POSITIVE_INFINITY, isSearch = false, keepsStored = false }: DecodeOptions,
  ): AsyncGenerator<readonly DecodedMessage[]> {
    let bytes = 0;
    for (let from = 0; from < messages.length;) {
      const batch = await this.#decodeBatch(messages, from, isSearch, maxBytes - bytes);
      let count = 0;
      do {
        bytes += textBytes(batch.messages[count++]!);
      } while (count < batch.messages.length && bytes < maxBytes);

      const decoded = batch.messages.slice(0, count);
      yield keepsStored ? decoded.map((each, at) => changed(each, { stored: messages[from + at]! })) : decoded;
      if (bytes >= maxBytes || (batch.hasFailed && Number.isFinite(maxBytes))) return;
      from += count;
    }
  }

  /**
   * Decodes one batch of messages, starting at index `from`. The result has `hasFailed` set if the sandbox could not
   * finish decoding the values of some schema.
   * @param wantedBytes how much text the caller can use, so that little is decoded in vain
   */
  async #decodeBatch(all: readonly ConsumedMessage[], from: number, isSearch: boolean, wantedBytes: number) {
    const { messages, groups } = this.#nextBatch(all, from);
    const budgetBytes = Math.min(Math.max(wantedBytes, MIN_BUDGET_BYTES), BATCH_TEXT_BYTES / groups.length);
    let hasFailed = false;
    for (const group of groups) {
      try {
        await this.#decodeInto(messages, group, budgetBytes, isSearch);
      } catch (failure) {
        if (!(failure instanceof RegistryError || failure instanceof KafkaError)) throw failure;
        hasFailed ||= failure.cause instanceof SandboxError;
        const why = `the ${group.part} cannot be decoded with ${nameOf(group.schema)}: ${abridged(failure.message, 200)}`;
        for (const at of group.positions) if (at < messages.length) messages[at] = undecoded(messages[at]!, why);
        // Yield here, because a schema with broken references fails without ever waiting for the sandbox.
        await this.#timeBudget.slices().pause();
      }
    }

    return { messages, hasFailed };
  }

  #nextBatch(all: readonly ConsumedMessage[], from: number) {
    const messages: DecodedMessage[] = [];
    const groups: Group[] = [];
    const end = Math.min(all.length, from + BATCH_MESSAGES);
    for (let at = from, bytes = 0; at < end && bytes < BATCH_BYTES && groups.length < BATCH_GROUPS; at++) {
      let message: DecodedMessage = all[at]!;
      const plainSchemas = this.#plainSchemasOf(message.topic);
      for (const part of PARTS) {
        const stored = message[part];
        if (stored === null) continue;
        const plain = plainSchemas[part];
        // Avro can start like a schema ID, for example with fields that are null. Protobuf and JSON cannot.
        const isAmbiguous = plain?.schemaType === 'AVRO' && !idHeaderOf(message, part);
        const own = isAmbiguous ? undefined : schemaMark(message, part);
        const schema = own === undefined ? plain : this.#markedSchema(own, message.topic, part);
        if (schema === undefined) {
          if (own !== undefined && (plain !== undefined || hasSchemaId(message, part))) {
            message = undecoded(
              message,
              `the ${part} has the schema ID ${shownId(own.id)}, which is not in the registry`,
            );
          }
          continue;
        }

        const mark = own ?? { bytes: stored, prefixBytes: 0 };
        if (mark.bytes.length - mark.prefixBytes > this.#maxValueBytes) {
          message = undecoded(message, `the ${part} has more than ${this.#maxValueBytes} bytes`);
          continue;
        }

        const group = groupOf(groups, schema, part);
        group.positions.push(messages.length);
        group.marks.push(mark);
        bytes += mark.bytes.length;
      }
      messages.push(message);
    }
    return { messages, groups };
  }

  /**
   * Finds the schema of an ID or GUID, preferring a version of the topic's own subject. Any number of versions can share
   * one, so each is looked up only once.
   */
  #markedSchema({ id }: SchemaMark, topic: string, part: MessagePart): Chosen | undefined {
    // Nearly every message has the schema of the one before it.
    const last = this.#last.get(part);
    if (last?.id === id && last.topic === topic) return last.schema;

    const state = this.#state;
    const subject = `${topic}-${part}`;
    const find = (): Chosen | null => {
      const versions = typeof id === 'number' ? state.withIdAndName(id, subject) : state.withGuid(formatGuid(id));
      const own = versions.find((each) => each.subject === subject);
      const found = own ?? (typeof id === 'number' ? versionsWithId(state, id, subject) : versions)[0];
      return found === undefined ? null : this.#chosen(found, false);
    };

    const schema = getOrInsert(this.#byMark, `${shownId(id)} ${subject}`, find) ?? undefined;
    this.#last.set(part, { id, topic, schema });
    return schema;
  }

  #plainSchemasOf(topic: string): Record<MessagePart, Chosen | undefined> {
    const known = this.#plainByTopic.get(topic);
    if (known !== undefined) return known;

    const [key, value] = PARTS.map((part): Chosen | undefined => {
      const choice = this.#plain[`${part}Schema`] ?? this.#saved.get(topic)?.[part];
      try {
        return choice && this.#choose({ ...choice, plain: true }, topic, part);
      } catch (failure) {
        if (!(failure instanceof RegistryError)) throw failure;
        // The subject has been deleted since the choice was saved, which each of the values will report.
        const source = () => {
          throw failure;
        };
        return { id: -1, schemaType: '', subject: "the topic's plain schema", version: -1, isPlain: true, source };
      }
    });
    this.#plainByTopic.set(topic, { key, value });
    return { key, value };
  }

  /** Replaces the messages of a group. If the budget runs out, it removes the messages from the first one left over. */
  async #decodeInto(messages: DecodedMessage[], group: Group, budgetBytes: number, isSearch: boolean): Promise<void> {
    const count = group.positions.findLastIndex((at) => at < messages.length) + 1;
    if (count === 0) return;

    const marks = group.marks.slice(0, count);
    const decoded = await this.#parser.run(decodeValues, {
      source: group.schema.source(),
      plain: group.schema.isPlain ? { message: group.schema.message, framing: group.schema.framing } : undefined,
      values: pack(marks.map(({ bytes }) => bytes)),
      prefixBytes: new Uint8Array(marks.map(({ prefixBytes }) => prefixBytes)),
      maxTextBytes: MAX_GROWTH * this.#maxValueBytes,
      budgetBytes,
      isSearch,
    });
    replaceDecoded(messages, group, decoded);
    if (countOf(decoded.texts) < count) messages.length = group.positions[countOf(decoded.texts)]!;
  }

  /**
   * Encodes the keys and values of the messages, each of which must be JSON text or null. Rejects with INVALID_REQUEST
   * if the schema does not exist or a key or value does not match it, and with MESSAGE_TOO_LARGE if the result exceeds
   * `maxBytes`.
   */
  async encodeAll(messages: readonly Message[], choices: Choices, options: EncodeOptions): Promise<Message[]> {
    const all = [...messages];
    let bytesLeft = options.maxBytes;
    try {
      // Converting a value can change the key that was taken from it.
      for (const part of PARTS.toReversed()) {
        const choice = choices[`${part}Schema`];
        if (choice !== undefined) bytesLeft -= await this.#encodePart(all, part, choice, bytesLeft, options);
      }
    } catch (cause) {
      throw asRequestError(cause);
    }
    return all;
  }

  /** Returns the schemas that the choices select. Throws INVALID_REQUEST if one does not exist. */
  used(choices: Choices, topic: string): { [Name in keyof Choices]?: WrittenSchema | undefined } {
    const [keySchema, valueSchema] = PARTS.map((part) => {
      const choice = choices[`${part}Schema`];
      if (choice === undefined) return undefined;
      try {
        const { id, schemaType: type, subject, version, message, framing, isPlain } = this.#choose(choice, topic, part);
        return { id, type, subject, version, message, framing, plain: isPlain };
      } catch (cause) {
        throw asRequestError(cause);
      }
    });
    return { keySchema, valueSchema };
  }

  /** Describes the format that a choice would write, to compare it with the topic's records. */
  questionOf(choice: Choice, topic: string, part: MessagePart): FormatQuestion {
    const { schemaType, isPlain, message, framing, source } = this.#choose(choice, topic, part);
    return {
      topic,
      part,
      wanted: isPlain ? { kind: 'plain', schemaType, framing } : { kind: 'id', schemaType },
      fit: (values) => this.#parser.run(fitValues, { source: source(), message, framing, values: pack(values) }),
    };
  }

  /**
   * Encodes either the keys or the values of the messages, replacing the entries of `messages` in place. Resolves with
   * the total encoded size.
   */
  async #encodePart(
    messages: Message[],
    part: MessagePart,
    choice: Choice,
    maxBytes: number,
    options: EncodeOptions,
  ): Promise<number> {
    const schema = this.#choose(choice, options.topic, part);
    const source = schema.source();
    const prefix = Buffer.alloc(schema.isPlain ? 0 : ID_BYTES);
    if (!schema.isPlain) prefix.writeInt32BE(schema.id, 1);
    const { onMisfit } = options;
    const { csv, keyField, nullText, timeZone } = options.conversion ?? {};
    const reject = (at: number, failure: EncodeFailure): void => {
      const error = encodeError(options.where(at) + part, schema, failure, options.maxBytes);
      if (onMisfit === undefined || failure.kind === 'tooLarge') throw error;
      onMisfit(at, error);
    };

    let usedBytes = 0;
    for (const { positions, texts, tooLong } of batchesOf(messages, part, this.#maxValueBytes)) {
      for (const at of tooLong) reject(at, { kind: 'misfit', why: `it has more than ${this.#maxValueBytes} bytes` });

      const { values, failures, changedKeys } = await this.#parser.run(encodeValues, {
        source,
        message: schema.message,
        framing: schema.framing,
        values: pack(texts),
        prefix: [...prefix],
        maxBytes: maxBytes - usedBytes,
        continues: onMisfit !== undefined,
        conversion: { csv, keyField, nullText, timeZone },
      });
      for (const [index, failure] of failures) reject(positions[index]!, failure);

      const bytes = values.bytes.length - prefix.length * (countOf(values) - failures.size);
      options.reserve?.(bytes);
      usedBytes += bytes;

      unpack(values).forEach((encoded, index) => {
        const at = positions[index]!;
        if (failures.has(index)) return;
        const message = withEncoded(messages[at]!, part, encoded);
        const key = part === 'value' && changedKeys.size > 0 ? changedKeys.get(String(message.key)) : undefined;
        messages[at] = key === undefined ? message : { ...message, key };
      });
    }

    return usedBytes;
  }

  /**
   * On a topic with a plain schema, the topic's own subject stands for that schema, and no ID is written by default,
   * because the topic's consumers could not read it.
   */
  #choose(given: Choice, topic: string, part: MessagePart): Chosen {
    if ('files' in given) {
      const { files, source, message, framing } = given;
      const file = { id: -1, schemaType: source.type, subject: files.at(-1)!.name, version: -1 };
      return { ...file, message, framing, isPlain: true, source: () => source };
    }

    if (given.plain === false && given.framing !== undefined) throw invalidValue('a framing needs a plain schema');
    const saved = given.plain === false ? undefined : this.#saved.get(topic)?.[part];
    const isOwn = given.subject === `${topic}-${part}` && (given.id ?? given.version) === undefined;
    const schema = this.#version(isOwn ? (saved ?? given) : given);
    const savedMessage = isOwn || schema.subject === saved?.subject ? saved?.message : undefined;
    const use = { message: given.message || savedMessage, framing: given.framing ?? saved?.framing };
    return this.#chosen(schema, given.plain ?? (saved ?? use.framing) !== undefined, use);
  }

  #chosen(schema: SchemaVersion, isPlain: boolean, use?: PlainUse): Chosen {
    const { id, schemaType, subject, version } = schema;
    return { id, schemaType, subject, version, ...use, isPlain, source: () => sourceOf(this.#state, schema) };
  }

  #version({ id, subject = '', version = LATEST }: SchemaChoice): SchemaVersion {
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
function* batchesOf(messages: readonly Message[], part: MessagePart, maxValueBytes: number) {
  let at = 0;
  do {
    const positions: number[] = [];
    const texts: Buffer[] = [];
    const tooLong: number[] = [];
    for (let bytes = 0; at < messages.length && bytes < BATCH_BYTES && texts.length < BATCH_MESSAGES; at++) {
      const text = toBytes(part, messages[at]![part]);
      if (text === null) continue;
      bytes += text.length;
      if (text.length > maxValueBytes) {
        tooLong.push(at);
        continue;
      }
      positions.push(at);
      texts.push(text);
    }
    yield { positions, texts, tooLong };
  } while (at < messages.length);
}

function withEncoded(message: Message, part: MessagePart, encoded: Buffer): Message {
  const copy = part === 'key' ? { ...message, key: encoded } : { ...message, value: encoded };
  const entries = headerEntries(message.headers ?? []);
  if (!entries.some(([key]) => key === SCHEMA_ID_HEADERS[part])) return copy;

  // Remove the schema ID header. Deserializers give the header precedence, and would misread the new schema ID prefix
  // as data.
  const others = entries.filter(([key]) => key !== SCHEMA_ID_HEADERS[part]);
  return { ...copy, headers: others.map(([key, value]) => ({ key, value })) };
}

function groupOf(groups: Group[], schema: Chosen, part: MessagePart): Group {
  for (const group of groups) if (group.schema === schema && group.part === part) return group;
  const group: Group = { schema, part, positions: [], marks: [] };
  groups.push(group);
  return group;
}

function replaceDecoded(messages: DecodedMessage[], { schema, part, positions }: Group, decoded: DecodedValues): void {
  const { id, schemaType: type, subject, version } = schema;
  const declared = decoded.declared && unpack(decoded.declared);
  const base: UsedSchema = { id, type, subject, version, message: undefined, ...(schema.isPlain && { plain: true }) };
  let used = base;
  unpack(decoded.texts).forEach((text, index) => {
    if (decoded.uses.has(index)) used = { ...base, ...decoded.uses.get(index) };
    const at = positions[index]!;
    if (text.length === 0) {
      const why = `the ${part} does not match ${nameOf(schema)}: ${decoded.failures.get(index)}`;
      messages[at] = undecoded(messages[at]!, why);
      return;
    }

    const asDeclared = declared?.[index]?.toString();
    messages[at] =
      part === 'key'
        ? changed(messages[at]!, { key: text, keySchema: used, keyAsDeclared: asDeclared })
        : changed(messages[at]!, { value: text, valueSchema: used, valueAsDeclared: asDeclared });
  });
}

/** Keeps the first reason if neither the key nor the value can be decoded. */
function undecoded(message: DecodedMessage, decodeError: string): DecodedMessage {
  return message.decodeError === undefined ? changed(message, { decodeError }) : message;
}

function nameOf({ version, subject }: Chosen): string {
  return version < 0 ? subject : `version ${version} of ${subject}`;
}

function encodeError(name: string, schema: Chosen, { kind, why }: EncodeFailure, maxBytes: number): KafkaError {
  if (kind === 'tooLarge') {
    const advice = 'send fewer records at a time, or use a schema with smaller default values';
    return new KafkaError('MESSAGE_TOO_LARGE', `${name} makes the encoded records exceed ${maxBytes} bytes; ${advice}`);
  }
  const what = kind === 'notJson' ? 'is not JSON' : `does not match ${nameOf(schema)}`;
  return new KafkaError('INVALID_REQUEST', `${name} ${what}: ${why}`);
}

function shownId(id: SchemaMark['id']): number | string {
  return typeof id === 'number' ? id : formatGuid(id);
}

function textBytes({ key, keySchema, keyAsDeclared, value, valueSchema, valueAsDeclared }: DecodedMessage): number {
  const keyBytes = keySchema ? (key?.length ?? 0) : 0;
  const valueBytes = valueSchema ? (value?.length ?? 0) : 0;
  return keyBytes + valueBytes + (keyAsDeclared?.length ?? 0) + (valueAsDeclared?.length ?? 0);
}
