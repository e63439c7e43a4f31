/**
 * Requests to the broker that served this page. Paths are relative, so the console also works under a proxy's path
 * prefix.
 */
import { hex } from '../format/hex.ts';

/** A non-2xx response. The message is suitable for display to the user. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly status: number;
  /** The Kafka error name, such as `TOPIC_AUTHORIZATION_FAILED`. */
  readonly error: string;

  constructor(status: number, error: string, sentence: string) {
    super(sentence);
    this.status = status;
    this.error = error;
  }
}

export type Parameters = Readonly<Record<string, string | number | boolean | null | undefined>>;

export type Bytes = Uint8Array<ArrayBuffer>;

export interface Options {
  readonly query?: Parameters;
  readonly signal?: AbortSignal | undefined;
}

export function get<Result>(path: string, { query = {}, signal }: Options = {}): Promise<Result> {
  return send(withQuery(path, query), { signal: signal ?? null });
}

/** Like `get`, but does not parse the body. */
export async function getBytes(path: string, { query = {}, signal }: Options): Promise<Bytes> {
  const response = await fetchOrThrow(withQuery(path, query), { signal: signal ?? null });
  if (!response.ok) throw apiErrorOf(response);
  return response.body;
}

export const post = withBody('POST');
export const put = withBody('PUT');
export const patch = withBody('PATCH');

const JSON_BODY = { 'content-type': 'application/json' };

function withBody(method: string) {
  return <Result>(path: string, body: object, { signal }: Options = {}): Promise<Result> =>
    send(path, { method, headers: JSON_BODY, body: JSON.stringify(body), signal: signal ?? null });
}

/** Posts with an `Idempotency-Key`. Resolves with the response, whatever its status. */
export function postWithKey(path: string, body: object, key: string): Promise<Received> {
  const headers = { ...JSON_BODY, 'idempotency-key': key };
  return fetchOrThrow(path, { method: 'POST', headers, body: JSON.stringify(body) });
}

/** `crypto.randomUUID` is not available on pages that are served over plain HTTP. */
export function newKey(): string {
  return hex(crypto.getRandomValues(new Uint8Array(16)));
}

/** Whether a request that failed without outcomes may have written records. A proxy's errors have no Kafka name. */
export function mayHaveRun(failure: unknown): boolean {
  if (!(failure instanceof ApiError) || failure.status === 0) {
    return true;
  }
  return failure.status >= 500 && ['', 'UNKNOWN_SERVER_ERROR'].includes(failure.error);
}

export function remove<Result = void>(path: string): Promise<Result> {
  return send(path, { method: 'DELETE' });
}

/** Appends a query string to a path, omitting parameters that have no value. */
export function withQuery(path: string, query: Parameters): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== null && value !== '');
  if (given.length === 0) return path;
  return `${path}${path.includes('?') ? '&' : '?'}${new URLSearchParams(given.map(([name, value]): [string, string] => [name, String(value)]))}`;
}

async function send<Result>(path: string, init: RequestInit): Promise<Result> {
  const response = await fetchOrThrow(path, init);
  if (!response.ok) throw apiErrorOf(response);
  return response.status === 204 ? (undefined as Result) : parseJson(response.body);
}

export function parseJson<Result>(bytes: Bytes): Result {
  return JSON.parse(new TextDecoder().decode(bytes));
}

/** A response with its whole body. */
interface Received extends Pick<Response, 'ok' | 'status' | 'headers'> {
  readonly body: Bytes;
}

/** Also receives the body, so that a connection that breaks in the middle of it is reported like any other. */
async function fetchOrThrow(path: string, init: RequestInit): Promise<Received> {
  try {
    const response = await fetch(path, init);
    const body = new Uint8Array(await response.arrayBuffer());
    return { ok: response.ok, status: response.status, headers: response.headers, body };
  } catch (failure) {
    if (init.signal?.aborted) throw failure;
    throw new ApiError(0, 'DISCONNECTED', 'The broker is not responding. Is it still running?');
  }
}

/** The properties of a JSON body. It has none if a proxy has responded with something else. */
export function propertiesOf<Body>({ body }: Received): Partial<Body> {
  try {
    return parseJson<Partial<Body> | null>(body) ?? {};
  } catch {
    return {};
  }
}

/** Parses a problem document (RFC 9457) or a schema registry error. */
export function apiErrorOf(response: Received): ApiError {
  const problem = propertiesOf<{ detail: string; message: string; error: string }>(response);
  const sentence = problem.detail ?? problem.message ?? `The broker responded with status ${response.status}.`;
  return new ApiError(response.status, problem.error ?? '', sentence);
}
