import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { test } from 'node:test';
import { startBroker } from 'samsa-kafka';

// This test passes despite the bug, because nothing crashes.
test('an order is invoiced', async (t) => {
  const broker = await startBroker({ topics: { orders: 1, invoices: 1 } });
  const env = { ...process.env, KAFKA_BOOTSTRAP_SERVERS: broker.bootstrapServers };
  const service = fork(new URL('billing.ts', import.meta.url), { env });
  t.after(() => service.kill());
  t.after(() => broker.close());

  await broker.produce('orders', { key: 'ada', value: 'tea' });

  const [invoice] = await broker.waitForRecords('invoices', 1, { timeout: 60_000 });
  assert.equal(String(invoice?.value), 'invoice for tea');
  await broker.assertNoFindings();
});
