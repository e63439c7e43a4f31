import { ErrorCode, errorName, KafkaError } from '../../protocol/errors.ts';
import { decodeResponse, encodeRequest } from '../../protocol/frames.ts';
import { SASL_HANDSHAKE } from '../../protocol/schema/17-sasl-handshake.ts';
import { API_VERSIONS, apiVersionsRequest, apiVersionsResponse } from '../../protocol/schema/18-api-versions.ts';
import { SASL_AUTHENTICATE } from '../../protocol/schema/36-sasl-authenticate.ts';
import { type Decoded, type Encodable, type Message, versionRange } from '../../protocol/schema/table.ts';
import type { Scheduler } from '../common/async/scheduler.ts';
import { unlessAborted } from '../common/async/unless-aborted.ts';
import { ClientSocket, ConnectionError, type ReceivingMemory } from '../common/net/client-socket.ts';
import type { Clock } from '../common/platform/clock.ts';
import type { Network } from '../common/platform/network/network.ts';
import { nodeNetwork } from '../common/platform/network/node-network.ts';
import type { Random } from '../common/platform/random.ts';
import type { Address, ClientConfig, SaslCredentials } from './client-config.ts';
import { ScramClient } from './scram-client.ts';
import type { Throttles } from './throttles.ts';

const NEWEST_API_VERSIONS = 5;
/** The share of a session after which the client logs in again. Brokers refuse that more than once a second. */
const RENEW_FACTOR = 0.85;
const MIN_RENEWAL_MS = 1_000;
/** Our limit for responses. The broker's limit for requests is `socket.request.max.bytes`. */
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

export interface ClientPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Default: the operating system's network. */
  readonly network?: Network;
  /** Called with the reason when retries take long (`Cluster.retrying`), since somebody may be waiting. */
  readonly onTrouble?: (failure: unknown) => void;
  /** Decompresses fetched batches in another thread. Default: in this one. */
  readonly excerpt?: Excerpt;
  /** Reads give the event loop to others in between. Default: they do not. */
  readonly scheduler?: Scheduler;
  /** Shared with other clients of the same quotas. Default: each connection has its own. */
  readonly throttles?: Throttles;
  /** For connections that receive much. */
  readonly memory?: ReceivingMemory;
}

export interface ExcerptLimits {
  readonly fromOffset: number;
  readonly maxRecords: number;
  readonly maxBytes: number;
  /** A larger record is refused with MESSAGE_TOO_LARGE. */
  readonly maxRecordBytes?: number;
}

/**
 * Returns the records of a batch from `fromOffset` on as an uncompressed batch: at least one, and no more
 * than the limits allow. It ends where the next read must begin.
 */
export type Excerpt = (batch: Buffer, limits: ExcerptLimits) => Promise<Buffer>;

/** An API: the schemas of its request and its response. */
export type Api<Req extends Message, Res extends Message> = readonly [request: Req, response: Res];

/** The part of a client's configuration that concerns connections. */
export type ConnectionConfig = Pick<
  ClientConfig,
  'clientId' | 'tls' | 'sasl' | 'requestTimeoutMs' | 'connectTimeoutMs'
>;

export interface SendOptions {
  /** The latest version that the caller supports. Default: the latest of the schema. */
  readonly maxVersion?: number;
  /** Must exceed `request.timeout.ms` if the broker itself waits. */
  readonly timeoutMs?: number;
  /** Ends the wait for the answer. */
  readonly signal?: AbortSignal | undefined;
  /** The broker keeps state until the connection closes. A link without a socket must then tell it of its close. */
  readonly opensSession?: boolean;
  /** Called when the socket closes, also long after the answer. A link without a socket never calls it. */
  readonly onClose?: ((failure: ConnectionError) => void) | undefined;
}

/** A connection to a broker. Knows the broker's versions and is authenticated. */
export class BrokerConnection {
  readonly address: Address;
  readonly #socket: ClientSocket;
  readonly #config: ConnectionConfig;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #versions = new Map<number, { readonly minVersion: number; readonly maxVersion: number }>();
  #correlationId = 0;
  /** When the client must log in again (KIP-368), in monotonic time. */
  #renewAtMs = Number.POSITIVE_INFINITY;
  /** Requests that wait for that login, in order. Undefined while none runs. */
  #held: { send(): void; fail(failure: unknown): void }[] | undefined;

  private constructor(
    address: Address,
    socket: ClientSocket,
    config: ConnectionConfig,
    { clock, random }: ClientPorts,
  ) {
    this.address = address;
    this.#socket = socket;
    this.#config = config;
    this.#clock = clock;
    this.#random = random;
  }

