import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { KafkaError } from '../../../protocol/errors.ts';
import { stringify } from '../../common/json/json-bytes.ts';
import { urlOf } from '../../common/net/address.ts';
import { codeOf } from '../../common/platform/failure.ts';
import { ERROR_CLASSES } from '../../common/text/coded-errors.ts';
import { rejectUnknown } from '../../common/text/refuse-unknown.ts';
import { UnmetFaultsError } from '../../embedded/faults/expectations.ts';
import { objectOf } from '../../embedded/read-options.ts';
import { PROBLEM_TYPE, problemOf } from '../../services/http/problem.ts';
import { isJsonValue } from '../../services/records/json/json-values.ts';
import { bodyText, parseRequestJson } from '../../services/records/json/request-json.ts';
import { rejectBrowsers } from './browser-check.ts';

const MAX_BODY_BYTES = 64 * 1024 * 1024;

export interface Route {
  /** The method and path, as in `GET /topics/{topic}`. Path parameters become fields of the request. */
  readonly operation: string;
  /** The fields allowed in the query string and the body. Null if `handle` checks them itself. */
  readonly fields: readonly string[] | null;
  /**
   * Returns the response body, or undefined for status 204. It declares the types that the fields should have, and the
   * embedded API validates their values.
   */
  handle(fields: never): unknown;
}

/**
 * The HTTP server of the control interface. It is separate from the brokers' HTTP servers, so it keeps working while
 * they are down, and it does not use Fastify, which takes longer to load than a broker takes to start (ADR 0097).
 */
export class ControlServer {
  readonly url: string;
  readonly #server: Server;
  readonly #host: string;
  readonly #boundAddress: string;
  #routes: readonly Route[] | undefined;

  /** Binds the port. Requests fail with status 503 until `serve` is called. */
  static async listen({ host, port }: { readonly host: string; readonly port: number }): Promise<ControlServer> {
    // Never close idle connections. Otherwise the server could close a connection just as a client reuses it after a
    // slow test.
    const server = createServer({ keepAliveTimeout: 0 });
    try {
      await once(server.listen(port, host), 'listening');
    } catch (cause) {
      throw new Error(`the control interface cannot listen (${cause}); choose another address with --control`, {
        cause,
      });
    }
    const bound = server.address();
    return new ControlServer(
      server,
      host,
      typeof bound === 'object' && bound !== null ? bound : { address: host, port },
    );
  }

  private constructor(server: Server, host: string, { address, port }: { address: string; port: number }) {
    this.#server = server;
    this.#host = host;
    this.#boundAddress = address;
    this.url = urlOf({ scheme: 'http', host, port });
    server.on('request', (request, response) => void this.#respond(request, response));
  }

  serve(routes: readonly Route[]): void {
    this.#routes = routes;
  }

  async close(): Promise<void> {
    const closed = once(this.#server.close(), 'close');
    this.#server.closeAllConnections();
    await closed;
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const body = await this.#handle(request);
      if (body === undefined) response.writeHead(204).end();
      else send(response, 200, 'application/json', stringify(body ?? {}));
    } catch (failure) {
      const problem = problemOf(isInvalidInput(failure) ? new KafkaError('INVALID_REQUEST', failure.message) : failure);
      const code = [codeOf(failure), codeOf(Object(failure).cause)].find((each) => each && each in ERROR_CLASSES);
      send(response, problem.status, PROBLEM_TYPE, JSON.stringify({ ...problem, code }));
    }
  }

  async #handle(request: IncomingMessage): Promise<unknown> {
    rejectBrowsers(request.headers, this.#host, this.#boundAddress);
    const body = await readBody(request);
    if (this.#routes === undefined) throw new KafkaError('BROKER_NOT_AVAILABLE', 'the broker is still starting');
    const [path = '', query] = (request.url ?? '').split('?');
    const operation = `${request.method} ${path}`;
    for (const route of this.#routes) {
      const parameters = match(route.operation, operation);
      if (parameters === undefined) continue;
      const given = { ...Object.fromEntries(new URLSearchParams(query)), ...body };
      if (route.fields !== null) rejectUnknown(route.operation, given, route.fields, 'field');
      return route.handle({ ...objectOf('the body', given), ...parameters } as never);
    }
    const known = this.#routes.map((route) => route.operation).join(', ');
    throw new KafkaError('RESOURCE_NOT_FOUND', `there is no route ${operation}; the routes are ${known}`);
  }
}

function send(response: ServerResponse, status: number, type: string, body: string): void {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) }).end(body);
}

/**
 * Whether a failure was caused by invalid input. The embedded API reports invalid arguments by throwing JavaScript's
 * built-in error types, such as `TypeError`.
 */
function isInvalidInput(failure: unknown): failure is Error {
  if (codeOf(failure) === 'NO_EFFECT') return true;
  return [TypeError, RangeError, SyntaxError, URIError, UnmetFaultsError].some((type) => failure instanceof type);
}

async function readBody(request: IncomingMessage): Promise<object> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  // Read the body to the end even if it is too large, because most clients do not read the response until they have
  // sent the whole request.
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes <= MAX_BODY_BYTES) chunks.push(chunk);
  }
  if (bytes > MAX_BODY_BYTES) throw new KafkaError('MESSAGE_TOO_LARGE', `the body exceeds ${MAX_BODY_BYTES} bytes`);
  if (bytes === 0) return {};
  const body = parseRequestJson(bodyText(Buffer.concat(chunks)), isJsonValue);
  if (typeof body === 'object' && body !== null && !Array.isArray(body)) return body;
  throw new TypeError('the body must be a JSON object');
}

/** Returns the path parameters, or undefined if the operation does not match the template. */
function match(template: string, operation: string): Record<string, string> | undefined {
  const expected = template.split('/');
  const actual = operation.split('/');
  if (expected.length !== actual.length) return undefined;
  const parameters: Record<string, string> = {};
  for (const [index, segment] of expected.entries()) {
    if (segment.startsWith('{')) parameters[segment.slice(1, -1)] = decodeURIComponent(actual[index]!);
    else if (segment !== actual[index]) return undefined;
  }
  return parameters;
}
