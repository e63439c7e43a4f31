/** Applies the codec to the messages of a request, within the request's share of memory. */

import type { FastifyRequest } from 'fastify';
import { batches } from '../../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../../protocol/records/record-cursor.ts';
import type { MessageReader, ReadLimits } from '../../../client/consume/message-reader.ts';
import { keptBytes, type Message } from '../../../client/messages.ts';
import { isBinary } from '../../../common/text/binary.ts';
import type { WantedSchemas } from '../../records/codec.ts';
import type { DecodeOptions } from '../../schema-registry/values.ts';
import { type DecodedMessage, SCHEMA_ID_HEADERS } from '../../schema-registry/wire.ts';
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
export async function decoding(
  reader: MessageReader,
  topic: string,
  request: FastifyRequest,
  context: HttpContext,
  options: DecodeOptions = {},
): Promise<MessageReader> {
  const codec = await context.codecOf(request);
  const needsDecoding = async (bytes: Buffer) => hasBinaryRecord(bytes) || (await codec.hasPlainSchema(topic)) === true;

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
      const messages = await reader.read({ ...limits, ...wantsAlso });
      if (!(await codec.mayDecode(messages))) return messages;

      const memory = context.admitted(request);
      const bytes = messages.reduce((sum, each) => sum + keptBytes(each), 0);
      if (!memory.grow(bytes)) {
        reader.unread(messages);
        throw new NoMemory();
      }

      const decode = () => Array.fromAsync(codec.decode(messages, { ...options, maxBytes: limits.maxBytes }));
      const decoded = (await holdingShare(request, context, decode).finally(() => memory.shrink(bytes))).flat();
      reader.unread(messages.slice(decoded.length));
      return decoded;
    },
  };
}

/**
 * A search cannot filter batches by their raw bytes if a record is binary. Every record is checked, because a batch of
 * dead letters can mix formats.
 */
function hasBinaryRecord(bytes: Buffer): boolean {
  for (const batch of batches(bytes)) {
    for (const cursor = new RecordCursor(batch); !batch.isControl && cursor.next();) {
      if (cursor.hasDataStartingWith(MAGIC_BYTES) || cursor.hasHeader(SCHEMA_HEADERS)) return true;
      if (isBinary(cursor.value.bytes, cursor.value.start, cursor.value.end)) return true;
    }
  }
  return false;
}

/**
 * Encodes JSON keys and values, and also returns the schemas that were used. Rejects with TOPIC_AUTHORIZATION_FAILED if
 * the user may not write to the topic, which is checked first.
 * @param onMisfit see `EncodeOptions`. Only a preview has it, whose message stands for any.
 */
export async function encoded(
  messages: readonly Message[],
  wanted: WantedSchemas & { readonly topic: string },
  request: FastifyRequest,
  context: HttpContext,
  onMisfit?: () => void,
) {
  if ((wanted.keySchema ?? wanted.valueSchema) === undefined) return { messages, schemas: {} };
  context.checkMayWrite(request, wanted.topic);

  return holdingShare(request, context, async () => {
    const codec = await context.codecOf(request);
    const { schemas, encode } = await codec.encoder(wanted.topic, wanted, onMisfit ? undefined : messages);
    const all = await encode(messages, {
      maxBytes: context.config.httpRequestMaxBytes,
      where: (at) => (messages.length > 1 ? `records[${at}].` : ''),
      reserve(bytes) {
        if (!context.admitted(request).grow(bytes)) throw new NoMemory();
      },
      onMisfit,
    });
    return { messages: all, schemas };
  });
}
