import type { KafkaError } from '../../../protocol/errors.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { ConsumedMessage, Message } from '../../client/messages.ts';
import { TimeBudget } from '../../common/async/time-budget.ts';
import { SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import { silentLogger } from '../../common/platform/logging/logger.ts';
import { DefaultSandbox } from '../../common/platform/workers/default-sandbox.ts';
import type { CellOptions } from '../../services/schema-registry/cells.ts';
import type { SchemaRegistry } from '../../services/schema-registry/registry.ts';
import type { SchemaChoice } from '../../services/schema-registry/wire.ts';
import { type DecodedMessage, mayHaveSchema } from '../../services/schema-registry/wire.ts';
import { UsageError } from './arguments.ts';

export interface SchemaFlags {
  /** The schema to encode values with, given as a subject name, `SUBJECT@VERSION`, or a schema ID. */
  readonly schema?: string;
  readonly keySchema?: string;
  readonly protoMessage?: string;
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
const TASK_OPTIONS = { owner: 'cli', timeoutMs: 30_000 };

/**
 * Encodes and decodes keys and values with schemas. The CLI reads the registry topic directly, so it needs no registry
 * URL and also works with Apache Kafka.
 */
export class Schemas {
  readonly #cluster: Cluster;
  readonly #topic: string;
  readonly #timeBudget: TimeBudget;
  #registry: SchemaRegistry | undefined;

  constructor(cluster: Cluster, topic = SCHEMAS_TOPIC) {
    this.#cluster = cluster;
    this.#topic = topic;
    this.#timeBudget = new TimeBudget(cluster.ports.clock);
  }

  /** Yields the messages in chunks, with schema-encoded keys and values replaced by JSON text. */
  async *decode(
    messages: readonly ConsumedMessage[],
    { isSearch = false } = {},
  ): AsyncGenerator<readonly DecodedMessage[]> {
    if (!messages.some(mayHaveSchema)) return yield messages;
    const { decodeMessages } = await import('../../services/schema-registry/load.ts');
    const registry = await this.registry();
    const options = { maxBytes: Number.POSITIVE_INFINITY, isSearch };
    // A call stops early after a schema has exceeded a sandbox limit.
    for (let done = 0; done < messages.length;) {
      for await (const batch of decodeMessages(registry, this.#cluster, messages.slice(done), TASK_OPTIONS, options)) {
        yield batch;
        done += batch.length;
      }
    }
  }

  /** Returns a function that encodes a batch of messages. Rejects immediately if a requested schema does not exist. */
  async encoder(flags: SchemaFlags & CellOptions & { readonly csv?: boolean }): Promise<Encode> {
    const { schema, keySchema, protoMessage: message } = flags;
    if (schema === undefined && message !== undefined) throw new UsageError('--proto-message needs --schema');
    if (schema === undefined && keySchema === undefined) return async (messages) => messages;
    const choices = {
      keySchema: keySchema === undefined ? undefined : choiceOf(keySchema),
      valueSchema: schema === undefined ? undefined : { ...choiceOf(schema), message },
    };
    const { SchemaValues } = await import('../../services/schema-registry/load.ts');
    const values = await SchemaValues.read(await this.registry(), this.#cluster, TASK_OPTIONS);
    const encode: Encode = (messages, onMisfit) =>
      values.encodeAll(messages, choices, {
        maxBytes: MAX_ENCODED_BYTES,
        where: () => 'the ',
        cells: flags.csv === true ? flags : undefined,
        onMisfit,
      });
    await encode([], () => {});
    return encode;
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

export function choiceOf(text: string): SchemaChoice {
  if (/^\d+$/.test(text)) return { id: Number(text) };
  const [, subject, version] = /^(.+)@(\d+)$/.exec(text) ?? [];
  return subject === undefined ? { subject: text } : { subject, version: Number(version) };
}
