/**
 * Converts the keys and values of records between JSON text and their stored form, for every interface. Only this codec
 * decides whether a topic's keys or values have a schema ID, a plain schema or neither (ADR 0340).
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { type Cluster, isTransientFailure } from '../../client/cluster.ts';
import { type ConsumedMessage, type Message, toBytes } from '../../client/messages.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { Sandbox, TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { isBinary } from '../../common/text/binary.ts';
import { asRequestError, RegistryError } from '../schema-registry/errors.ts';
import type { SchemaIdMemory, SchemaRegistry } from '../schema-registry/registry.ts';
import { currentChoices, type TopicChoices } from '../schema-registry/saved-choice.ts';
import { RegistryState, withoutAlias } from '../schema-registry/store/state.ts';
import { SchemaStore } from '../schema-registry/store/store.ts';
import type { Choice, Choices, DecodeOptions, EncodeOptions, SchemaValues } from '../schema-registry/values.ts';
import {
  changed,
  type DecodedMessage,
  hasSchemaId,
  type MessagePart,
  mayBeInteger,
  mayHaveSchema,
  PARTS,
  schemaMark,
} from '../schema-registry/wire.ts';
import { nameOf, needsPlainSchema } from './messages/undecoded.ts';
import { inTopicFormat } from './topic-choice.ts';

/** How long text waits for the registry, which it needs only if its topic has a plain schema. */
const LOOKUP_TIMEOUT_MS = 2000;
const TEXT = { kind: 'text' } as const;

interface Ports {
  readonly timeBudget: TimeBudget;
  readonly sandbox: Sandbox;
}

interface RegistryOptions extends Ports {
  readonly topic: string;
  /** Whether the broker has `schema.registry=off`. */
  readonly isOff?: boolean;
  readonly maxValueBytes?: number;
  readonly schemaIds?: SchemaIdMemory | undefined;
}

/** A registry that loads its schema formats only when a schema is used, because they are a megabyte of code. */
export class LazyRegistry {
  readonly store: SchemaStore;
  readonly options: RegistryOptions;
  #loaded: Promise<SchemaRegistry> | undefined;

  constructor(options: RegistryOptions) {
    this.store = new SchemaStore(options.topic, options.timeBudget);
    this.options = options;
  }

  static of(
    { settings, timeBudget, sandbox }: { readonly settings: Settings } & Ports,
    schemaIds?: SchemaIdMemory,
  ): LazyRegistry {
    const topic = settings.text('schema.registry.topic')!;
    return new LazyRegistry({
      topic,
      isOff: settings.text('schema.registry') === 'off',
      timeBudget,
      sandbox,
      schemaIds,
    });
  }

  codec(cluster: Cluster, options: CodecOptions): RecordCodec {
    return new RecordCodec(this, cluster, options);
  }

  load(): Promise<SchemaRegistry> {
    const { timeBudget, sandbox, maxValueBytes, schemaIds } = this.options;
    this.#loaded ??= import('../schema-registry/load.ts').then(
      ({ SchemaRegistry }) => new SchemaRegistry(this.store, timeBudget, sandbox, maxValueBytes, schemaIds),
    );
    return this.#loaded;
  }

  checkIsOn(): void {
    if (!this.options.isOff) return;
    throw new KafkaError('INVALID_REQUEST', 'schemas cannot be used: this broker has schema.registry=off');
  }
}

interface CodecOptions {
  readonly task: TaskOptions;
  /** How long decoding retries while the registry is unavailable. */
  readonly timeoutMs?: number;
  /** Whether a user who may not read the registry gets the stored bytes with a `decodeError`, instead of a failure. */
  readonly toleratesDenial?: boolean;
  /** Plain schemas to decode with, instead of those that are saved for the topics. */
  readonly plain?: Choices | undefined;
}

/** Stands for the topic's plain schema, or else for its subject, or else for no schema. */
type Automatic = { readonly auto?: boolean | undefined };
export type WantedSchemas = { readonly [Name in keyof Choices]?: (Choice & Automatic) | undefined };

interface Encoder {
  /** The schemas that are used, as choices that select the same ones even after new versions. */
  readonly schemas: ReturnType<SchemaValues['used']>;
  /** See `SchemaValues.encodeAll`. */
  encode(messages: readonly Message[], options: Omit<EncodeOptions, 'topic'>): Promise<readonly Message[]>;
}

