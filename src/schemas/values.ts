/** Converts between JSON and the keys and values of Confluent's serializers: a zero byte, the schema's id, and the data. */
import { KafkaError } from '../../protocol/errors.ts';
import type { Cluster } from '../client/cluster.ts';
import { type ConsumedMessage, headerEntries, type Message } from '../client/messages.ts';
import type { Slices } from '../platform/scheduler.ts';
import { invalidValue, messageOf, RegistryError } from './errors.ts';
import { exactText } from './formats/scalars.ts';
import { LATEST, versionOf, versionsWithId } from './queries.ts';
import type { SchemaRegistry } from './registry.ts';
import { withoutAlias } from './settings.ts';
import { formatGuid, type SchemaVersion } from './store/records.ts';
import type { RegistryState } from './store/state.ts';
import { qualified } from './subjects.ts';
import { ID_BYTES, type MessagePart, schemaMark, type UsedSchema } from './wire.ts';

export interface Decoded {
  /** JSON. */
  readonly text: string;
  readonly schema: UsedSchema;
}

/** A schema by its id, or a version of a subject; by default the newest. */
export interface SchemaChoice {
  readonly id?: number | undefined;
  readonly subject?: string | undefined;
  readonly version?: number | undefined;
  /** The name of a Protobuf message. Default: the first of the file. */
  readonly message?: string | undefined;
}

export interface SchemaChoices {
  readonly keySchema?: SchemaChoice | undefined;
  readonly valueSchema?: SchemaChoice | undefined;
}

/** Readers wait this long for the schemas, and then get bytes. */
const DECODE_PATIENCE_MS = 2000;
/** How much longer the text of the largest value may be. */
const MAX_GROWTH = 8;
/** How long the text of a small value may be: this many characters for each byte, and some more. */
const GROWTH = 64;
const MIN_TEXT_LENGTH = 16 * 1024;

/** The schemas as they were at one time. */
export class SchemaValues {
  readonly #registry: SchemaRegistry;
  readonly #state: RegistryState;

  private constructor(registry: SchemaRegistry, state: RegistryState) {
    this.#registry = registry;
    this.#state = state;
  }

  /** @param messages those that will be decoded; if their schemas are known, `_schemas` needs no leader */
  static async read(
    registry: SchemaRegistry,
    cluster: Cluster,
    messages?: readonly ConsumedMessage[],
  ): Promise<SchemaValues> {
    const suffices = (state: RegistryState): boolean =>
      messages?.some((each) => (schemaOf(state, each, 'value') ?? schemaOf(state, each, 'key')) !== undefined) === true;
    return new SchemaValues(registry, await registry.store.read(cluster, suffices, messages && DECODE_PATIENCE_MS));
  }

  /** Undefined if the bytes name no known schema, or do not fit it. Other bytes can begin with a zero, too. */
  async decode(message: ConsumedMessage, part: MessagePart): Promise<Decoded | undefined> {
    const found = schemaOf(this.#state, message, part);
    const { maxValueBytes } = this.#registry;
    if (found === undefined || found.data.length > maxValueBytes) return undefined;
    const { schema, data } = found;
    const maxLength = Math.min(MIN_TEXT_LENGTH + GROWTH * data.length, MAX_GROWTH * maxValueBytes);
    try {
      const parsed = await this.#registry.parser.stored(this.#state, schema);
      const { id, schemaType: type, subject, version } = schema;
      return {
        text: parsed.decode(data, maxLength),
        schema: { id, type, subject, version, message: parsed.messageIn?.(data) },
      };
    } catch {
      return undefined;
    }
  }

  /**
   * Replaces keys and values, which must be JSON text, by their encoding. Null stays. Rejects with INVALID_REQUEST if there is no
   * such schema, or if something does not fit it.
   * @param where begins the names of a message's parts in errors
   */
  async encodeAll(
    messages: readonly Message[],
    choices: SchemaChoices,
    slices: Slices,
    where: (index: number) => string,
  ): Promise<Message[]> {
    const all = [...messages];
    const { maxValueBytes } = this.#registry;
    for (const part of ['key', 'value'] as const) {
      const choice = choices[`${part}Schema`];
      if (choice === undefined) continue;
      const { schema, parsed } = await this.#parsed(choice);
      const head = Buffer.alloc(ID_BYTES);
      head.writeInt32BE(schema.id, 1);
      for (const [at, message] of all.entries()) {
        if (slices.isOver) await slices.pause();
        const json = Buffer.from(message[part] ?? '');
        if ((message[part] ?? null) === null) continue;
        try {
          if (json.length > maxValueBytes) throw invalidValue(`it has more than ${maxValueBytes} bytes`);
          const data = parsed.encode(exactText(json), choice.message);
          // A message that was decoded may have the header. Readers would prefer it, and take the ID before the data for data.
          const headers = headerEntries(message.headers ?? []).flatMap(([key, value]) =>
            key === `__${part}_schema_id` ? [] : { key, value },
          );
          all[at] = { ...message, headers, [part]: Buffer.concat([head, data]) };
        } catch (cause) {
          const what =
            cause instanceof SyntaxError
              ? 'is not JSON'
              : `does not fit version ${schema.version} of ${schema.subject}`;
          throw new KafkaError('INVALID_REQUEST', `${where(at)}${part} ${what}: ${messageOf(cause)}`, { cause });
        }
      }
    }
    return all;
  }

  async #parsed(choice: SchemaChoice) {
    try {
      const schema = this.#choose(choice);
      return { schema, parsed: await this.#registry.parser.stored(this.#state, schema) };
    } catch (cause) {
      throw cause instanceof RegistryError ? new KafkaError('INVALID_REQUEST', cause.message, { cause }) : cause;
    }
  }

  #choose({ id, subject = '', version = LATEST }: SchemaChoice): SchemaVersion {
    const name = withoutAlias(this.#state, qualified(subject));
    if (id === undefined) return versionOf(this.#state, name, version, false);
    const [schema] = versionsWithId(this.#state, id, name);
    if (schema === undefined) throw new RegistryError('SCHEMA_NOT_FOUND', `Schema ${id} not found`);
    return schema;
  }
}

function schemaOf(state: RegistryState, message: ConsumedMessage, part: MessagePart) {
  const mark = schemaMark(message, part);
  if (mark === undefined) return undefined;
  const subject = `${message.topic}-${part}`;
  const all =
    typeof mark.id === 'number' ? versionsWithId(state, mark.id, subject) : state.withGuid(formatGuid(mark.id));
  const schema = all.find((each) => each.subject === subject) ?? all[0];
  return schema && { schema, data: mark.data };
}