  /**
   * Connects, requests the broker's versions and authenticates. Rejects with a `ConnectionError`, or with a
   * `KafkaError` (SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM).
   */
  static async open(
    address: Address,
    config: ConnectionConfig,
    { clock, random, network = nodeNetwork, memory }: ClientPorts,
  ): Promise<BrokerConnection> {
    const { tls, connectTimeoutMs, sasl } = config;
    const socket = await ClientSocket.connect({
      ...address,
      tls,
      clock,
      network,
      connectTimeoutMs,
      maxFrameBytes: MAX_RESPONSE_BYTES,
      memory,
    });
    const connection = new BrokerConnection(address, socket, config, { clock, random });
    try {
      await connection.#learnVersions();
      if (sasl !== undefined) await connection.#authenticate(sasl);
      return connection;
    } catch (failure) {
      socket.close();
      throw failure;
    }
  }

  get isClosed(): boolean {
    return this.#socket.isClosed;
  }

  /** The latest version that both sides support; undefined if there is none. */
  versionOf(request: Message, maxVersion = Number.POSITIVE_INFINITY): number | undefined {
    const theirs = this.#versions.get(request.apiKey ?? -1);
    if (theirs === undefined) return undefined;
    const ours = versionRange(request.versions);
    const version = Math.min(ours.high, theirs.maxVersion, maxVersion);
    return version < Math.max(ours.low, theirs.minVersion) ? undefined : version;
  }

  /**
   * Sends a request and returns the response. Rejects with UNSUPPORTED_VERSION if the broker lacks the API, and with a
   * `ConnectionError`. A late response closes the connection.
   */
  send<Req extends Message, Res extends Message>(
    api: Api<Req, Res>,
    body: Encodable<Req>,
    { maxVersion, timeoutMs = 0, signal, onClose }: SendOptions = {},
  ): Promise<Decoded<Res>> {
    const version = this.versionOf(api[0], maxVersion);
    if (version === undefined) {
      const { host, port } = this.address;
      return Promise.reject(
        new KafkaError(
          'UNSUPPORTED_VERSION',
          `${host}:${port} supports no version of ${api[0].name} that this client supports`,
        ),
      );
    }
    if (onClose !== undefined) this.#socket.onClose(onClose);
    const send = () => this.#send(api, version, body, Math.max(timeoutMs, this.#config.requestTimeoutMs));
    const isLoginDue = this.#config.sasl !== undefined && this.#clock.monotonic() >= this.#renewAtMs;
    const response = isLoginDue || this.#held !== undefined ? this.#afterLogin(send) : send();
    return signal === undefined ? response : unlessAborted(response, signal);
  }

  close(): void {
    this.#socket.close();
  }

  #afterLogin<T>(send: () => Promise<T>): Promise<T> {
    if (this.#held === undefined) void this.#logInAgain();
    return new Promise((resolve, fail) => this.#held!.push({ send: () => resolve(send()), fail }));
  }

  async #logInAgain(): Promise<void> {
    this.#held = [];
    const held = this.#held;
    try {
      await this.#authenticate(this.#config.sasl!);
      for (const { send } of held) send();
    } catch (cause) {
      // Callers connect again, and learn then whether the credentials are refused.
      const failure = new ConnectionError(`logging in again to ${this.address.host}:${this.address.port} failed`, {
        cause,
      });
      this.#socket.close(failure);
      for (const { fail } of held) fail(failure);
    }
    this.#held = undefined;
  }

