import type { KafkaError } from '../../../protocol/errors.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { ConsumedMessage, Message } from '../../client/messages.ts';
import { TimeBudget } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import { silentLogger } from '../../common/platform/logging/logger.ts';
import { DefaultSandbox } from '../../common/platform/workers/default-sandbox.ts';
import { mayBePlain } from '../../services/records/messages/undecoded.ts';
import type { ConversionOptions } from '../../services/schema-registry/formats/conversion.ts';
import type { SchemaRegistry } from '../../services/schema-registry/registry.ts';
import { hasSavedChoice } from '../../services/schema-registry/saved-choice.ts';
import type { Choice, Choices, SchemaValues } from '../../services/schema-registry/values.ts';
import {
  type DecodedMessage,
  type Framing,
  mayHaveSchema,
  type PlainUse,
  type SchemaChoice,
} from '../../services/schema-registry/wire.ts';
import { UsageError } from './arguments.ts';

export interface PlainSchemaFlags {
  /** The schema of values without a schema ID: a file, a subject name, or `SUBJECT@VERSION`. */
  readonly plainSchema?: string;
  readonly plainKeySchema?: string;
  readonly protoMessage?: string;
  readonly keyProtoMessage?: string;
  readonly framing?: Framing;
  readonly keyFraming?: Framing;
  readonly protoPath?: readonly string[];
}

export interface SchemaFlags extends PlainSchemaFlags {
  /** The schema to encode values with, given as a subject name, `SUBJECT@VERSION`, or a schema ID. */
  readonly schema?: string;
  readonly keySchema?: string;
  readonly schemasTopic?: string;
}

/** A message that does not fit its schema is passed to `onMisfit` by its index, and must not be sent. */
type Encode = (messages: Message[], onMisfit: (index: number, error: KafkaError) => void) => Promise<Message[]>;

/** The maximum size of a key or value. */
const MAX_VALUE_BYTES = 8 * 1024 * 1024;
/** Limits the encoded size of the messages in one produce call. */
const MAX_ENCODED_BYTES = 16 * MAX_VALUE_BYTES;
/**
 * The timeout for encoding and decoding tasks is long because values may be large, and because in the CLI a slow task
 * does not delay other clients.
 */
export const TASK_OPTIONS = { owner: 'cli', timeoutMs: 30_000 };

/**
 * Encodes and decodes keys and values with schemas. The CLI reads the registry topic directly, so it needs no registry
 * URL and also works with Apache Kafka.
 */
export class Schemas {
  readonly #cluster: Cluster;
  readonly #topic: string;
  readonly #timeBudget: TimeBudget;
  readonly #hasSavedChoice = new Map<string, Promise<boolean>>();
  #registry: SchemaRegistry | undefined;
  #plain: Choices | undefined;

  constructor(cluster: Cluster, topic = SCHEMAS_TOPIC) {
    this.#cluster = cluster;
    this.#topic = topic;
    this.#timeBudget = new TimeBudget(cluster.ports.clock);
  }

  /** Makes `decode` use the plain schemas that the flags name. Rejects if one of them does not exist. */
  async setPlain(flags: PlainSchemaFlags, topics: readonly string[]): Promise<void> {
    const choices = await choicesOf(flags);
    if (choices === undefined) return;
    const values = await this.#valuesFor(choices);
    for (const topic of topics) await values.checkPlain(choices, topic);
    this.#plain = choices;
  }

