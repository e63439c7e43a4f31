/** Messages with readable keys and values, for HTTP and the command line. */
import { KafkaError } from '../../../protocol/errors.ts';
import { type Cluster, mayPass } from '../../client/cluster.ts';
import type { ConsumedMessage } from '../../client/messages.ts';
import type { TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { RegistryError } from './errors.ts';
import type { SchemaRegistry } from './registry.ts';
import { SchemaValues } from './values.ts';
import type { DecodedMessage } from './wire.ts';

/**
 * Replaces keys and values that have a schema by their JSON text. Everything stays as it is for users who may not read the
 * schemas, and while they are not available. The result ends early after a schema that has exceeded a limit of the sandbox, so that
 * one call does not wait for many timeouts.
 * @param maxBytes the result ends with the message whose text reaches this size
 */
export async function decodeMessages(
  registry: SchemaRegistry,
  cluster: Cluster,
  messages: readonly ConsumedMessage[],
  options: TaskOptions,
  maxBytes: number,
): Promise<DecodedMessage[]> {
  const values = await SchemaValues.read(registry, cluster, options, messages).catch((failure: unknown) => {
    if (failure instanceof KafkaError || failure instanceof RegistryError || mayPass(failure)) return undefined;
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
