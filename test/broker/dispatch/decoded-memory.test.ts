import { expect, test } from 'vitest';
import { encodeRequest } from '../../../protocol/frames.ts';
import { PRODUCE } from '../../../protocol/schema/00-produce.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { CREATE_TOPICS } from '../../../protocol/schema/19-create-topics.ts';
import { Dispatcher } from '../../../src/broker/dispatch/dispatcher.ts';
import { RequestStats } from '../../../src/broker/dispatch/request-stats.ts';
import type { ServingContext } from '../../../src/broker/handlers/context.ts';
import type { Handler } from '../../../src/broker/handlers/handler.ts';
import { type LocalClientIdentity, LocalConnection, LocalSlot } from '../../../src/client/local/local-connection.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import { runToEnd } from '../../../src/common/platform/workers/executor.ts';
import { ANONYMOUS } from '../../../src/common/security/principal.ts';

/** A dispatcher whose requests are parked until `finish` is called. It does all its work in microtasks. */
function parking() {
  const parked: { readonly name: string; readonly finish: () => void }[] = [];
  const handlers = [PRODUCE, FETCH, CREATE_TOPICS].map((api) => ({
    request: api[0],
    response: api[1],
    access: 'byHandler',
    forwarding: api === CREATE_TOPICS ? 'always' : undefined,
    pieces: [{ entries: ['none'], responses: ['none'] }],
    handle: (_: object, { clientId }: { clientId: string }) =>
      new Promise((resolve) => parked.push({ name: clientId, finish: () => resolve({}) })),
    failed: () => ({}),
  })) as unknown as Handler[];
  const timeBudget = { slices: () => ({ run: async (steps: Generator<undefined>) => runToEnd(steps) }) };
  const broker = { timeBudget, authorizer: null } as unknown as ServingContext;
  const stats = new RequestStats({ monotonic: () => 0 } as Clock);
  const dispatcher = new Dispatcher<ServingContext>(handlers as never, broker, stats, () => ANONYMOUS);
  const send = (
    clientHost: string,
    api: 'produce' | 'fetch' | 'create',
    elements: number,
    connection = new LocalConnection({ clientHost } as LocalClientIdentity),
  ) => {
    const slot = new LocalSlot(connection);
    const header = { apiVersion: 12, correlationId: 1, clientId: `${clientHost} ${api}` };
    const frame = {
      fetch: () => encodeRequest(FETCH[0], header, { topics: Array(elements).fill({}) }),
      produce: () => encodeRequest(PRODUCE[0], header, { topicData: Array(elements).fill({}) }),
      create: () => encodeRequest(CREATE_TOPICS[0], { ...header, apiVersion: 7 }, { topics: Array(elements).fill({}) }),
    }[api]();
    return dispatcher.dispatch(frame, connection, slot);
  };
  const names = async () => {
    await new Promise(setImmediate);
    return parked.map(({ name }) => name);
  };
  return { send, names, parked };
}

test("a client's large requests wait to be decoded, but its fetches and other clients do not", async () => {
  const { send, names, parked } = parking();
  const responses = Array.from({ length: 15 }, () => send('10.0.0.1', 'produce', 49_000));
  // A client's share is 500,000 elements, and its last request may exceed that.
  expect(await names()).toHaveLength(11);
  void send('10.0.0.1', 'fetch', 49_000);
  void send('10.0.0.2', 'produce', 49_000);
  expect((await names()).slice(11).sort()).toEqual(['10.0.0.1 fetch', '10.0.0.2 produce']);
  for (const { finish } of parked.splice(0)) finish();
  expect(await names()).toHaveLength(4);
  for (const { finish } of parked) finish();
  await Promise.all(responses);
});

test("a client's large requests for the controller run one at a time, and do not hold back its others", async () => {
  const { send, names, parked } = parking();
  for (let i = 0; i < 3; i++) void send('10.0.0.1', 'create', 3000);
  void send('10.0.0.1', 'produce', 3000);
  void send('10.0.0.2', 'create', 3000);
  expect((await names()).sort()).toEqual(['10.0.0.1 create', '10.0.0.1 produce', '10.0.0.2 create']);
  for (const { finish } of parked.splice(0)) finish();
  expect(await names()).toEqual(['10.0.0.1 create']);
});

test('huge requests share one account whoever sends them, and do not hold back smaller ones', async () => {
  const { send, names } = parking();
  for (let host = 1; host <= 8; host++) void send(`10.0.1.${host}`, 'produce', 90_000);
  expect(await names()).toHaveLength(6);
  void send('10.0.1.8', 'produce', 3000);
  expect(await names()).toHaveLength(7);
});

test('a request that waits to be decoded is dropped as soon as its connection closes', async () => {
  const { send, names, parked } = parking();
  for (let i = 0; i < 11; i++) void send('10.0.0.1', 'produce', 49_000);
  const connection = new LocalConnection({ clientHost: '10.0.0.1' } as LocalClientIdentity);
  const dropped: string[] = [];
  for (let i = 0; i < 2; i++) {
    Promise.resolve(send('10.0.0.1', 'produce', 49_000, connection)).catch(({ name }) => dropped.push(name));
  }
  void send('10.0.0.1', 'produce', 49_000);
  await names();
  connection.close('reset');
  expect(await names()).toHaveLength(11);
  expect(dropped).toEqual(['CloseConnection', 'CloseConnection']);
  for (const { finish } of parked.splice(0)) finish();
  expect(await names()).toHaveLength(1);
});
