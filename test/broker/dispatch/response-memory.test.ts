import { expect, test } from 'vitest';
import { encodeRequest } from '../../../protocol/frames.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { SYNC_GROUP } from '../../../protocol/schema/14-sync-group.ts';
import { Dispatcher } from '../../../src/broker/dispatch/dispatcher.ts';
import { RequestStats } from '../../../src/broker/dispatch/request-stats.ts';
import type { ServingContext } from '../../../src/broker/handlers/context.ts';
import type { Connection, ResponseSlot } from '../../../src/common/net/connection.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import { runToEnd } from '../../../src/common/platform/workers/executor.ts';
import { ANONYMOUS } from '../../../src/common/security/principal.ts';

const LARGE = Buffer.alloc(30 * 1024 * 1024);
const APIS = {
  sync: { api: SYNC_GROUP, response: { assignment: LARGE } },
  records: { api: FETCH, response: { responses: [{ partitions: [{ records: LARGE }] }] } },
};

/** A dispatcher whose responses stay unsent until `read` is called. Each request has its own connection. */
function unreading() {
  const clock = { monotonic: () => 0 } as Clock;
  const handlers = [SYNC_GROUP, FETCH].map(([request, response]) => ({
    request,
    response,
    access: 'byHandler',
    handle(_: object, { clientId }: { clientId: keyof typeof APIS }) {
      return APIS[clientId].response;
    },
  }));
  const timeBudget = { slices: () => ({ run: async (steps: Generator<undefined>) => runToEnd(steps) }) };
  const broker = { timeBudget, clock, authorizer: null } as unknown as ServingContext;
  const dispatcher = new Dispatcher<ServingContext>(
    handlers as never,
    broker,
    new RequestStats(clock),
    () => ANONYMOUS,
  );
  const send = async (clientHost: string, clientId: keyof typeof APIS, body = {}) => {
    const sent: (() => void)[] = [];
    const state = {
      isEncoded: false,
      isDropped: false,
      read: () => sent.splice(0).map((each) => each()),
    };
    const close = (): void => {
      state.read();
    };
    const onSent = (callback: () => void): void => void sent.push(callback);
    const slot = { whenNext: () => true, holdNext() {}, onSent, onDiscarded: onSent } as ResponseSlot;
    const frame = encodeRequest(APIS[clientId].api[0], { apiVersion: 5, correlationId: 1, clientId }, body);
    const connection = { id: clientHost, clientHost, close } as unknown as Connection;
    const response = dispatcher.dispatch(frame, connection, slot);
    void Promise.resolve(response).then(
      () => Object.assign(state, { isEncoded: true }),
      () => Object.assign(state, { isDropped: true }),
    );
    await settled();
    return Object.assign(state, { close });
  };
  return { send };
}

const settled = () => new Promise(setImmediate);

test("unread responses delay their client's large responses, but not its records or other clients", async () => {
  const { send } = unreading();
  const first = await send('10.0.0.1', 'sync');
  await send('10.0.0.1', 'sync');
  const waiting = [await send('10.0.0.1', 'sync'), await send('10.0.0.1', 'sync')];
  expect(waiting).toMatchObject([{ isEncoded: false }, { isEncoded: false }]);
  expect((await send('10.0.0.1', 'records', { replicaId: -1 })).isEncoded).toBe(true);
  const other = await send('10.0.0.2', 'sync');
  expect(other.isEncoded).toBe(true);
  other.read();
  first.read();
  await settled();
  expect(waiting).toMatchObject([{ isEncoded: true }, { isEncoded: false }]);
});

test('a waiting response is dropped as soon as its connection closes', async () => {
  const { send } = unreading();
  const first = await send('10.0.0.1', 'sync');
  await send('10.0.0.1', 'sync');
  const next = () => send('10.0.0.1', 'sync');
  const head = await next();
  const live = await next();
  const last = await next();
  last.close();
  await settled();
  expect(last.isDropped).toBe(true);
  head.close();
  await settled();
  expect([head.isDropped, live.isDropped, live.isEncoded]).toEqual([true, false, false]);
  first.read();
  await settled();
  await settled();
  expect([head.isEncoded, live.isEncoded, last.isEncoded]).toEqual([false, true, false]);
});
