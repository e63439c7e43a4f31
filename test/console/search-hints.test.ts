/** The console combines the hints and the counts of all pages of a search. */
import { afterAll, expect, test, vi } from 'vitest';
import { MessageList } from '../../console/topic/message-list.ts';
import { startBroker } from '../../src/index.ts';

const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
afterAll(() => broker.close());
const { fetch } = globalThis;
vi.stubGlobal('fetch', (path: string, init: RequestInit) => fetch(`${broker.httpUrl}/${path}`, init));
afterAll(() => void vi.unstubAllGlobals());

test.each(['oldest', 'newest'] as const)('%s first, binary values on one page get their hint', async (order) => {
  const texts = Array.from({ length: 120 }, () => ({ value: 'paid' }));
  await broker.produce(order, [{ value: Buffer.from([8, 7]) }, ...texts]);

  const whole = { partition: undefined, offset: undefined, since: undefined, until: undefined };
  const list = new MessageList(order, { ...whole, order, search: 'paid' });
  await list.open();
  while (list.state().more && list.state().failure === undefined) await list.more();
  expect(list.state()).toMatchObject({ undecoded: 1, hints: [expect.stringContaining('samsa schema use')] });
});

test('the matches that the live tail has dropped count as searched only once', async () => {
  const matches = (length: number) => Array.from({ length }, () => ({ value: 'paid' }));
  await broker.produce('live', matches(10));
  const whole = { partition: undefined, offset: undefined, since: undefined, until: undefined };
  const list = new MessageList('live', { ...whole, order: 'newest', search: 'paid' });
  await list.follow();

  await broker.produce('live', matches(800));
  await expect.poll(() => list.state().messages[0]?.offset).toBe(809);
  list.unfollow();
  while (list.state().more && list.state().failure === undefined) await list.more();
  expect(list.state()).toMatchObject({ searched: 810, messages: { length: 810 } });
});
