import { expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../../../src/index.ts';
import { cli } from './support.ts';

test('the topic commands show that the replica of a stopped broker is out of sync', async () => {
  const cluster = await startCluster({ brokers: 3 });
  onTestFinished(() => cluster.close());
  const port = Number(cluster.brokers[0]!.address.split(':')[1]);
  const samsa = async (line: string) => JSON.parse((await cli(port, [...line.split(' '), '--json'])).stdout);
  const replicas = async () => {
    const [{ partitions }] = await samsa('topic describe orders');
    return { all: partitions[0].replicas.split(',').sort(), inSync: partitions[0].isr.split(',').sort() };
  };
  await samsa('topic create orders -p 1 -r 3');
  expect(await replicas()).toEqual({ all: ['1', '2', '3'], inSync: ['1', '2', '3'] });

  await cluster.stop(3);
  await expect.poll(() => samsa('topic list')).toMatchObject([{ topic: 'orders', replicas: 3, 'under-replicated': 1 }]);
  expect(await replicas()).toEqual({ all: ['1', '2', '3'], inSync: ['1', '2'] });
});
