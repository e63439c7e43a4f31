/** Turns the schema options of the commands into a codec. */
import type { KafkaError } from '../../../protocol/errors.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Message } from '../../client/messages.ts';
import { TimeBudget } from '../../common/async/time-budget.ts';
import { SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import { silentLogger } from '../../common/platform/logging/logger.ts';
import { DefaultSandbox } from '../../common/platform/workers/default-sandbox.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { LazyRegistry, type RecordCodec } from '../../services/records/codec.ts';
import type { ConversionOptions } from '../../services/schema-registry/formats/conversion.ts';
import { FormatConflict } from '../../services/schema-registry/topic-format.ts';
import type { Choice, Choices, SchemaValues } from '../../services/schema-registry/values.ts';
import type { Framing, PlainUse, SchemaChoice } from '../../services/schema-registry/wire.ts';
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

export interface Encoder {
  readonly schemas: ReturnType<SchemaValues['used']>;
  /** A message that does not fit its schema is passed to `onMisfit` by its index, and must not be sent. */
  encode(messages: Message[], onMisfit: (index: number, error: KafkaError) => void): Promise<readonly Message[]>;
}

/** The maximum size of a key or value. */
const MAX_VALUE_BYTES = 8 * 1024 * 1024;
/** Limits the encoded size of the messages in one produce call. */
const MAX_ENCODED_BYTES = 16 * MAX_VALUE_BYTES;
/**
 * The timeout for encoding and decoding tasks is long because values may be large, and because in the CLI a slow task
 * does not delay other clients.
 */
export const TASK_OPTIONS = { owner: 'cli', timeoutMs: 30_000 };

/** The CLI reads the registry topic directly, so it needs no registry URL and also works with Apache Kafka. */
export function registryOf(cluster: Cluster, topic = SCHEMAS_TOPIC): LazyRegistry {
  // There is no need to close the sandbox, because its idle worker threads do not keep the process alive.
  const sandbox = new DefaultSandbox(silentLogger);
  return new LazyRegistry({
    topic,
    timeBudget: new TimeBudget(cluster.ports.clock),
    sandbox,
    maxValueBytes: MAX_VALUE_BYTES,
  });
}

/** Returns a codec that decodes with the plain schemas that the flags name. Rejects if one of them does not exist. */
export async function decoderOf(cluster: Cluster, topics: readonly string[], flags: SchemaFlags): Promise<RecordCodec> {
  const options = { task: TASK_OPTIONS, timeoutMs: cluster.config.apiTimeoutMs, plain: await choicesOf(flags) };
  const codec = registryOf(cluster, flags.schemasTopic).codec(cluster, options);
  for (const topic of topics) await codec.checkPlainSchemas(topic);
  return codec;
}

/** Rejects immediately if a requested schema does not exist. */
export async function encoderOf(
  cluster: Cluster,
  topic: string,
  flags: SchemaFlags & ConversionOptions,
): Promise<Encoder> {
  const codec = registryOf(cluster, flags.schemasTopic).codec(cluster, { task: TASK_OPTIONS });
  const { schemas, encode } = await codec.encoder(topic, (await choicesOf(flags, true)) ?? {}).catch((failure) => {
    if (!(failure.cause instanceof FormatConflict)) throw failure;
    const commands = `See ${shellCommand`samsa schema use ${topic} FILE`}, --schema SUBJECT@VERSION and --plain-schema`;
    throw new Error(`${failure.cause.message}. ${commands}`, { cause: failure });
  });
  const options = { maxBytes: MAX_ENCODED_BYTES, where: () => 'the ', conversion: flags };
  await encode([], options);
  return { schemas, encode: (messages, onMisfit) => encode(messages, { ...options, onMisfit }) };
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
