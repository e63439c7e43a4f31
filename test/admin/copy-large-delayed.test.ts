/** The size limit for copied delayed messages, which applies to each message. */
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

test('a restore takes delayed messages that exceed the limit only together', async () => {
  const [directory, fresh] = [await backupWith(400_000, 8_200_000), await startNode()];
  expect(await fresh.json('restore', '--from', directory)).toMatchObject({ delayedMessages: 2, warnings: [] });
});

test('a delayed message above the limit is refused with a remedy that works, and a dry run warns', async () => {
  const [directory, fresh] = [await backupWith(8_500_000), await startNode()];
  const { warnings } = await fresh.json('restore', '--from', directory, '--dry-run');
  expect(warnings).toContainEqual(expect.stringMatching(/delayed messages have a batch of .* message\.max\.bytes=\d+/));
  const { code, stderr } = await fresh.run('restore', '--from', directory);
  expect(code).not.toBe(0);
  const refusal = /a delayed message has \d+ bytes, and the limit is 8388608\. .* run: samsa (config set .*=\d+)/;
  expect(stderr).toMatch(refusal);
  await fresh.json(...refusal.exec(stderr)![1]!.split(' '));
  expect(await fresh.json('restore', '--from', directory)).toMatchObject({ delayedMessages: 1 });
});