/** Belongs to one user, and to one command, request or stream. */
export class RecordCodec {
  readonly #registry: LazyRegistry;
  readonly #cluster: Cluster;
  readonly #options: CodecOptions;
  readonly #hasPlainSchema = new Map<string, Promise<boolean | undefined>>();

  constructor(registry: LazyRegistry, cluster: Cluster, options: CodecOptions) {
    this.#registry = registry;
    this.#cluster = cluster;
    this.#options = options;
  }

  /**
   * Rejects with INVALID_REQUEST if one of the schemas does not exist, or if the consumers of the topic's newest records
   * could not read what the defaults would write.
   * @param all every message that will be encoded, if they are known
   */
  async encoder(topic: string, wanted: WantedSchemas, all?: readonly Message[]): Promise<Encoder> {
    const cluster = this.#cluster;
    const state = await this.#stateFor(wanted);
    const saved = await currentChoices(cluster, state, topic);
    const given = PARTS.map((part) => resolved(wanted[`${part}Schema`], state, `${topic}-${part}`, !!saved[part]));
    const values = given.some(Boolean) ? (await this.#loadValues())(state, new Map([[topic, saved]])) : undefined;

    const checks = PARTS.map(async (part, at) => {
      if (wanted[`${part}Schema`] === undefined) return undefined;
      const choice = given[at];
      if (all?.some((each) => takesFormat(each, part, choice)) === false) return choice;
      const question = choice ? values!.questionOf(choice, topic, part) : { topic, part, wanted: TEXT };
      return inTopicFormat(cluster, state, question, choice);
    });
    const [keySchema, valueSchema] = await Promise.all(checks).catch((cause: unknown) => {
      throw asRequestError(cause);
    });
    if (values === undefined) return { schemas: {}, encode: async (messages) => messages };

    const choices = { keySchema, valueSchema };
    return {
      schemas: values.used(choices, topic),
      encode: (messages, options) => values.encodeAll(messages, choices, { ...options, topic }),
    };
  }

  /** Rejects with INVALID_REQUEST if a plain schema to decode with, its message type or its framing does not exist. */
  async checkPlainSchemas(topic: string): Promise<void> {
    const { plain } = this.#options;
    if (plain === undefined) return;

    const state = await this.#stateFor(plain);
    const saved = new Map([[topic, await currentChoices(this.#cluster, state, topic)]]);
    await (await this.#loadValues())(state, saved).encodeAll([], plain, { topic, maxBytes: 0, where: () => '' });
  }

  /** Whether a plain schema is saved for the topic's keys or values. Undefined if the registry cannot be read. */
  hasPlainSchema(topic: string): Promise<boolean | undefined> {
    return getOrInsert(this.#hasPlainSchema, topic, async () => {
      if (this.#registry.options.isOff) return false;
      const state = await this.#read(() => true, LOOKUP_TIMEOUT_MS).catch(asUnavailable);
      if (state instanceof Error) return undefined;
      const { key, value } = await currentChoices(this.#cluster, state, topic);
      return (key ?? value) !== undefined;
    });
  }

  /** Whether `decode` may change any of the messages. It is much cheaper than calling that. */
  async mayDecode(messages: readonly ConsumedMessage[]): Promise<boolean> {
    if (this.#options.plain !== undefined || messages.some(mayHaveSchema)) return true;
    for (const topic of new Set(messages.map((each) => each.topic))) {
      if ((await this.hasPlainSchema(topic)) ?? messages.some(needsPlainSchema)) return true;
    }
    return false;
  }

  /**
   * Yields the messages in batches, in which keys and values that have a schema are JSON text. A message that cannot be
   * decoded keeps its bytes, and gets a `decodeError`. Rejects if the messages need the registry and it stays unavailable.
   */
  async *decode(
    messages: readonly ConsumedMessage[],
    options: DecodeOptions = {},
  ): AsyncGenerator<readonly DecodedMessage[]> {
    if (!(await this.mayDecode(messages))) return yield messages;

    const valuesOf = await this.#loadValues();
    const isPlain = (await Promise.all(this.#hasPlainSchema.values())).includes(true);
    const needs = (message: ConsumedMessage) => this.#needOf(message, isPlain);
    const timeoutMs = messages.some(needs) ? this.#options.timeoutMs : LOOKUP_TIMEOUT_MS;
    const state = await this.#read((stale) => valuesOf(stale).hasSchemasOf(messages), timeoutMs).catch(asUnavailable);
    if (!(state instanceof Error)) {
      const saved = new Map<string, TopicChoices>();
      for (const { topic } of messages) {
        if (!saved.has(topic)) saved.set(topic, await currentChoices(this.#cluster, state, topic));
      }
      return yield* valuesOf(state, saved).decodeAll(messages, options);
    }

    const decodeError = `the schemas cannot be read: ${state.message}`;
    const isFatal = (message: ConsumedMessage) =>
      isTransientFailure(state) ? needs(message) : needs(message) === 'certain' && !this.#options.toleratesDenial;
    const first = messages.find(isFatal);
    if (first !== undefined) {
      const error = state instanceof KafkaError ? state.error : 'BROKER_NOT_AVAILABLE';
      throw new UnreadableSchemas(error, `${nameOf(first)} cannot be decoded, because ${decodeError}`, {
        cause: state,
      });
    }

    // Schemas from files can still be used.
    const reported = messages.map((each) => (needs(each) ? changed(each, { decodeError }) : each));
    yield* valuesOf(new RegistryState()).decodeAll(reported, options);
  }

  /**
   * Whether a message needs the registry. A binary value possibly does, because its topic may have a plain schema, and
   * so does one that may be a 64-bit integer.
   * @param isPlain whether a plain schema is known to be saved
   */
  #needOf(message: ConsumedMessage, isPlain: boolean): 'certain' | 'possible' | undefined {
    const { keySchema, valueSchema } = this.#options.plain ?? {};
    if (keySchema ? !isFromFiles(keySchema) : hasSchemaId(message, 'key')) return 'certain';
    if (valueSchema) return isFromFiles(valueSchema) ? undefined : 'certain';
    if (isPlain) return 'certain';
    if (hasSchemaId(message, 'value')) return mayBeInteger(schemaMark(message, 'value')!) ? 'possible' : 'certain';
    return needsPlainSchema(message) ? 'possible' : undefined;
  }

  /** Files need no registry, and no permission to read it. */
  async #stateFor({ keySchema, valueSchema }: WantedSchemas): Promise<RegistryState> {
    const { isOff } = this.#registry.options;
    const needsRegistry = [keySchema, valueSchema].some((each) => each && !isFromFiles(each) && !(each.auto && isOff));
    return needsRegistry ? this.#read() : new RegistryState();
  }

  async #read(suffices?: (stale: RegistryState) => boolean, timeoutMs?: number): Promise<RegistryState> {
    this.#registry.checkIsOn();
    return this.#registry.store.read(this.#cluster, suffices, timeoutMs);
  }

  async #loadValues(): Promise<(state: RegistryState, saved?: ReadonlyMap<string, TopicChoices>) => SchemaValues> {
    const { SchemaValues } = await import('../schema-registry/load.ts');
    const registry = await this.#registry.load();
    return (state, saved = new Map()) =>
      new SchemaValues(registry, this.#options.task, state, saved, this.#options.plain);
  }
}

/** Decoding failed for the messages as a whole. Their stored bytes can still be read. */
export class UnreadableSchemas extends KafkaError {}

function resolved(wanted: WantedSchemas['keySchema'], state: RegistryState, subject: string, isSaved: boolean) {
  if (wanted?.auto !== true) return wanted;
  const exists = isSaved || state.versions(withoutAlias(state, subject)).length > 0;
  return exists ? { subject, ...wanted } : undefined;
}

/** Null is the same in every format, and binary data that no schema converts is already in the writer's own. */
function takesFormat(message: Message, part: MessagePart, choice: Choice | undefined): boolean {
  const bytes = toBytes(part, message[part]);
  return bytes !== null && (choice !== undefined || !isBinary(bytes));
}

function isFromFiles(choice: Choice): boolean {
  return 'files' in choice;
}

/** Returns a failure which means that the registry cannot be read, now or by this user, and throws any other. */
function asUnavailable(failure: Error): Error {
  if (failure instanceof KafkaError || failure instanceof RegistryError || isTransientFailure(failure)) return failure;
  throw failure;
}
