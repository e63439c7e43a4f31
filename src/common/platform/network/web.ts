/** Fetches small documents from configured URLs, such as an identity provider's keys and tokens. */
import type { IncomingMessage } from 'node:http';
import type { RequestOptions } from 'node:https';
import { fileURLToPath, urlToHttpOptions } from 'node:url';
import { codeOf } from '../failure.ts';
import { readTextFile } from '../files/read-text-file.ts';
import type { ClientTls } from './network.ts';
import { tlsOptions } from './node-network.ts';

export interface WebRequest {
  readonly timeoutMs: number;
  /** If set, the request is a POST with this form as its body. */
  readonly form?: URLSearchParams;
  /** The request headers. The `accept` header defaults to all media types, as in Java. */
  readonly headers?: Readonly<Record<string, string>>;
  /** TLS settings for `https:` URLs. By default, Node's certificate authorities are trusted. */
  readonly tls?: ClientTls | undefined;
  readonly signal?: AbortSignal;
}

const MAX_BYTES = 1024 * 1024;
/** The number of characters from a failed GET's response body that are included in the error message. */
const SHOWN_CHARS = 200;
/**
 * The standard OAuth error codes (RFC 6749, section 5.2). When a POST fails, only these codes are quoted from the
 * response, because the URL may have been supplied by a client.
 */
const OAUTH_ERROR = /\b(?:invalid_(?:request|client|grant|scope)|unauthorized_client|unsupported_grant_type)\b/;
/** The maximum number of redirects to follow. It matches the default of Java's `http.maxRedirects`. */
const MAX_REDIRECTS = 20;

/**
 * Reads the text at a `file:`, `http:` or `https:` URL. Rejects with a message that names the URL. A GET follows
 * same-protocol redirects, as in Java. A POST carries credentials and follows no redirects. The proxy variables,
 * such as `HTTPS_PROXY` and `NO_PROXY`, are honoured.
 */
export async function readUrl(url: string, request: WebRequest): Promise<string> {
  try {
    return url.startsWith('file:') ? await readTextFile(fileURLToPath(url)) : await download(new URL(url), request);
  } catch (error) {
    // For an aborted request, the reason is in `cause`. If the host has several addresses, the error has a code but no
    // message.
    const message = Object(Object(error).cause ?? error).message || codeOf(error);
    // Remove any credentials and the query string from the URL, because the message is logged and they may contain a
    // password or an API key.
    const shown = url.replace(/\/\/[^/]*@/, '//').replace(/\?.*/, '');
    throw new Error(`${shown} cannot be read: ${String(message).replaceAll(url, shown)}`);
  }
}

async function download(firstUrl: URL, request: WebRequest): Promise<string> {
  const timeout = AbortSignal.timeout(request.timeoutMs);
  const signal = request.signal === undefined ? timeout : AbortSignal.any([timeout, request.signal]);
  for (let url = firstUrl, redirects = 0; ; redirects++) {
    const response = await send(url, request, signal);
    const { statusCode: status = 0, headers } = response;
    const text = await textOf(response);
    if (status >= 200 && status < 300) return text;
    const isRedirect = status >= 300 && status < 400 && request.form === undefined && redirects < MAX_REDIRECTS;
    const next = isRedirect && headers.location !== undefined ? new URL(headers.location, url) : undefined;
    if (next?.protocol !== url.protocol) {
      const shown = request.form === undefined ? text.slice(0, SHOWN_CHARS) : (OAUTH_ERROR.exec(text)?.[0] ?? '');
      throw new Error(`status ${status} ${shown}`.trim());
    }
    url = next;
  }
}

async function send(url: URL, { form, headers, tls }: WebRequest, signal: AbortSignal): Promise<IncomingMessage> {
  const { forwardedThrough, proxyFor, TunnelAgent, USER_AGENT } = await import('./http-client.ts');
  const target = urlToHttpOptions(url);
  const contentType = form === undefined ? {} : { 'content-type': 'application/x-www-form-urlencoded' };
  const options = {
    ...(tls === undefined ? {} : tlsOptions(target.hostname ?? '', Number(target.port ?? 443), tls)),
    method: form === undefined ? 'GET' : 'POST',
    headers: { accept: '*/*', 'user-agent': USER_AGENT, ...contentType, ...headers },
    // Disable keep-alive: requests are rare, and an idle connection would outlive the broker.
    agent: false,
    signal,
  };
  const body = form?.toString();

  const proxy = proxyFor(url);
  if (proxy === undefined) return exchange(url, options, body);
  if (url.protocol === 'http:') {
    const forwarded = { ...options, auth: target.auth, ...forwardedThrough(proxy, url, options.headers) };
    return exchange(new URL(proxy.origin), forwarded, body);
  }

  // The tunnel and its handshake need the signal too, or a peer that never responds would outlast the timeout.
  return exchange(url, { ...options, agent: new TunnelAgent(proxy, { signal }) }, body);
}

async function exchange(url: URL, options: RequestOptions, body: string | undefined): Promise<IncomingMessage> {
  const { request } = url.protocol === 'https:' ? await import('node:https') : await import('node:http');
  return new Promise((resolve, reject) => request(url, options, resolve).on('error', reject).end(body));
}

async function textOf(response: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    if (bytes > MAX_BYTES) throw new Error(`the response has more than ${MAX_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
