import { expect, onTestFinished, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';

test('delayed messages can be scheduled and cancelled over HTTP and with the CLI', async () => {
  const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => broker.close());
  const post = async (path: string, body: object) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    return JSON.parse(await (await fetch(`${broker.httpUrl}${path}`, init)).text());
  };
  const records = ['kept', 'a', 'b'].map((value) => ({ value, delayMs: 3_600_000 }));
  const { offsets } = await post('/produce', { topic: 'jobs', records });
  expect(await post('/cancel', { scheduleId: offsets[1].scheduleId })).toEqual({ cancelled: true });
  expect((await cli(broker.port, ['cancel', offsets[2].scheduleId])).stdout).toMatch(/^cancelled jobs:0:\d+\n$/);
  expect((await cli(broker.port, ['produce', 'jobs', '--delay', '2h'], { stdin: 'last\n' })).stdout).toMatch(
    /^jobs:0:\d+\n$/,
  );
  expect(await broker.consume('jobs')).toEqual([]);
  await broker.clock.advance(7_200_000);
  await expect
    .poll(async () => (await broker.consume('jobs')).map(({ value }) => `${value}`))
    .toEqual(['kept', 'last']);
});