  async #send<Req extends Message, Res extends Message>(
    [request, response]: Api<Req, Res>,
    version: number,
    body: Encodable<Req>,
    timeoutMs: number,
  ): Promise<Decoded<Res>> {
    const result = await this.#exchange(request, version, body, timeoutMs);
    return decodeResponse(response, version, result);
  }

  async #exchange<Req extends Message>(
    request: Req,
    version: number,
    body: Encodable<Req>,
    timeoutMs: number,
  ): Promise<Buffer> {
    this.#correlationId = (this.#correlationId + 1) | 0;
    const correlationId = this.#correlationId;
    const { clientId } = this.#config;
    const frame = encodeRequest(request, { apiVersion: version, correlationId, clientId }, body);
    const { host, port } = this.address;
    const late = this.#clock.after(timeoutMs, () => {
      const reason = `${host}:${port} did not answer ${request.name} within ${timeoutMs} ms`;
      this.#socket.close(new ConnectionError(reason, { isWithoutResponse: true }));
    });
    try {
      const response = await this.#socket.request(frame);
      if (response.length < 4 || response.readInt32BE(0) !== correlationId) {
        this.#socket.close();
        throw new KafkaError('NETWORK_EXCEPTION', `${host}:${port} answered another request than ${request.name}`);
      }
      return response;
    } finally {
      late.cancel();
    }
  }

  async #learnVersions(): Promise<void> {
    const { requestTimeoutMs } = this.#config;
    const body = { clientSoftwareName: 'samsa', clientSoftwareVersion: '1', ...this.address.expected };
    const frame = await this.#exchange(apiVersionsRequest, NEWEST_API_VERSIONS, body, requestTimeoutMs);
    // A broker that does not know this version answers with version 0, and names its own (KIP-511).
    const isRefused = frame.length >= 6 && frame.readInt16BE(4) === ErrorCode.UNSUPPORTED_VERSION;
    const response = isRefused
      ? await this.#send(API_VERSIONS, apiVersionsIn(frame), body, requestTimeoutMs)
      : decodeResponse(apiVersionsResponse, NEWEST_API_VERSIONS, frame);
    if (response.errorCode !== ErrorCode.NONE) {
      const { host, port, expected } = this.address;
      const isAnother = response.errorCode === ErrorCode.REBOOTSTRAP_REQUIRED;
      const reason = isAnother ? `is not broker ${expected?.nodeId} of this cluster` : 'refuses ApiVersions';
      throw new KafkaError(errorName(response.errorCode), `${host}:${port} ${reason}`);
    }
    for (const { apiKey, ...range } of response.apiKeys) this.#versions.set(apiKey, range);
  }

  async #authenticate(sasl: SaslCredentials): Promise<void> {
    const { mechanism } = sasl;
    const random = this.#random;
    const { errorCode, mechanisms } = await this.#sendForLogin(SASL_HANDSHAKE, { mechanism });
    if (errorCode !== ErrorCode.NONE) {
      const offered = mechanisms.length === 0 ? 'none' : mechanisms.join(', ');
      throw new KafkaError(errorName(errorCode), `the broker does not support SASL ${mechanism}, only ${offered}`);
    }
    if (mechanism === 'PLAIN') {
      await this.#saslStep(`\0${sasl.username}\0${sasl.password}`);
    } else if (mechanism === 'OAUTHBEARER') {
      const { token: given } = sasl;
      const token =
        typeof given === 'string'
          ? given
          : typeof given === 'function'
            ? await freshToken(given, this.#config.requestTimeoutMs, this.#clock)
            : await (await import('./oauth-token.ts')).tokenOf(given, { clock: this.#clock, random });
      const refusal = await this.#saslStep(`n,,\u0001auth=Bearer ${token}\u0001\u0001`);
      if (refusal !== '')
        throw new KafkaError('SASL_AUTHENTICATION_FAILED', `the broker refuses the OAUTHBEARER token: ${refusal}`);
    } else {
      const nonce = random.bytes(18).toString('base64').replaceAll(',', '');
      const scram = new ScramClient(mechanism, sasl.username, sasl.password, nonce, sasl.tokenAuth);
      try {
        const serverFirst = await this.#saslStep(scram.first());
        scram.verify(await this.#saslStep(scram.final(serverFirst)));
      } catch (cause) {
        if (cause instanceof KafkaError || !(cause instanceof Error)) throw cause;
        throw new KafkaError('SASL_AUTHENTICATION_FAILED', `SASL ${mechanism}: ${cause.message}`, { cause });
      }
    }
  }

  /** As `send`, but does not wait for a login. */
  #sendForLogin<Req extends Message, Res extends Message>(
    api: Api<Req, Res>,
    body: Encodable<Req>,
  ): Promise<Decoded<Res>> {
    const version = this.versionOf(api[0]);
    return version === undefined ? this.send(api, body) : this.#send(api, version, body, this.#config.requestTimeoutMs);
  }

  async #saslStep(token: string): Promise<string> {
    const response = await this.#sendForLogin(SASL_AUTHENTICATE, { authBytes: Buffer.from(token) });
    if (response.errorCode !== ErrorCode.NONE) {
      throw new KafkaError(
        errorName(response.errorCode),
        response.errorMessage ?? 'the broker refused the credentials',
      );
    }
    const lifetimeMs = Number(response.sessionLifetimeMs);
    this.#renewAtMs =
      lifetimeMs > 0
        ? this.#clock.monotonic() + Math.max(lifetimeMs * RENEW_FACTOR, MIN_RENEWAL_MS)
        : Number.POSITIVE_INFINITY;
    return response.authBytes.toString();
  }
}

/** The source of tokens may be down for a while, like a broker, or never answer. Requests wait for the login meanwhile. */
async function freshToken(source: () => string | Promise<string>, timeoutMs: number, clock: Clock): Promise<string> {
  const late = new AbortController();
  const timer = clock.after(timeoutMs, () =>
    late.abort(new Error(`the token function did not return within ${timeoutMs} ms`)),
  );
  try {
    return await unlessAborted(Promise.resolve(source()), late.signal);
  } catch (cause) {
    throw new KafkaError('NETWORK_EXCEPTION', `there is no token for SASL OAUTHBEARER: ${cause}`, { cause });
  } finally {
    timer.cancel();
  }
}

function apiVersionsIn(refusal: Buffer): number {
  const { apiKeys } = decodeResponse(apiVersionsResponse, 0, refusal);
  const known = apiKeys.find(({ apiKey }) => apiKey === apiVersionsRequest.apiKey);
  return Math.min(known?.maxVersion ?? 0, NEWEST_API_VERSIONS);
}
