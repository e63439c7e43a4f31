/** Encodes and decodes messages with schemas. The registry is loaded lazily by the first message that needs it. */

import type { FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import { batches } from '../../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../../protocol/records/record-cursor.ts';
import type { MessageReader, ReadLimits } from '../../../client/consume/message-reader.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import { type ConsumedMessage, keptBytes, type Message } from '../../../client/messages.ts';
import { isBinary, isJsonObject, isPlainKey, mayBePlain } from '../../records/messages/undecoded.ts';
import {
  changed,
  type DecodedMessage,
  mayHaveSchema,
  SCHEMA_ID_HEADERS,
  type SchemaChoices,
} from '../../schema-registry/wire.ts';
import type { HttpContext } from '../context.ts';
import { NoMemory } from './message-memory.ts';

/** The marks of a schema-encoded record; see `schemaMark`. */
const MAGIC_BYTES = [0, 1];
const SCHEMA_HEADERS = Object.values(SCHEMA_ID_HEADERS).map((name) => Buffer.from(name));

/**
 * Keeps counting the request towards the in-flight limits until `work` settles. Otherwise a client could queue an
 * unlimited number of tasks by disconnecting after each request.
 */
export function holdingShare<T>(request: FastifyRequest, context: HttpContext, work: () => Promise<T>): Promise<T> {
  const result = work();
  context.admitted(request).keepFor(Promise.allSettled([result]).then(() => {}));
  return result;
}

/** Wraps a reader so that schema-encoded keys and values are decoded to JSON text. */
export function decoding(
  reader: MessageReader,
  topic: string,
  request: FastifyRequest,
  context: HttpContext,
  { keepsStored = false, isSearch = false } = {},
): MessageReader {
  // Without a registry, a search must still read the records that have a schema, to count them as undecoded.
  const isOff = context.config.schemaRegistry === 'off';
  if (isOff && !isSearch) return reader;

  const client = context.clientOf(request);
  const owner = context.poolClientOf(request);
  let lookup: Promise<boolean> | undefined;
  const hasPlainSchema = async (): Promise<boolean> => {
    if (isOff) return false;
    lookup ??= import('../../schema-registry/saved-choice.ts').then(({ hasSavedChoice }) =>
      hasSavedChoice(client.cluster, context.config.schemaRegistryTopic, () => context.schemaRegistry(), topic),
    );
    return lookup;
  };
  const needsDecoding = (bytes: Buffer) => {
    const content = contentOf(bytes);
    return content === 'binary' || (content === 'text' && hasPlainSchema());
  };

  return {
    get offsets() {
      return reader.offsets;
    },
    get leftOut() {
      return reader.leftOut;
    },
    unread: (messages) => reader.unread(messages),
    hasMore: () => reader.hasMore(),
    async read(limits: ReadLimits): Promise<DecodedMessage[]> {
      const { wants } = limits;
      const wantsAlso = wants && { wants: async (bytes: Buffer) => (await wants(bytes)) || needsDecoding(bytes) };
      const messages: ConsumedMessage[] = await reader.read({ ...limits, ...wantsAlso });
      if (isOff) return messages;
      if (!messages.some(mayHaveSchema) && !(messages.some(mayBePlain) && (await hasPlainSchema()))) return messages;

      const memory = context.admitted(request);
      const bytes = messages.reduce((sum, each) => sum + keptBytes(each), 0);
      if (!memory.grow(bytes)) {
        reader.unread(messages);
        throw new NoMemory();
      }

      const decoded = await holdingShare(request, context, async () => {
        const { decodeMessages } = await import('../../schema-registry/load.ts');
        const options = { maxBytes: limits.maxBytes, isSearch };
        const registry = await context.schemaRegistry();
        const all: DecodedMessage[] = [];
        for await (const batch of decodeMessages(registry, client.cluster, messages, { owner }, options)) {
          for (const message of batch) all.push(message);
        }
        return all;
      }).finally(() => memory.shrink(bytes));

      reader.unread(messages.slice(decoded.length));
      return keepsStored ? decoded.map((each, at) => changed(each, { stored: messages[at]! })) : decoded;
    },
  };
}

/**
 * Classifies batches for a search, which cannot filter them by their raw bytes if a record is binary, or may be text with
 * a plain schema. Every record is checked, because a batch of dead letters can mix formats.
 */
function contentOf(bytes: Buffer): 'binary' | 'text' | 'json' {
  let isJson = true;
  for (const batch of batches(bytes)) {
    for (const cursor = new RecordCursor(batch); !batch.isControl && cursor.next();) {
      if (cursor.hasDataStartingWith(MAGIC_BYTES) || cursor.hasHeader(SCHEMA_HEADERS)) return 'binary';
      const { key, value } = cursor;
      if (isBinary(value.bytes, value.start, value.end)) return 'binary';
      isJson &&= isJsonObject(value.bytes, value.start, value.end) && !isPlainKey(key.bytes, key.start, key.end);
    }
  }
  return isJson ? 'json' : 'text';
}

/**
 * Encodes JSON keys and values with the selected schemas. Rejects with TOPIC_AUTHORIZATION_FAILED if the user may not
 * write to the topic, which is checked first. Rejects with INVALID_REQUEST for an invalid schema or message, and with
 * MESSAGE_TOO_LARGE if the result would exceed the request size limit. Also returns the choices with the IDs of their
 * schemas.
 */
export async function encoded(
  messages: readonly Message[],
  choices: SchemaChoices & { readonly topic: string },
  client: LocalClient,
  request: FastifyRequest,
  context: HttpContext,
): Promise<{ readonly messages: readonly Message[]; readonly schemas: SchemaChoices }> {
  if (choices.keySchema === undefined && choices.valueSchema === undefined) return { messages, schemas: {} };
  if (context.config.schemaRegistry === 'off') {
    throw new KafkaError('INVALID_REQUEST', 'schemas cannot be used: this broker has schema.registry=off');
  }
  context.checkMayWrite(request, choices.topic);
  const owner = context.poolClientOf(request);
  return holdingShare(request, context, async () => {
    const { SchemaValues } = await import('../../schema-registry/load.ts');
    const values = await SchemaValues.read(await context.schemaRegistry(), client.cluster, { owner });
    const all = await values.encodeAll(messages, choices, {
      topic: choices.topic,
      maxBytes: context.config.httpRequestMaxBytes,
      where: (at) => (messages.length > 1 ? `records[${at}].` : ''),
      reserve(bytes) {
        if (!context.admitted(request).grow(bytes)) throw new NoMemory();
      },
    });
    return { messages: all, schemas: values.withIds(choices, choices.topic) };
  });
}
