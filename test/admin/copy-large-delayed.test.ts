/** A restore copies delayed messages of any size that their topic allows. */
import { expect, test } from 'vitest';
import { startNode, temporaryDirectory } from './backup/support.ts';

async function backupWith(...sizes: number[]): Promise<string> {
  const source = await startNode({ configs: { 'message.max.bytes': '10000000' } });
  await source.json('topic', 'create', 'orders', '-p', '1', '-c', 'max.message.bytes=10000000');
  for (const size of sizes) await source.broker.produce('orders', { value: 'a'.repeat(size), delayMs: 3_600_000 });
  const directory = temporaryDirectory();
  await source.json('backup', '--to', directory);
  return directory;
}

test('a restore takes delayed messages that are larger than the default batch limit', async () => {
  const directory = await backupWith(400_000, 8_500_000);
  const fresh = await startNode();
  expect(await fresh.json('restore', '--from', directory)).toMatchObject({ delayedMessages: 2, warnings: [] });
});