  /** Yields the messages in chunks, with schema-encoded keys and values replaced by JSON text. */
  async *decode(
    messages: readonly ConsumedMessage[],
    { isSearch = false } = {},
  ): AsyncGenerator<readonly DecodedMessage[]> {
    if (!(await this.#needsDecoding(messages))) return yield messages;
    const { decodeMessages } = await import('../../services/schema-registry/load.ts');
    const registry = await this.registry();
    const options = { maxBytes: Number.POSITIVE_INFINITY, isSearch, plain: this.#plain };
    // A call stops early after a schema has exceeded a sandbox limit.
    for (let done = 0; done < messages.length;) {
      for await (const batch of decodeMessages(registry, this.#cluster, messages.slice(done), TASK_OPTIONS, options)) {
        yield batch;
        done += batch.length;
      }
    }
  }

  async #needsDecoding(messages: readonly ConsumedMessage[]): Promise<boolean> {
    if (this.#plain !== undefined || messages.some(mayHaveSchema)) return true;
    for (const topic of new Set(messages.filter(mayBePlain).map((each) => each.topic))) {
      const lookUp = () => hasSavedChoice(this.#cluster, this.#topic, () => this.registry(), topic);
      if (await getOrInsert(this.#hasSavedChoice, topic, lookUp)) return true;
    }
    return false;
  }

  /** Returns a function that encodes a batch of messages. Rejects immediately if a requested schema does not exist. */
  async encoder(topic: string, flags: SchemaFlags & ConversionOptions): Promise<Encode> {
    const choices = await choicesOf(flags, true);
    if (choices === undefined) return async (messages) => messages;
    const values = await this.#valuesFor(choices);
    const encode: Encode = (messages, onMisfit) =>
      values.encodeAll(messages, choices, {
        topic,
        maxBytes: MAX_ENCODED_BYTES,
        where: () => 'the ',
        conversion: flags,
        onMisfit,
      });
    await encode([], () => {});
    return encode;
  }

  /** Files need no registry, and no permission to read it. */
  async #valuesFor(choices: Choices): Promise<SchemaValues> {
    const { SchemaValues } = await import('../../services/schema-registry/load.ts');
    const registry = await this.registry();
    const hasOnlyFiles = Object.values(choices).every((each) => each === undefined || 'files' in each);
    if (hasOnlyFiles) return new SchemaValues(registry, TASK_OPTIONS);
    return SchemaValues.read(registry, this.#cluster, TASK_OPTIONS);
  }

  async registry(): Promise<SchemaRegistry> {
    const loaded = await import('../../services/schema-registry/load.ts');
    // There is no need to close the sandbox, because its idle worker threads do not keep the process alive.
    this.#registry ??= new loaded.SchemaRegistry(
      this.#topic,
      this.#timeBudget,
      new DefaultSandbox(silentLogger),
      MAX_VALUE_BYTES,
    );
    return this.#registry;
  }
}

/** Whether the flags name a schema to encode the keys or values with. */
export function hasSchema(flags: SchemaFlags, part: 'key' | 'value'): boolean {
  return (
    (part === 'key' ? (flags.keySchema ?? flags.plainKeySchema) : (flags.schema ?? flags.plainSchema)) !== undefined
  );
}

async function choicesOf(flags: SchemaFlags, isProduce = false): Promise<Choices | undefined> {
  const choose = async (prefix: string, use: PlainUse, withId?: string, plain?: string) => {
    if (withId !== undefined && plain !== undefined) {
      throw new UsageError(`--${prefix}schema and --plain-${prefix}schema cannot be used together`);
    }
    if (plain !== undefined) return plainChoiceOf(plain, use, flags.protoPath);
    if (withId !== undefined) return { ...choiceOf(withId), ...use };
    if ((use.message ?? use.framing) === undefined) return undefined;
    const flag = use.message === undefined ? 'framing' : 'proto-message';
    const alternative = isProduce ? `--${prefix}schema or ` : '';
    throw new UsageError(`--${prefix}${flag} needs ${alternative}--plain-${prefix}schema`);
  };

  const keyUse = { message: flags.keyProtoMessage, framing: flags.keyFraming };
  const valueUse = { message: flags.protoMessage, framing: flags.framing };
  const keySchema = await choose('key-', keyUse, flags.keySchema, flags.plainKeySchema);
  const valueSchema = await choose('', valueUse, flags.schema, flags.plainSchema);
  return (keySchema ?? valueSchema) && { keySchema, valueSchema };
}

/** A name like that of a schema file is a path. `SUBJECT@VERSION` selects a subject with such a name. */
export async function plainChoiceOf(
  name: string,
  use: PlainUse,
  importPaths: readonly string[] | undefined,
): Promise<Choice> {
  const { isSchemaFile, readSchemaFiles } = await import('../../services/schema-registry/load.ts');
  if (!(await isSchemaFile(name))) return { ...choiceOf(name), ...use, plain: true };
  return readSchemaFiles(name, { ...use, importPaths }).catch((cause: Error) => {
    throw new UsageError(cause.message, { cause });
  });
}

export function choiceOf(text: string): SchemaChoice {
  if (/^\d+$/.test(text)) return { id: Number(text) };
  const [, subject, version] = /^(.+)@(\d+)$/.exec(text) ?? [];
  return subject === undefined ? { subject: text } : { subject, version: Number(version) };
}
