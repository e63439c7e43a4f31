/** Import this module lazily, since it loads Node's HTTP modules. */

import { once } from 'node:events';
import http, {
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http';
import https from 'node:https';
import { isIP, isIPv6, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { urlToHttpOptions } from 'node:url';
import { getProxyForUrl } from 'proxy-from-env';
import { copyBytes } from '../../../../protocol/wire/copy.ts';
import type { Clock, Timer } from '../clock.ts';
import { codeOf } from '../failure.ts';

export type HttpHeaders = OutgoingHttpHeaders;

/** Some servers and proxies reject requests without a user agent. */
export const USER_AGENT = 'samsa';

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  /** The request headers. They must include `content-length` if the request has a body. */
  readonly headers?: HttpHeaders | undefined;
  /** Produces the request body. Called again if the request is retried. */
  readonly body?: (() => AsyncIterable<Buffer> | Iterable<Buffer>) | undefined;
  /**
   * How long the server may be inactive before the request fails. The time that the client spends producing `body` does
   * not count towards this timeout.
   */
  readonly timeoutMs: number;
  readonly maxBytes: number;
  /** A buffer into which the response body is read, provided that the body fits in it. */
  readonly memory?: Buffer | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Thrown if the server is unreachable or its response is incomplete. */
export class HttpFailure extends Error {}

/** Thrown if the proxy has not passed a request on to the server. */
export class ProxyRefusal extends HttpFailure {
  readonly status: number;

  constructor(url: URL, status: number) {
    const advice = `Check the proxy's rules and credentials, or add ${url.hostname} to NO_PROXY`;
    super(`the proxy ${proxyFor(url)?.host} refused the request for ${url.host} with status ${status}. ${advice}`);
    this.status = status;
  }
}

/**
 * The idle timeout for keep-alive connections. It is short because servers close idle connections after a few seconds.
 */
const IDLE_MS = 4000;
/** How long to wait for "100 Continue" before sending the body, since not all servers send it. */
const CONTINUE_MS = 1000;

const { port1: nowhere } = new MessageChannel();
nowhere.close();

/**
 * Frees a buffer immediately by transferring it to a closed message port. Node allocates two bytes of memory for every
 * byte received, and leaving that to the garbage collector would trigger a full collection for every 13 MB downloaded
 * (ADR 0060).
 */
export function discard({ buffer, length }: Buffer): void {
  if (buffer instanceof ArrayBuffer && buffer.byteLength === length) nowhere.postMessage(null, [buffer]);
}

export function proxyFor(url: URL): URL | undefined {
  const proxy = getProxyForUrl(url.href);
  if (proxy === '') return undefined;
  if (/^https?:/i.test(proxy) && URL.canParse(proxy)) return new URL(proxy);
  // Do not include the proxy URL in the error, because it may contain a password.
  throw new HttpFailure('HTTP_PROXY, HTTPS_PROXY and ALL_PROXY must have the form http://host:port');
}

/** The options of any request to `proxy`. */
function sentTo(proxy: URL, headers: HttpHeaders): https.RequestOptions {
  const user = Buffer.from(decodeURIComponent(`${proxy.username}:${proxy.password}`)).toString('base64');
  const hostname = urlToHttpOptions(proxy).hostname!;
  return {
    headers: proxy.username === '' ? headers : { ...headers, 'proxy-authorization': `Basic ${user}` },
    // Node would expect the name from the `host` header in the proxy's certificate. TLS cannot send an IP address.
    servername: isIP(hostname) === 0 ? hostname : '',
  };
}

/**
 * The options of a request to `proxy` that asks it to forward a plain HTTP request. Such requests are not tunnelled,
 * because proxies usually allow tunnels only to port 443.
 */
export function forwardedThrough(proxy: URL, url: URL, headers: HttpHeaders | undefined): https.RequestOptions {
  return { ...sentTo(proxy, { host: url.host, ...headers }), path: url.origin + url.pathname + url.search };
}

/** Sends HTTPS requests through a proxy. A request fails with a `ProxyRefusal` if the proxy opens no tunnel. */
export class TunnelAgent extends https.Agent {
  readonly #proxy: URL;

  /** @param options their `signal` and `timeout` also apply to the tunnel and its handshake */
  constructor(proxy: URL, options: https.AgentOptions & Pick<https.RequestOptions, 'signal'> = {}) {
    super(options);
    this.#proxy = proxy;
  }

  override createConnection(
    options: https.RequestOptions,
    callback: (error: Error | null, socket: Duplex) => void,
  ): undefined {
    this.#connect(options).then(
      (socket) => callback(null, socket),
      // Node reads no socket after an error.
      (error) => callback(error, undefined!),
    );
  }

  async #connect(options: https.RequestOptions): Promise<Duplex> {
    const { timeout = 0, signal } = options;
    const target = `${isIPv6(options.host!) ? `[${options.host}]` : options.host}:${options.port}`;
    const request = (this.#proxy.protocol === 'https:' ? https : http).request(this.#proxy.origin, {
      ...sentTo(this.#proxy, { host: target, 'user-agent': USER_AGENT }),
      method: 'CONNECT',
      path: target,
      agent: false,
      timeout,
      signal,
    });
    const giveUp = (): void => void request.destroy(new Error('the connection to the proxy timed out'));
    const [{ statusCode }, tunnel] = await once(request.once('timeout', giveUp).end(), 'connect');
    if (statusCode !== 200) {
      tunnel.destroy();
      throw new ProxyRefusal(new URL(`https://${target}`), statusCode);
    }

    // Await the handshake, because Node 24 fails a request whose socket has unread bytes.
    const overTunnel = { ...options, socket: tunnel.setTimeout(0) };
    const socket = super.createConnection(overTunnel) as Socket;
    const abandon = (): void => void socket.destroy(new Error('the TLS handshake through the proxy timed out'));
    await once(socket.setTimeout(timeout, abandon), 'secureConnect');
    return socket.off('timeout', abandon);
  }
}

