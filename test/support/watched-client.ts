import type { LocalClient } from '../../src/client/local/local-client.ts';

/**
 * A hook that is called with the name and body of each request. If it returns a response, that response is used instead
 * of the broker's.
 */
export type Before = (request: string, body: object) => Promise<object | undefined> | undefined;

/** Makes a local client call `before` for each subsequent request. */
export function watchedClient(client: LocalClient, before: Before): LocalClient {
  const request = client.request.bind(client) as (...args: unknown[]) => Promise<object>;
  const watched = async (
    api: readonly [{ readonly name: string }, unknown],
    version: number,
    body: object,
    ...rest: []
  ) => (await before(api[0].name, body)) ?? request(api, version, body, ...rest);
  return Object.assign(client, { request: watched });
}
