/**
 * Implements the `keySchema` and `valueSchema` options of `produce`, and the `decode` option of reads. This module is
 * loaded the first time one of them is used.
 */

import { KafkaError } from '../../protocol/errors.ts';
import type { Broker } from '../broker/node/broker.ts';
import type { Cluster } from '../client/cluster.ts';
import type { ConsumedMessage, Message } from '../client/messages.ts';
import { stringifyExactly } from '../common/json/exact-integers.ts';
import { codedError } from '../common/text/coded-errors.ts';
import { LazyRegistry } from '../services/records/codec.ts';
import { RegistryError } from '../services/schema-registry/errors.ts';
import type { DecodedMessage, MessagePart, SchemaChoice } from '../services/schema-registry/wire.ts';
import type { IssuedSchemaIds } from './issued-schema-ids.ts';
import type { SchemaOptions } from './schema-options.ts';

const OWNER = 'produce';

/**
 * Encodes the keys and values of messages with their schemas. Rejects with INVALID_REQUEST if a schema is missing,
 * invalid or incompatible, or if a message does not match its schema.
 */
export async function encodeMessages(
  { broker, schemaIds }: { readonly broker: Broker; readonly schemaIds: IssuedSchemaIds },
  cluster: Cluster,
  topic: string,
  messages: readonly Message[],
  options: SchemaOptions,
): Promise<readonly Message[]> {
  const lazy = LazyRegistry.of(broker, schemaIds);
  lazy.checkIsOn();
  const registry = await lazy.load();
  const choose = async (part: MessagePart): Promise<SchemaChoice | undefined> => {
    const given = options[`${part}Schema`];
    if (given === undefined) return undefined;

    const { schema, schemaType = 'AVRO', subject = `${topic}-${part}`, ...choice } = given;
    if (schema === undefined) return { ...choice, subject };
    if ((choice.id ?? choice.version) !== undefined) {
      throw codedError(
        'INVALID_ARGUMENT',
        `${part}Schema has a schema to register, so it cannot also have an id or version`,
      );
    }

    const content = { schemaType, schema: typeof schema === 'string' ? schema : JSON.stringify(schema) };
    const request = { ...content, subject, references: [], owner: OWNER, force: false, normalize: false };
    const { version } = await registry.register(cluster, request).catch((cause: unknown) => {
      if (!(cause instanceof RegistryError)) throw cause;
      throw new KafkaError('INVALID_REQUEST', `${part}Schema: ${cause.message}`, { cause });
    });
    return { ...choice, subject, version };
  };

  const choices = { keySchema: await choose('key'), valueSchema: await choose('value') };
  const asJson = messages.map((message) => ({
    ...message,
    ...(choices.keySchema && { key: jsonOf(message.key) }),
    ...(choices.valueSchema && { value: jsonOf(message.value) }),
  }));

  const { encode } = await lazy.codec(cluster, { task: { owner: OWNER } }).encoder(topic, choices, asJson);
  const where = (at: number): string => (messages.length > 1 ? `messages[${at}].` : '');
  return encode(asJson, { maxBytes: 2 ** 31, where });
}

/** Replaces each key and value that has a schema with its JSON text. Others are left as they are. */
export async function decodeToJson(
  broker: Broker,
  cluster: Cluster,
  messages: readonly ConsumedMessage[],
): Promise<DecodedMessage[]> {
  const codec = LazyRegistry.of(broker).codec(cluster, { task: { owner: OWNER } });
  return (await Array.fromAsync(codec.decode(messages))).flat();
}

/**
 * Converts a key or value to JSON text. Binary data is assumed to be JSON text already. Null is passed through, because
 * it stands for a missing key or a tombstone.
 */
function jsonOf(data: Message['value']): Message['value'] {
  if (data === undefined || data === null || ArrayBuffer.isView(data)) return data;
  const json = stringifyExactly(data);
  if (json.includes('null')) rejectNonFinite(data);
  return json;
}

/** `JSON.stringify` writes NaN and the infinities as null, which an optional field would accept. */
function rejectNonFinite(data: unknown): void {
  if (typeof data === 'number' && !Number.isFinite(data)) {
    throw codedError(
      'INVALID_MESSAGE',
      `JSON cannot hold the number ${data}: for a float or double, pass the string '${data}'`,
    );
  }
  if (typeof data !== 'object' || data === null || 'toJSON' in data) return;
  for (const each of Object.values(data)) rejectNonFinite(each);
}
