/**
 * All messages by name. This imports every schema, so only tools and tests use it; the broker imports just the schemas
 * it serves.
 */
import { persisted } from './schema/persisted.ts';
import { apis } from './schema/requests.ts';
import type { Message } from './schema/table.ts';

const byName = new Map<string, Message>();
for (const { request, response } of apis) byName.set(request.name, request).set(response.name, response);
for (const message of persisted) byName.set(message.name, message);

/**
 * Finds a message by Kafka's name (`ProduceRequest`, `GroupMetadataValue`, `RequestHeader`).
 * @example const metadataRequest = messageNamed('MetadataRequest');
 */
export function messageNamed(name: string): Message | undefined {
  return byName.get(name);
}
