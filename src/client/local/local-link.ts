import { setMaxListeners } from 'node:events';
import { KafkaError } from '../../../protocol/errors.ts';
import { type Decoded, type Encodable, type Message, versionRange } from '../../../protocol/schema/table.ts';
import type { Api, SendOptions } from '../connection/broker-connection.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import type { LocalRequests } from './local-requests.ts';

/** A link to the in-process broker, used instead of a network connection. */
export class LocalLink implements BrokerLink {
  readonly #request: LocalRequests['send'];
  readonly #newest: ReadonlyMap<number, number> | null;
  readonly #closing: AbortController | null;

  /**
   * @param newest the highest version of each API that the broker supports, or null if it supports every version in the
   * schemas
   * @param closing a controller that aborts pending requests when the link is closed; if it is null, they are aborted
   * when the client is closed instead
   */
  constructor(
    request: LocalRequests['send'],
    newest: ReadonlyMap<number, number> | null,
    closing: AbortController | null = new AbortController(),
  ) {
    this.#request = request;
    this.#newest = newest;
    this.#closing = closing;
    // Remove the listener limit, because each pending request adds a listener to this signal.
    if (closing !== null) setMaxListeners(0, closing.signal);
  }

  get isClosed(): boolean {
    return this.#closing?.signal.aborted === true;
  }

  versionOf({ apiKey, versions }: Message, maxVersion = Number.POSITIVE_INFINITY): number | undefined {
    const served = this.#newest === null ? versionRange(versions).high : this.#newest.get(apiKey ?? -1);
    return served === undefined ? undefined : Math.min(served, maxVersion);
  }

  async send<Req extends Message, Res extends Message>(
    api: Api<Req, Res>,
    body: Encodable<Req>,
    { maxVersion, signal = this.#closing?.signal, opensSession }: SendOptions = {},
  ): Promise<Decoded<Res>> {
    const version = this.versionOf(api[0], maxVersion);
    if (version === undefined) throw new KafkaError('UNSUPPORTED_VERSION', `${api[0].name} is not served`);
    return this.#request(api, version, body, signal, opensSession);
  }

  close(): void {
    this.#closing?.abort(new KafkaError('NETWORK_EXCEPTION', 'the client is closed'));
  }
}
