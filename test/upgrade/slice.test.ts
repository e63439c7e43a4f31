/** Users commit slices, so every release must open them. Never take the one in `slice/` again: add another. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startBroker } from '../../src/index.ts';

test('a test broker starts from a slice of the first release', async () => {
  await using broker = await startBroker({ init: { backup: join(import.meta.dirname, 'slice') } });

  expect(await broker.records('orders', { decode: true })).toMatchObject([
    { offset: 2, value: { id: 2 }, valueSchema: { subject: 'orders-value', id: 1 } },
    { offset: 3, value: { id: 3 } },
    { offset: 4, value: Buffer.from('committed') },
  ]);
  expect(await broker.committedOffsets('billing')).toMatchObject([{ topic: 'orders', partition: 0, offset: 3 }]);
});
