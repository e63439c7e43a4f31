/**
 * Forwards requests on behalf of users that this node has authenticated. Other nodes cannot authenticate these users,
 * so each request is wrapped in an envelope with the user's principal, and that user's ACLs apply (KIP-590).
 */
import { ErrorCode, errorName, KafkaError } from '../../../protocol/errors.ts';
import { decodeResponse, encodeRequest } from '../../../protocol/frames.ts';
import { ENVELOPE, type envelopeRequest } from '../../../protocol/schema/58-envelope.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import type { Api, SendOptions } from '../../client/connection/broker-connection.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { addressBytes } from '../../common/platform/network/ip-address.ts';
import { encodePrincipal, type Principal } from '../../common/security/principal.ts';

export interface User {
  readonly clientId: string | null;
  readonly principal: Principal;
  /**
   * The client's address in Java's format, such as `/192.0.2.7`. It is forwarded because ACLs can be restricted to
   * specific hosts.
   */
  readonly clientHost: string;
  readonly clientListener: string;
}

export function envelopeOf<Req extends Message>(
  request: Req,
  body: Encodable<Req>,
  user: User & { readonly apiVersion: number; readonly correlationId: number },
): Encodable<typeof envelopeRequest> {
  return {
    requestData: encodeRequest(request, user, body),
    requestPrincipal: encodePrincipal(user.principal),
    clientHostAddress: addressBytes(user.clientHost.slice(1)),
    clientListener: user.clientListener,
  };
}

/** A connection to another broker that sends requests on behalf of a user. */
export class UserLink implements BrokerLink {
  readonly #connection: BrokerLink;
  readonly #user: User;
  #correlationId = 0;

  constructor(connection: BrokerLink, user: User) {
    this.#connection = connection;
    this.#user = user;
  }

  get isClosed(): boolean {
    return this.#connection.isClosed;
  }

  versionOf(request: Message, maxVersion?: number): number | undefined {
    return this.#connection.versionOf(request, maxVersion);
  }

  async send<Req extends Message, Res extends Message>(
    [request, response]: Api<Req, Res>,
    body: Encodable<Req>,
    { maxVersion, ...options }: SendOptions = {},
  ): Promise<Decoded<Res>> {
    const apiVersion = this.versionOf(request, maxVersion);
    if (apiVersion === undefined) throw new KafkaError('UNSUPPORTED_VERSION', `${request.name} is not served`);
    this.#correlationId = (this.#correlationId + 1) | 0;
    const envelope = envelopeOf(request, body, { ...this.#user, apiVersion, correlationId: this.#correlationId });
    const { errorCode, responseData } = await this.#connection.send(ENVELOPE, envelope, options);
    if (errorCode === ErrorCode.NONE && responseData !== null) {
      return decodeResponse(response, apiVersion, responseData);
    }
    const cause = new KafkaError(errorName(errorCode), 'the other broker rejected the envelope');
    throw new KafkaError('BROKER_NOT_AVAILABLE', `${request.name} could not be sent to another broker`, { cause });
  }

  close(): void {
    this.#connection.close();
  }
}
