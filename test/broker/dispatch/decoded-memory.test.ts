import { expect, test } from 'vitest';
import { encodeRequest } from '../../../protocol/frames.ts';
import { PRODUCE } from '../../../protocol/schema/00-produce.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { API_VERSIONS } from '../../../protocol/schema/18-api-versions.ts';
import { CREATE_TOPICS } from '../../../protocol/schema/19-create-topics.ts';
import { Dispatcher } from '../../../src/broker/dispatch/dispatcher.ts';
import { RequestStats } from '../../../src/broker/dispatch/request-stats.ts';
import type { ServingContext } from '../../../src/broker/handlers/context.ts';
import type { Handler } from '../../../src/broker/handlers/handler.ts';
import { type LocalClientIdentity, LocalConnection, LocalTurn } from '../../../src/client/local/local-connection.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import { runToEnd } from '../../../src/common/platform/workers/executor.ts';
import { ANONYMOUS } from '../../../src/common/security/principal.ts';

/** A dispatcher whose requests are parked until `finish` is called. It does all its work in microtasks. */
function parking() {
  const parked: { readonly name: string; readonly finish: () => void }[] = [];
  const handlers = [PRODUCE, FETCH, API_VERSIONS, CREATE_TOPICS].map((api) => ({
    request: api[0],
    response: api[1],
    access: 'byHandler',
    forwarding: api === CREATE_TOPICS ? 'always' : undefined,
    pieces: [{ entries: ['none'], responses: ['none'] }],
    handle: (_: object, { clientId }: { clientId: string }) =>
      new Promise((resolve) => parked.push({ name: clientId, finish: () => resolve({}) })),
    failed: () => ({}),
  })) as unknown as Handler[];
  const scheduler = { slices: () => ({ run: async (steps: Generator<undefined>) => runToEnd(steps) }) };
  const broker = { scheduler, authorizer: null } as unknown as ServingContext;
  const stats = new RequestStats({ monotonic: () => 0 } as Clock);
  const dispatcher = new Dispatcher<ServingContext>(handlers as never, broker, stats, () => ANONYMOUS);
  let holds = 0;
  const send = (
    clientHost: string,
    api: 'produce' | 'fetch' | 'create' | 'other',
    elements: number,
    connection = new LocalConnection({ clientHost } as LocalClientIdentity),
  ) => {
    const turn = Object.assign(new LocalTurn(connection), { holdNext: () => void holds++ });
    const header = { apiVersion: 12, correlationId: 1, clientId: `${clientHost} ${api}` };
    const frame = {
      fetch: () => encodeRequest(FETCH[0], header, { topics: Array(elements).fill({}) }),
      produce: () => encodeRequest(PRODUCE[0], header, { topicData: Array(elements).fill({}) }),
      create: () => encodeRequest(CREATE_TOPICS[0], { ...header, apiVersion: 7 }, { topics: Array(elements).fill({}) }),
      other: () => encodeRequest(API_VERSIONS[0], { ...header, apiVersion: 0 }, {}),
    }[api]();
    return dispatcher.dispatch(frame, connection, turn);
  };
  const names = async () => {
    await new Promise(setImmediate);
    return parked.map(({ name }) => name);
  };
  return { send, names, parked, holds: () => holds };
}

test("a client's large requests wait to be decoded, but its fetches and other clients do not", async () => {
  const { send, names, parked } = parking();
  const responses = Array.from({ length: 14 }, () => send('10.0.0.1', 'produce', 49_000));
  expect(await names()).toHaveLength(10);
  void send('10.0.0.1', 'fetch', 49_000);
  void send('10.0.0.2', 'produce', 49_000);
  expect((await names()).slice(10).sort()).toEqual(['10.0.0.1 fetch', '10.0.0.2 produce']);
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

test("a parked huge request does not block another client's", async () => {
  const { send, names } = parking();
  void send('10.0.0.1', 'produce', 90_000);
  await names();
  void send('10.0.0.2', 'fetch', 90_000);
  expect(await names()).toEqual(['10.0.0.1 produce', '10.0.0.2 fetch']);
});

test('a request of the assured size does not wait behind a larger one that another client keeps waiting', async () => {
  const { send, names } = parking();
  for (let host = 1; host <= 25; host++) void send(`10.0.1.${host}`, 'produce', 49_000);
  void send('10.0.0.2', 'produce', 90_000);
  expect(await names()).toHaveLength(25);
  void send('10.0.0.2', 'produce', 3000);
  expect((await names()).slice(25)).toEqual(['10.0.0.2 produce']);
});

test('a client with many elements in parked small requests loses pipelining until they complete', async () => {
  const { send, parked, holds } = parking();
  const responses = Array.from({ length: 251 }, () => send('10.0.0.1', 'fetch', 2000));
  void send('10.0.0.2', 'fetch', 2000);
  expect(holds()).toBe(1);
  for (const { finish } of parked) finish();
  await Promise.all(responses);
  void send('10.0.0.1', 'fetch', 2000);
  expect(holds()).toBe(1);
});

test('a client with thousands of parked requests loses pipelining, even if they have no elements', async () => {
  const { send, parked, holds } = parking();
  const responses = Array.from({ length: 5000 }, () => send('10.0.0.1', 'other', 0));
  expect(holds()).toBe(0);
  responses.push(send('10.0.0.1', 'other', 0), send('10.0.0.2', 'other', 0));
  expect(holds()).toBe(1);
  for (const { finish } of parked) finish();
  await Promise.all(responses);
  void send('10.0.0.1', 'other', 0);
  expect(holds()).toBe(1);
});

test('a request that waits to be decoded is dropped as soon as its connection closes', async () => {
  const { send, names, parked } = parking();
  for (let i = 0; i < 10; i++) void send('10.0.0.1', 'produce', 49_000);
  const connection = new LocalConnection({ clientHost: '10.0.0.1' } as LocalClientIdentity);
  const dropped: string[] = [];
  for (let i = 0; i < 2; i++) {
    Promise.resolve(send('10.0.0.1', 'produce', 49_000, connection)).catch(({ name }) => dropped.push(name));
  }
  void send('10.0.0.1', 'produce', 49_000);
  await names();
  connection.close('reset');
  expect(await names()).toHaveLength(10);
  expect(dropped).toEqual(['CloseConnection', 'CloseConnection']);
  for (const { finish } of parked.splice(0)) finish();
  expect(await names()).toHaveLength(1);
});
