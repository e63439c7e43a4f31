/** Messages with readable keys and values, for HTTP and the command line. */
import { KafkaError } from '../../../protocol/errors.ts';
import { type Cluster, isTransientFailure } from '../../client/cluster.ts';
import type { ConsumedMessage } from '../../client/messages.ts';
import type { TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { RegistryError } from './errors.ts';
import type { SchemaRegistry } from './registry.ts';
import { SchemaValues } from './values.ts';
import type { DecodedMessage } from './wire.ts';

/**
 * Replaces schema-encoded keys and values with their JSON text. Messages are returned unchanged if the user may not
 * read schemas or the schemas are unavailable. Decoding stops after a schema exceeds a sandbox limit, so that one call
 * cannot accumulate many timeouts.
 * @param maxBytes decoding stops after the message that brings the total text to this size
 */
export async function decodeMessages(
  registry: SchemaRegistry,
  cluster: Cluster,
  messages: readonly ConsumedMessage[],
  options: TaskOptions,
  maxBytes: number,
): Promise<DecodedMessage[]> {
  const values = await SchemaValues.read(registry, cluster, options, messages).catch((failure: unknown) => {
    if (failure instanceof KafkaError || failure instanceof RegistryError || isTransientFailure(failure))
      return undefined;
    throw failure;
  });
  if (values === undefined) return [...messages];
  const all: DecodedMessage[] = [];
  let bytes = 0;
  while (all.length < messages.length) {
    const batch = await values.decodeBatch(messages, all.length);
    for (const message of batch.messages) {
      all.push(message);
      if (message.keySchema) bytes += message.key?.length ?? 0;
      if (message.valueSchema) bytes += message.value?.length ?? 0;
      if (bytes >= maxBytes) return all;
    }
    if (batch.hasFailed) break;
  }
  return all;
}
