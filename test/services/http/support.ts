import { onTestFinished } from 'vitest';
import { createPartitionsRequest, createPartitionsResponse } from '../../../protocol/schema/37-create-partitions.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { createFacade } from '../../../src/broker/node/create-facade.ts';
import type { BrokerFacade } from '../../../src/broker/node/facade.ts';
import type { LocalClient } from '../../../src/client/local/local-client.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import { type Logger, silentLogger } from '../../../src/common/platform/logging/logger.ts';
import type { Tracing } from '../../../src/common/platform/tracing.ts';
import { HttpServer } from '../../../src/services/http/server/http-server.ts';
import { type Finish, shared } from '../../support/shared.ts';
import { startTestBroker, type TestBroker } from '../../support/test-broker.ts';
import { HTTP_NEVER_MS, NEVER_MS } from '../../support/timeouts.ts';

export interface TestHttp extends TestBroker {
  readonly http: HttpServer;
  readonly url: string;
  readonly httpPort: number;
  /** Sends a JSON request and parses the JSON response. */
  call(method: string, path: string, body?: unknown): Promise<HandlerResponse>;
}

export interface HandlerResponse {
  readonly status: number;
  readonly headers: Headers;
  // biome-ignore lint/suspicious/noExplicitAny: the assertions check the shape
  readonly body: any;
}

export interface TestHttpOptions {
  /** Called with the size of the values that the HTTP server fetched from the broker. */
  readonly onFetched?: (bytes: number) => void;
  /** Called for each new local client, so that a test can change its behavior. */
  readonly onClient?: (client: LocalClient) => void;
  /** The HTTP server's clock. */
  readonly clock?: Clock;
  readonly brokerClock?: Clock;
  readonly logger?: Logger;
  readonly tracing?: Tracing;
  readonly finish?: Finish;
}

/** Settings that raise the maximum wait time, so that requests can use `wait=${HTTP_NEVER_MS}`. */
export const LONG_WAITS = { 'http.consume.max.wait.ms': String(HTTP_NEVER_MS) };

/** Settings under which a member's session never expires during the test. */
export const ENDLESS_SESSIONS = {
  'group.consumer.session.timeout.ms': String(NEVER_MS),
  'group.consumer.max.session.timeout.ms': String(NEVER_MS),
};

/** Starts a broker with HTTP on a free port, and stops it when the test finishes. */
export async function startHttp(
  settings: Record<string, string> = {},
  {
    onFetched,
    onClient,
    clock,
    brokerClock,
    logger = silentLogger,
    tracing,
    finish = onTestFinished,
  }: TestHttpOptions = {},
): Promise<TestHttp> {
  const ports = { tracing, ...(brokerClock === undefined ? {} : { clock: brokerClock }) };
  const broker = await startTestBroker(settings, undefined, undefined, ports, finish);
  const { config } = loadBrokerConfig({
    set: Object.entries({ 'http.listeners': 'http://127.0.0.1:0', ...settings }).map(
      ([key, value]) => `${key}=${value}`,
    ),
  });
  const http = await HttpServer.start({
    config,
    broker: withClients(
      createFacade(broker.broker, config),
      onFetched === undefined ? onClient : (client) => watch(client, onFetched),
    ),
    ...(clock === undefined ? {} : { clock }),
    logger,
    tracing,
  });
  finish(() => http.stop());
  const { port: httpPort } = http.listeners[0]!;
  const url = `http://127.0.0.1:${httpPort}`;
  return { ...broker, http, url, httpPort, call: (...request) => callOn(url, ...request) };
}

/**
 * Like `startHttp`, but reuses brokers across tests, so a test must not stop its broker. A test that passes options
 * gets a broker of its own.
 */
export function sharedHttp(common: TestHttpOptions = {}): typeof startHttp {
  const get = shared(
    (settings, finish) => startHttp(settings, { ...common, finish }),
    async ({ http, broker }) => {
      await http.reset();
      await broker.reset();
    },
  );
  return (settings, options = {}) => (Object.keys(options).length === 0 ? get(settings) : startHttp(settings, options));
}

export async function addPartitions({ broker }: TestHttp, name: string, count: number): Promise<void> {
  const client = broker.localClient();
  const topics = [{ name, count, assignments: null }];
  const request = { topics, timeoutMs: NEVER_MS, validateOnly: false };
  const { results } = await client.request([createPartitionsRequest, createPartitionsResponse], 3, request);
  if (results[0]!.errorCode !== 0) throw new Error(`CreatePartitions failed with error ${results[0]!.errorCode}`);
  await client.close();
}

/** Reads the value of an unlabeled metric from `/metrics`. */
export async function metric({ url }: Pick<TestHttp, 'url'>, name: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1]);
}

function withClients(broker: BrokerFacade, onClient: (client: LocalClient) => void = () => {}): BrokerFacade {
  return {
    ...broker,
    localClient(options) {
      const client = broker.localClient(options);
      onClient(client);
      return client;
    },
  };
}

function watch(client: LocalClient, onFetched: (bytes: number) => void): void {
  const fetch = client.fetch.bind(client);
  client.fetch = async (request) => {
    const fetched = await fetch(request);
    const messages = fetched.flatMap((partition) => partition.messages);
    onFetched(messages.reduce((sum, { value }) => sum + (value?.length ?? 0), 0));
    return fetched;
  };
}

export async function callOn(url: string, method: string, path: string, body?: unknown): Promise<HandlerResponse> {
  const response = await fetch(`${url}${path}`, {
    method,
    ...(body === undefined
      ? {}
      : {
          headers: { 'content-type': 'application/json' },
          body: typeof body === 'string' ? body : JSON.stringify(body),
        }),
  });
  const text = await response.text();
  return { status: response.status, headers: response.headers, body: text === '' ? undefined : JSON.parse(text) };
}
