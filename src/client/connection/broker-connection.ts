import { ErrorCode, errorName, KafkaError } from '../../../protocol/errors.ts';
import { decodeResponseLeniently, encodeRequest } from '../../../protocol/frames.ts';
import { SOFTWARE_NAME } from '../../../protocol/samsa/client-ids.ts';
import { SASL_HANDSHAKE } from '../../../protocol/schema/17-sasl-handshake.ts';
import { API_VERSIONS, apiVersionsRequest, apiVersionsResponse } from '../../../protocol/schema/18-api-versions.ts';
import { SASL_AUTHENTICATE } from '../../../protocol/schema/36-sasl-authenticate.ts';
import { type Decoded, type Encodable, type Message, versionRange } from '../../../protocol/schema/table.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { ClientSocket, ConnectionError, type ReceivingMemory } from '../../common/net/client-socket.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Network } from '../../common/platform/network/network.ts';
import { nodeNetwork } from '../../common/platform/network/node-network.ts';
import type { Random } from '../../common/platform/random.ts';
import type { Excerpt } from '../../common/records/excerpt.ts';
import { isCertificateError } from './advice.ts';
import type { Address, ClientConfig, SaslCredentials } from './client-config.ts';
import { ScramClient } from './scram-client.ts';
import type { Throttles } from './throttles.ts';

const NEWEST_API_VERSIONS = 5;
/**
 * The fraction of the session lifetime after which the client re-authenticates. `MIN_RENEWAL_MS` sets a lower bound,
 * because brokers allow at most one re-authentication per second.
 */
const RENEW_FACTOR = 0.85;
const MIN_RENEWAL_MS = 1_000;
/**
 * The largest response that the client accepts. The broker's corresponding limit for requests is
 * `socket.request.max.bytes`.
 */
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

export interface ClientPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** The network used to open connections. Defaults to the operating system's network. */
  readonly network?: Network;
  /** Called with the last error when `Cluster.retrying` keeps failing, so that the user can be notified. */
  readonly onTrouble?: (failure: unknown) => void;
  /** Called with a description of what is awaited if a lookup or a request to a leader takes several seconds. */
  readonly onSlowRequest?: (awaited: string) => void;
  /** Called when a queue's worker releases a record because it exceeds a limit of `excerpt`. */
  readonly onOversized?: ((groupId: string, partition: TopicPartition, error: KafkaError) => void) | undefined;
  /** A topic's ID according to the broker in this process, which spares a reader most of its Metadata requests. */
  readonly topicIdOf?: ((topic: string) => string | undefined) | undefined;
  /** Decompresses fetched batches on another thread. If omitted, they are decompressed on the current thread. */
  readonly excerpt?: Excerpt;
  /**
   * Set for the clients of HTTP users, which run in a broker. They release the records that a call has not returned,
   * because those would count against no memory limit.
   */
  readonly keepsNoRecords?: boolean | undefined;
  /** Lets reads yield to the event loop periodically. Without a time budget, they never yield. */
  readonly timeBudget?: TimeBudget;
  /**
   * The throttle state to share between clients that are subject to the same quotas. By default, each connection keeps
   * its own.
   */
  readonly throttles?: Throttles;
  /** Provides receive buffers for high-throughput connections. */
  readonly memory?: ReceivingMemory;
}

/** An API, as a pair of request and response schemas. */
export type Api<Req extends Message, Res extends Message> = readonly [request: Req, response: Res];

/** The connection-related subset of the client configuration. */
export type ConnectionConfig = Pick<
  ClientConfig,
  'clientId' | 'tls' | 'sasl' | 'ignoredKeys' | 'requestTimeoutMs' | 'connectTimeoutMs'
>;

export interface SendOptions {
  /**
   * The highest API version that the caller supports. Defaults to the highest version that the message schema defines.
   */
  readonly maxVersion?: number;
  /**
   * The request timeout. Set it for requests that the broker may legitimately take longer than `request.timeout.ms` to
   * respond to.
   */
  readonly timeoutMs?: number;
  /** A signal that makes the client stop waiting for the response. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether the request creates per-connection state on the broker. If it does, an in-process connection must notify
   * the broker when the connection closes.
   */
  readonly opensSession?: boolean;
  /**
   * Called when the socket closes, even if that happens long after the response has arrived. It is never called for an
   * in-process connection.
   */
  readonly onClose?: ((failure: ConnectionError) => void) | undefined;
}

