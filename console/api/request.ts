/** Requests to the broker that served this page. Paths are relative, so that the console also works behind a proxy's prefix. */

/** An answer other than 2xx. The message is a sentence for the user. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
  readonly status: number;
  /** Kafka's name, for instance `TOPIC_AUTHORIZATION_FAILED`. */
  readonly error: string;

  constructor(status: number, error: string, sentence: string) {
    super(sentence);
    this.status = status;
    this.error = error;
  }
}

export type Parameters = Readonly<Record<string, string | number | boolean | null | undefined>>;

export interface Options {
  readonly query?: Parameters;
  readonly signal?: AbortSignal | undefined;
}

export function get<HandlerResponse>(path: string, { query = {}, signal }: Options = {}): Promise<HandlerResponse> {
  return send(withQuery(path, query), { signal: signal ?? null });
}

export const post = withBody('POST');
export const put = withBody('PUT');
export const patch = withBody('PATCH');

function withBody(method: string) {
  const headers = { 'content-type': 'application/json' };
  return <HandlerResponse>(path: string, body: object, { signal }: Options = {}): Promise<HandlerResponse> =>
    send(path, { method, headers, body: JSON.stringify(body), signal: signal ?? null });
}

export function remove(path: string): Promise<void> {
  return send(path, { method: 'DELETE' });
}

/** Leaves out parameters without a value. */
export function withQuery(path: string, query: Parameters): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== null && value !== '');
  if (given.length === 0) return path;
  return `${path}?${new URLSearchParams(given.map(([name, value]): [string, string] => [name, String(value)]))}`;
}

async function send<HandlerResponse>(path: string, init: RequestInit): Promise<HandlerResponse> {
  const response = await reach(path, init);
  if (!response.ok) throw await refusalOf(response);
  return response.status === 204 ? (undefined as HandlerResponse) : (response.json() as Promise<HandlerResponse>);
}

async function reach(path: string, init: RequestInit): Promise<Response> {
  try {
    return await fetch(path, init);
  } catch (failure) {
    if (init.signal?.aborted) throw failure;
    throw new Refusal(0, 'DISCONNECTED', 'The broker does not answer. Is it still running?');
  }
}

/** Problem documents (RFC 9457). A proxy may answer with something else. */
async function refusalOf(response: Response): Promise<Refusal> {
  const told = (await response.json().catch(() => ({}))) as { detail?: string; error?: string };
  const sentence = told.detail ?? `The broker answered with status ${response.status}.`;
  return new Refusal(response.status, told.error ?? '', sentence);
}
