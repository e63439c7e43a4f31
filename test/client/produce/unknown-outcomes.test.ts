/** Tests a batch whose first attempt has an unknown outcome, and whose retry is rejected. */
import { afterAll, afterEach, expect, onTestFinished, test } from 'vitest';
import { loadClientConfig } from '../../../src/cli/commands/client-properties.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { type DeliveryOptions, Producer } from '../../../src/client/produce/producer.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startBroker } from '../../../src/index.ts';

const broker = await startBroker();
afterEach(() => broker.reset());
afterAll(() => broker.close());

async function connect(options: DeliveryOptions) {
  const config = await loadClientConfig({ bootstrapServer: `127.0.0.1:${broker.port}` }, {});
  const cluster = new Cluster(config, { clock: new SystemClock(), random: systemRandom });
  onTestFinished(() => cluster.close());
  const producer = new Producer(cluster, options);
  return async (...values: string[]) => {
    const messages = values.map((value) => ({ value }));
    return (await producer.send('t', messages)).map(({ error }) => error?.error ?? 'written');
  };
}

const stored = async () => (await broker.records('t')).map(({ value }) => String(value));

test.each([
  { options: { failsAlone: true }, last: 'written' },
  { options: { ordered: true }, last: 'OPERATION_NOT_ATTEMPTED' },
])('with $options, only the invalid record is reported as rejected', async ({ options, last }) => {
  await broker.createTopic('t', { configs: { 'max.message.bytes': 1000 } });
  broker.faults.inject({ api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', count: 1 });
  const send = await connect(options);

  expect(await send('a', 'x'.repeat(2000), 'b')).toEqual(['written', 'MESSAGE_TOO_LARGE', last]);
  expect(await stored()).toEqual(last === 'written' ? ['a', 'b'] : ['a']);
});

test.each([{ failsAlone: true }, { ordered: true }])(
  'with %o, the next batch is not taken for a duplicate of one that was written before the topic began to reject it',
  async (options) => {
    const send = await connect(options);
    await send('first');
    broker.faults.inject({ api: 'Produce', disconnect: true, after: true, count: 1 });
    // The retry and both of its halves are rejected, as if `max.message.bytes` had just been lowered.
    const rejections = broker.faults.inject({ api: 'Produce', error: 'MESSAGE_TOO_LARGE', nth: 2, count: 3 });
    await send('a', 'b');
    rejections.remove();

    expect(await send('c', 'd')).toEqual(['written', 'written']);
    expect(await stored()).toEqual(['first', 'a', 'b', 'c', 'd']);
  },
);
