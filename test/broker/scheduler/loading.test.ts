/** Loading a scheduler partition reads every payload, but must not keep or allocate memory for them. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { queue } from '../../../src/client/queue/index.ts';
import { BufferPool } from '../../../src/common/collections/buffer-pool.ts';
import { startTestBroker, type TestBroker } from '../../support/test-broker.ts';

function jobsOn({ port }: TestBroker) {
  const jobs = queue<string>('jobs', { brokers: [`127.0.0.1:${port}`] });
  onTestFinished(() => jobs.close({ force: true }));
  return jobs;
}

test('loading reuses its read buffers, and the loaded state does not depend on them', async () => {
  const broker = await startTestBroker();
  const before = jobsOn(broker);
  const { id } = await before.add('first', { delayMs: 3_600_000 });
  await before.send(Array.from({ length: 800 }, () => ({ value: 'x'.repeat(10_000), delayMs: 3_600_000 })));
  await before.close();

  const take = vi.spyOn(BufferPool.prototype, 'take');
  onTestFinished(() => take.mockRestore());
  const after = jobsOn(await broker.restart());
  expect(await after.cancel(id!)).toBe(true);
  expect(await after.counts()).toMatchObject({ delayed: 800 });
  const reads: Buffer[] = take.mock.results.map(({ value }) => value).filter(({ length }) => length > 100_000);
  expect(reads.length).toBeGreaterThan(20);
  expect(new Set(reads.map(({ buffer }) => buffer)).size).toBeLessThan(10);
});
