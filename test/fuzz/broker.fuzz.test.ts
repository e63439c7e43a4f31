/**
 * Runs each fuzz target against a broker process, which must stay healthy and be able to restart on its data directory.
 * Only `npm run fuzz` runs this file.
 */
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BrokerProcess } from './broker/broker-process.ts';
import { type Target, targets } from './broker/targets.ts';
import { fuzz, timeoutMs } from './support.ts';

let broker: BrokerProcess;

beforeAll(() => {
  broker = new BrokerProcess(fileURLToPath(new URL('../..', import.meta.url)));
  return broker.start();
});
afterAll(() => broker.remove());

test.each(Object.entries<Target>(targets))(
  'the broker survives the "%s" fuzz target',
  (_, target) =>
    fuzz(1, async (random) => {
      await target(broker, random);
      expect(await broker.problems()).toEqual([]);
    }),
  timeoutMs,
);

test('the broker restarts on the data that the fuzz targets left behind', async () => {
  await broker.restart('SIGKILL');
  expect(await broker.problems()).toEqual([]);
});