/** An authenticated broker connection with negotiated API versions. */
export class BrokerConnection {
  readonly address: Address;
  readonly #socket: ClientSocket;
  readonly #config: ConnectionConfig;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #versions = new Map<number, { readonly minVersion: number; readonly maxVersion: number }>();
  #correlationId = 0;
  /** When the client must re-authenticate (KIP-368), in monotonic time. */
  #renewAtMs = Number.POSITIVE_INFINITY;
  /** Requests queued during re-authentication, in order. Undefined when no re-authentication is in progress. */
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
   * Connects to a broker, requests its supported API versions, and authenticates. Rejects with a `ConnectionError`, or
   * with a `KafkaError` (SASL_AUTHENTICATION_FAILED or UNSUPPORTED_SASL_MECHANISM).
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
    }).catch((failure: unknown) => {
      throw withIgnoredKeys(failure, config);
    });
    const connection = new BrokerConnection(address, socket, config, { clock, random });
    try {
      await connection.#learnVersions();
      if (sasl !== undefined) await connection.#authenticate(sasl);
      return connection;
    } catch (failure) {
      socket.close();
      throw withIgnoredKeys(failure, config);
    }
  }

  get isClosed(): boolean {
    return this.#socket.isClosed;
  }

  /** The highest version that both sides support; undefined if there is none. */
  versionOf(request: Message, maxVersion = Number.POSITIVE_INFINITY): number | undefined {
    const theirs = this.#versions.get(request.apiKey ?? -1);
    if (theirs === undefined) return undefined;
    const ours = versionRange(request.versions);
    const version = Math.min(ours.high, theirs.maxVersion, maxVersion);
    return version < Math.max(ours.low, theirs.minVersion) ? undefined : version;
  }

  /**
   * Sends a request and returns the response. Rejects with UNSUPPORTED_VERSION if the broker lacks the API, or with a
   * `ConnectionError`. A request timeout closes the connection.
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
          `${host}:${port} and this client have no version of ${api[0].name} in common`,
        ),
      );
    }
    if (onClose !== undefined) this.#socket.onClose(onClose);
    const send = () => this.#send(api, version, body, Math.max(timeoutMs, this.#config.requestTimeoutMs));
    const mustReauthenticate = this.#config.sasl !== undefined && this.#clock.monotonic() >= this.#renewAtMs;
    const response = mustReauthenticate || this.#held !== undefined ? this.#afterReauthentication(send) : send();
    return signal === undefined ? response : unlessAborted(response, signal);
  }

  close(): void {
    this.#socket.close();
  }

  #afterReauthentication<T>(send: () => Promise<T>): Promise<T> {
    if (this.#held === undefined) void this.#reauthenticate();
    return new Promise((resolve, fail) => this.#held!.push({ send: () => resolve(send()), fail }));
  }

  async #reauthenticate(): Promise<void> {
    this.#held = [];
    const held = this.#held;
    try {
      await this.#authenticate(this.#config.sasl!);
      for (const { send } of held) send();
    } catch (cause) {
      // Report the failed re-authentication as a connection error, so that the caller reconnects. If the credentials
      // are invalid, the new connection will fail with an authentication error.
      const peer = hostAndPort(this.address.host, this.address.port);
      const failure = new ConnectionError(`re-authentication with ${peer} failed`, { cause, peer });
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
    return decodeResponseLeniently(response, version, await this.#exchange(request, version, body, timeoutMs));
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
      const reason = `${host}:${port} did not respond to ${request.name} within ${timeoutMs} ms`;
      this.#socket.close(new ConnectionError(reason, { peer: hostAndPort(host, port), timedOutRequest: request.name }));
    });
    try {
      const response = await this.#socket.request(frame);
      if (response.length < 4 || response.readInt32BE(0) !== correlationId) {
        this.#socket.close();
        throw new KafkaError(
          'NETWORK_EXCEPTION',
          `${host}:${port} sent a mismatched correlation ID in response to ${request.name}`,
        );
      }
      return response;
    } finally {
      late.cancel();
    }
  }

  async #learnVersions(): Promise<void> {
    const { requestTimeoutMs } = this.#config;
    const body = { clientSoftwareName: SOFTWARE_NAME, clientSoftwareVersion: '1', ...this.address.expected };
    const frame = await this.#exchange(apiVersionsRequest, NEWEST_API_VERSIONS, body, requestTimeoutMs);
    // If the broker does not support this version of ApiVersions, it responds in the version 0 format and lists the
    // versions that it does support (KIP-511).
    const isRefused = frame.length >= 6 && frame.readInt16BE(4) === ErrorCode.UNSUPPORTED_VERSION;
    const response = isRefused
      ? await this.#send(
          API_VERSIONS,
          apiVersionsIn(decodeResponseLeniently(apiVersionsResponse, 0, frame)),
          body,
          requestTimeoutMs,
        )
      : decodeResponseLeniently(apiVersionsResponse, NEWEST_API_VERSIONS, frame);
    if (response.errorCode !== ErrorCode.NONE) {
      const { host, port, expected } = this.address;
      const isAnother = response.errorCode === ErrorCode.REBOOTSTRAP_REQUIRED;
      const reason = isAnother ? `is not broker ${expected?.nodeId} of this cluster` : 'rejected ApiVersions';
      throw new KafkaError(errorName(response.errorCode), `${host}:${port} ${reason}`);
    }
    for (const { apiKey, ...range } of response.apiKeys) this.#versions.set(apiKey, range);
  }

  async #authenticate(sasl: SaslCredentials): Promise<void> {
    const { mechanism } = sasl;
    const random = this.#random;
    const { errorCode, mechanisms } = await this.#sendSaslRequest(SASL_HANDSHAKE, { mechanism });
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
      if (refusal !== '') {
        throw new KafkaError('SASL_AUTHENTICATION_FAILED', `the broker rejected the OAUTHBEARER token: ${refusal}`);
      }
    } else {
      const nonce = random.bytes(18).toString('base64').replaceAll(',', '');
      const scram = new ScramClient(mechanism, sasl.username, sasl.password, nonce, sasl.tokenAuth);
      try {
        const serverFirst = await this.#saslStep(scram.first());
        const clientFinal = scram.final(serverFirst);
        scram.verify(await this.#saslStep(clientFinal));
      } catch (cause) {
        if (cause instanceof KafkaError || !(cause instanceof Error)) throw cause;
        throw new KafkaError('SASL_AUTHENTICATION_FAILED', `SASL ${mechanism}: ${cause.message}`, { cause });
      }
    }
  }

  /** Like `send`, but bypasses the re-authentication queue. */
  #sendSaslRequest<Req extends Message, Res extends Message>(
    api: Api<Req, Res>,
    body: Encodable<Req>,
  ): Promise<Decoded<Res>> {
    const version = this.versionOf(api[0]);
    return version === undefined ? this.send(api, body) : this.#send(api, version, body, this.#config.requestTimeoutMs);
  }

  async #saslStep(token: string): Promise<string> {
    const response = await this.#sendSaslRequest(SASL_AUTHENTICATE, { authBytes: Buffer.from(token) });
    if (response.errorCode !== ErrorCode.NONE) {
      throw new KafkaError(
        errorName(response.errorCode),
        response.errorMessage ?? 'the broker rejected the credentials',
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

/** Names the unsupported properties in a failure that they may have caused. */
function withIgnoredKeys(failure: unknown, { ignoredKeys = [] }: ConnectionConfig): unknown {
  const isRefusal = failure instanceof KafkaError && failure.error === 'SASL_AUTHENTICATION_FAILED';
  if (ignoredKeys.length === 0 || !(failure instanceof Error) || !(isRefusal || isCertificateError(failure))) {
    return failure;
  }
  const note = ` (Samsa does not support ${ignoredKeys.join(', ')})`;
  // Connections that await the same token share its error.
  if (!failure.message.endsWith(note)) failure.message += note;
  return failure;
}

/**
 * Calls the user's token function. A timeout applies, because every request on the connection waits for the token.
 * Failures are reported as retriable errors.
 */
async function freshToken(source: () => string | Promise<string>, timeoutMs: number, clock: Clock): Promise<string> {
  const late = new AbortController();
  const timer = clock.after(timeoutMs, () =>
    late.abort(new Error(`the token function did not return within ${timeoutMs} ms`)),
  );
  try {
    return await unlessAborted(Promise.resolve(source()), late.signal);
  } catch (cause) {
    throw new KafkaError('NETWORK_EXCEPTION', `failed to obtain a token for SASL OAUTHBEARER: ${cause}`, { cause });
  } finally {
    timer.cancel();
  }
}

function apiVersionsIn({ apiKeys }: Decoded<typeof apiVersionsResponse>): number {
  const known = apiKeys.find(({ apiKey }) => apiKey === apiVersionsRequest.apiKey);
  return Math.min(known?.maxVersion ?? 0, NEWEST_API_VERSIONS);
}
