/**
 * Every request and response in Apache Kafka 4.4.0, by API key. This imports every schema; the broker imports only the
 * ones it serves.
 */
import * as declared from './index.ts';
import type { Message } from './table.ts';

/**
 * The schemas of an API's request and response.
 * @example const names = apis.map(({ request }: Api) => request.name);
 */
export interface Api {
  readonly request: Message;
  readonly response: Message;
}

/**
 * All Kafka APIs.
 * @example const listGroups = apis.find(({ request }) => request.name === 'ListGroupsRequest');
 */
export const apis: readonly Api[] = Object.values<Message | readonly [Message, Message]>(declared)
  .flatMap((each) => ('fields' in each ? [] : { request: each[0], response: each[1] }))
  .sort((a, b) => a.request.apiKey! - b.request.apiKey!);
