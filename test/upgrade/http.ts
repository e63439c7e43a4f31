import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import type { Broker } from '../../src/broker/node/broker.ts';
import { createFacade } from '../../src/broker/node/create-facade.ts';
import type { Clock } from '../../src/common/platform/clock.ts';
import { silentLogger } from '../../src/common/platform/logging/logger.ts';
import { HttpServer } from '../../src/services/http/server/http-server.ts';

/** Serves the broker's HTTP API until `work` has ended. */
export async function withHttp(broker: Broker, clock: Clock, work: (url: string) => Promise<void>): Promise<void> {
  const { config } = loadBrokerConfig({ set: ['http.listeners=http://127.0.0.1:0'] });
  const server = await HttpServer.start({ config, broker: createFacade(broker, config), clock, logger: silentLogger });
  await work(`http://127.0.0.1:${server.listeners[0]!.port}`).finally(() => server.stop());
}

/** Produces a value that is also its request's idempotency key, and returns the status. */
export async function sendWithKey(url: string, topic: string, value: string): Promise<number> {
  const headers = { 'content-type': 'application/json', 'idempotency-key': value };
  const response = await fetch(`${url}/produce`, { method: 'POST', headers, body: JSON.stringify({ topic, value }) });
  await response.body?.cancel();
  return response.status;
}
