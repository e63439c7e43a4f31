import { isUtf8 } from 'node:buffer';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type OutgoingHttpHeaders, request, type ServerResponse } from 'node:http';
import { parse } from 'node:querystring';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import type { ChaosFlags } from '../options.ts';
import { callsOf, type Item, isPutOrDelete, keyOf } from '../outputs/item.ts';
import { isInOutput } from '../outputs/scope.ts';

const SAFE_METHODS = ['GET', 'HEAD', 'OPTIONS'];
const UPGRADE_HEADERS = ['connection', 'upgrade', 'http2-settings'];
const JSON_TYPE = { 'content-type': 'application/json' };

export interface Call {
  /** For example `POST /charges`. */
  readonly line: string;
  readonly body: Buffer;
}

/** Keeps a call from reaching the API. */
export type RequestFault = 'HTTP 500' | 'hangs';
/** Affects a call that the API has applied. */
export type ResponseFault = 'response lost' | 'response withheld';

/** A call in the timeline. */
export interface CallEvent {
  /** Empty if its content is unknown, as for a database. */
  readonly items: readonly Item[];
  /**
   * A number is the API's own status. `abandoned`: the application has closed the connection of a call that hung.
   * `key reused`: it has succeeded without an effect, because a call with another body had its idempotency key.
   */
  readonly outcome: number | RequestFault | ResponseFault | 'abandoned' | 'never applied' | 'key reused';
}

/** @param line starts with the method */
export function isWrite(line: string): boolean {
  return !SAFE_METHODS.some((method) => line.startsWith(`${method} `));
}