/**
 * An HTTP client for large bodies over keep-alive connections. It honours `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`.
 */
export class HttpClient {
  readonly #clock: Clock;
  readonly #plain = new http.Agent({ keepAlive: true, timeout: IDLE_MS });
  readonly #secure = new https.Agent({ keepAlive: true, timeout: IDLE_MS });
  /** The agent that tunnels HTTPS requests through the proxy. */
  #tunnel: https.Agent | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Sends a request, without following redirects. Rejects with an `HttpFailure`, the error thrown by `body`, or the
   * signal's reason. The request must be idempotent, because it is retried if the server had just closed the idle
   * connection that it was sent on.
   */
  async send(request: HttpRequest): Promise<HttpResponse> {
    for (let attempt = 1; ; attempt++) {
      request.signal?.throwIfAborted();
      const outgoing = this.#open(request);
      try {
        return await this.#exchange(outgoing, request);
      } catch (error) {
        outgoing.destroy();
        const wasClosed = error instanceof HttpFailure && ['ECONNRESET', 'EPIPE'].includes(codeOf(error.cause) ?? '');
        if (!wasClosed || !outgoing.reusedSocket || attempt > 1) throw error;
      }
    }
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
    this.#tunnel?.destroy();
  }

  #open({ method, url, headers }: HttpRequest): ClientRequest {
    const direct = (to: URL, options: https.RequestOptions): ClientRequest =>
      to.protocol === 'https:'
        ? https.request(to, { ...options, agent: this.#secure })
        : http.request(to, { ...options, agent: this.#plain });
    const proxy = proxyFor(url);
    if (proxy === undefined) return direct(url, { method, headers });
    if (url.protocol === 'https:') {
      this.#tunnel ??= new TunnelAgent(proxy, { keepAlive: true, timeout: IDLE_MS });
      return https.request(url, { method, headers, agent: this.#tunnel });
    }
    return direct(new URL(proxy.origin), { method, ...forwardedThrough(proxy, url, headers) });
  }

  #exchange(
    outgoing: ClientRequest,
    { body, headers, timeoutMs, maxBytes, memory, signal }: HttpRequest,
  ): Promise<HttpResponse> {
    const ended = new AbortController();
    let timer: Timer | undefined;

    return new Promise<HttpResponse>((resolve, reject) => {
      const fail = (cause: Error): void =>
        reject(cause instanceof ProxyRefusal ? cause : new HttpFailure(cause.message || codeOf(cause), { cause }));
      const awaitServer = (): void => {
        timer?.cancel();
        if (!ended.signal.aborted) {
          timer = this.#clock.after(timeoutMs, () => fail(new Error(`no response for ${timeoutMs} ms`)));
        }
      };

      const receive = (incoming: IncomingMessage): void => {
        // Copy each chunk as it arrives. Concatenating megabytes at the end would block the event loop.
        let content = memory ?? Buffer.allocUnsafe(Math.min(Number(incoming.headers['content-length'] ?? 0), maxBytes));
        let bytes = 0;
        awaitServer();

        incoming.on('error', fail).on('data', (chunk: Buffer) => {
          // Stop writing after an abort, because a retry may already be using the same buffer.
          if (ended.signal.aborted) return;
          awaitServer();

          if (bytes + chunk.length > maxBytes) return fail(new Error(`the response exceeds ${maxBytes} bytes`));
          if (bytes + chunk.length > content.length) content = Buffer.concat([content], 2 * (bytes + chunk.length));
          bytes += copyBytes(chunk, content, bytes);
          discard(chunk);

          // Pause after each chunk. Otherwise, Node would read up to 2 MB per connection before letting other work run.
          incoming.pause();
          this.#clock.nextIteration(() => incoming.resume());
        });

        incoming.on('end', () => {
          resolve({ status: incoming.statusCode ?? 0, headers: incoming.headers, body: content.subarray(0, bytes) });
          // The server rejected the request without waiting for its body.
          if (!outgoing.writableEnded) outgoing.destroy();
        });
      };

      const write = async (): Promise<void> => {
        if (headers?.expect !== undefined) await this.#continued(outgoing, ended.signal);
        timer?.cancel();

        for await (const piece of body?.() ?? []) {
          if (ended.signal.aborted) return;
          awaitServer();
          if (!outgoing.write(piece)) await once(outgoing, 'drain', { signal: ended.signal });
          timer?.cancel();
        }

        awaitServer();
        outgoing.end();
      };

      signal?.addEventListener('abort', () => reject(signal.reason), { signal: ended.signal });
      outgoing.on('error', fail).on('response', receive);

      // The socket's chunks can be freed here, because Node's HTTP parser has already seen them and has copied any data
      // that it passes on.
      outgoing.once('socket', (socket) => {
        socket.on('data', discard);
        outgoing.once('close', () => socket.off('data', discard));
      });

      awaitServer();
      write().catch(reject);
    }).finally(() => {
      timer?.cancel();
      ended.abort();
    });
  }

  #continued(outgoing: ClientRequest, ended: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.after(CONTINUE_MS, resolve);
      ended.addEventListener('abort', () => timer.cancel());
      outgoing.once('continue', resolve);
    });
  }
}
