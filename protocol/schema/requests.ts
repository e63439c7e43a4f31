/**
 * Every request and response in Apache Kafka 4.4.0, by API key. This imports every schema; the broker imports only the
 * ones it serves.
 */
import * as messages from './index.ts';
import type { Message } from './table.ts';

/**
 * The schemas of an API's request and response.
 * @example const names = apis.map(({ request }: Api) => request.name);
 */
export interface Api {
  readonly request: Message;
  readonly response: Message;
}

const byName = new Map<string, Message>(Object.values(messages).map((message) => [message.name, message]));

/**
 * All Kafka APIs.
 * @example const listGroups = apis.find(({ request }) => request.name === 'ListGroupsRequest');
 */
export const apis: readonly Api[] = [...byName.values()]
  .filter(({ name }) => name.endsWith('Request'))
  .map((request) => ({ request, response: byName.get(request.name.replace(/Request$/, 'Response'))! }))
  .sort((a, b) => a.request.apiKey! - b.request.apiKey!);