/** An HTTP API that the application calls: a stub, or a proxy for the team's own mock. It records what the calls change. */
export class HttpApi {
  /** The name of its output. */
  readonly name: string;
  /** The writes that have succeeded. Those with the same idempotency key count once. */
  readonly items: Item[] = [];
  /** The method and URL of every call, including reads and failed calls. */
  readonly lines: string[] = [];
  /** Whether a fault has taken effect. For a fault that affects the response, the mock has handled the call by then. */
  hasInjected = false;
  /** Whether the application has given up on a call that hung. */
  hasAbandonedCall = false;
  /** Each call waits for this. If it resolves to false, the call never reaches the API. */
  filter: ((call: Call) => Promise<boolean>) | undefined;
  /** Chooses the fault for a call that has arrived. */
  requestFault: ((call: Call) => RequestFault | undefined) | undefined;
  /** Chooses the fault for a call that has succeeded. It never sees one that the API has declined. */
  responseFault: ((call: Call) => ResponseFault | undefined) | undefined;
  onCall: (text: string, call?: CallEvent) => void = () => {};
  /** Called for each write that has reached the API, even if it counts only once in `items`. */
  onWrite: (items: readonly Item[], isApplied: boolean) => void = () => {};
  readonly #flags: ChaosFlags;
  readonly #mock: { readonly host: string; readonly port: number } | undefined;
  /** The body that was applied under each idempotency key, by method, URL and key. */
  readonly #applied = new Map<string, Buffer>();
  /** The last PUT or DELETE of each path. */
  readonly #lastUpdates = new Map<string, Call>();
  // Keep idle connections open. Closing one could race with the application's next call, and cause an unplanned
  // failure.
  readonly #server = createServer({ keepAliveTimeout: 0 }, (incoming, response) => {
    this.#serve(incoming, response).catch((failure: unknown) => {
      this.onCall(`${incoming.method} ${incoming.url} (${failure})`);
      response.destroy();
    });
  });

  constructor(name: string, flags: ChaosFlags, mock?: { host: string; port: number }) {
    this.name = name;
    this.#flags = flags;
    this.#mock = mock;
  }

  /** Resolves to a free port on loopback. */
  async listen(): Promise<number> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return Object(this.#server.address()).port;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const call = { line: `${incoming.method} ${incoming.url}`, body: await buffer(incoming) };
    const content = isWrite(call.line) ? textOf(call.body, incoming) : '';
    const parts = callsOf(this.name, call.line, content);
    const { idempotencyHeader = 'Idempotency-Key' } = this.#flags;
    const key = String(incoming.headers[idempotencyHeader.toLowerCase()] ?? '');
    const keyText = key && `with ${idempotencyHeader}: ${key}`;
    const text = `${call.line} ${content} ${keyText}`.replace(/\s+/g, ' ').trim();
    const report = (outcome: CallEvent['outcome'], result = String(outcome)): void =>
      this.onCall(`${text} (${result})`, { items: parts, outcome });
    this.lines.push(call.line);

    if ((await this.filter?.(call)) === false) {
      response.destroy();
      return report('never applied');
    }

    const requestFault = this.requestFault?.(call);
    if (requestFault === 'hangs') {
      response.on('close', () => {
        this.hasAbandonedCall = true;
        report('abandoned');
      });
    } else if (requestFault === 'HTTP 500') {
      response.writeHead(500, JSON_TYPE).end('{"error":"injected by samsa chaos"}');
    }
    if (requestFault !== undefined) {
      this.hasInjected = true;
      return report(requestFault);
    }

    const [status, headers, body] = await this.#respond(incoming, call.body);
    const isApplied = status < 400;
    const isKeyReused = isApplied && this.#applied.get(`${call.line} ${key}`)?.equals(call.body) === false;
    if (isWrite(call.line)) {
      const items = parts.filter((item) => !this.#isIgnored(item));
      if (isApplied) {
        this.#record(call, key, items);
      }
      this.onWrite(items, isApplied);
    }

    const fault = isApplied ? this.responseFault?.(call) : undefined;
    this.hasInjected ||= fault !== undefined;
    if (fault !== undefined || !isKeyReused) report(fault ?? status);
    else report('key reused', `${status}, but not applied: another body had that key`);

    if (fault === 'response lost') {
      response.destroy();
    } else if (fault !== 'response withheld') {
      response.writeHead(status, headers).end(body);
    }
  }

  async #respond(
    { method, url: path, headers }: IncomingMessage,
    body: Buffer,
  ): Promise<[number, OutgoingHttpHeaders, Buffer | string]> {
    if (this.#mock === undefined) {
      const [, status = 200, text = ''] = /^(\d{3}\b)? ?(.*)/s.exec(this.#flags.apiResponse ?? '{}')!;
      return [Number(status), JSON_TYPE, text];
    }

    // Java's HttpClient offers HTTP/2 by default. A mock that accepted would switch to a protocol that this proxy lacks.
    const forwarded = Object.fromEntries(Object.entries(headers).filter(([name]) => !UPGRADE_HEADERS.includes(name)));
    const [response] = await once(
      request({ ...this.#mock, method, path, headers: forwarded, agent: false }).end(body),
      'response',
    );
    return [response.statusCode, response.headers, await buffer(response)];
  }

  #isIgnored(item: Item): boolean {
    return this.#flags.ignore?.some((entry) => isInOutput(item, entry)) ?? false;
  }

  #record({ line, body }: Call, key: string, items: readonly Item[]): void {
    if (key) {
      if (this.#applied.has(`${line} ${key}`)) {
        return;
      }
      this.#applied.set(`${line} ${key}`, body);
    }

    // A PUT or DELETE that equals the previous one of its path changes nothing.
    const update = items.find(isPutOrDelete);
    if (update !== undefined) {
      const previous = this.#lastUpdates.get(keyOf(update));
      if (previous?.line === line && previous.body.equals(body)) {
        return;
      }
      this.#lastUpdates.set(keyOf(update), { line, body });
    }

    const details = { ...(update && { update: this.items.length }), ...(key && { idempotencyKey: key }) };
    this.items.push(...items.map((item) => ({ ...item, ...details })));
  }
}

function textOf(body: Buffer, { headers }: IncomingMessage): string {
  const bytes = headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body;
  const [, boundary] = /^multipart\/.*boundary="?([^";]+)/i.exec(headers['content-type'] ?? '') ?? [];
  if (boundary !== undefined) {
    return JSON.stringify(partsOf(bytes, boundary));
  }
  const text = decode(bytes);

  // curl and Python's urllib label any body as a form.
  const isForm = headers['content-type']?.includes('urlencoded') && /^[\w%.[\]-]+=/.test(text);
  return isForm ? JSON.stringify(parse(text)) : text;
}

/** The parts of a multipart body by name, without the boundary, which is random. A file's name precedes its content. */
function partsOf(body: Buffer, boundary: string): Record<string, string[]> {
  const parts: Record<string, string[]> = Object.create(null);
  for (const part of body.toString('latin1').split(`--${boundary}`).slice(1, -1)) {
    const [, head = '', content = part] = /^(.*?)\r\n\r\n(.*)\r\n$/s.exec(part) ?? [];
    const [, name = 'part'] = /\bname="?([^";\r]+)/.exec(head) ?? [];
    const fileName = /\bfilename="?([^";\r]+)/.exec(head)?.slice(1) ?? [];
    parts[name] ??= [];
    parts[name].push(...fileName, decode(Buffer.from(content, 'latin1')));
  }
  return parts;
}

function decode(bytes: Buffer): string {
  return isUtf8(bytes) ? String(bytes) : JSON.stringify({ base64: bytes.toString('base64') });
}
