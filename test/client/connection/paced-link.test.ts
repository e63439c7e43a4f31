import { expect, it } from 'vitest';
import type { BrokerLink } from '../../../src/client/connection/connection-pool.ts';
import { ConnectionPool } from '../../../src/client/connection/connection-pool.ts';
import { PacedLink } from '../../../src/client/connection/paced-link.ts';
import { Throttles } from '../../../src/client/connection/throttles.ts';
import * as api from '../../support/apis.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

it('closing the client rejects a request that is still waiting out a throttle delay, even if the connection has already been lost', async () => {
  const clock = new SimulatedClock(0);
  const throttles = new Throttles(clock);
  throttles.add(api.metadata[0].name, 20_000);
  const lost: BrokerLink = {
    isClosed: true,
    versionOf: () => 0,
    send: () => Promise.reject(new Error('the connection is lost')),
    close: () => {},
  };
  const open = async () => new PacedLink(lost, throttles, clock, 30_000);
  const pool = new ConnectionPool();
  let outcome = 'waits';
  (await pool.get('broker', open)).send(api.metadata, { topics: [] }).catch(({ message }) => {
    outcome = message;
  });
  await pool.get('broker', open);
  pool.close();
  await clock.advance(1);
  expect(outcome).toBe('the connection is lost');
});
