import { expect, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';

test.each(['', 'beforeTime=2100-01-01&'])('emptying a topic with "%s" stops at an open transaction', async (query) => {
  await using broker = await startBroker({ topics: { t: 1 }, configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  const empty = async (more = '') =>
    (await fetch(`${broker.httpUrl}/topics/t/messages?${query}${more}`, { method: 'DELETE' })).json();
  await broker.produce('t', { value: 'old' });

  await broker.transaction(async (transaction) => {
    await transaction.send('t', { value: 'debit' });
    expect(await empty('preview=true')).toMatchObject({
      plan: {
        warnings: ['A transaction is open, so these records remain: t-0 from offset 1.'],
        losses: [expect.stringContaining('(1 offset)')],
      },
    });
    expect(await empty()).toEqual({ partitions: [{ partition: 0, outcome: 'deleted', earliest: 1 }] });
    await transaction.send('t', { value: 'credit' });
  });

  expect((await broker.records('t')).map(({ value }) => String(value))).toEqual(['debit', 'credit']);
});
