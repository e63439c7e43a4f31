/** What `samsa cluster` reports when recovery cuts off unflushed records after a power failure. */
import { expect, it } from 'vitest';
import { clusterHealth } from '../../../src/admin/health/cluster-health.ts';
import { MINUTE_MS, TieredCluster } from '../tier/tiered-cluster.ts';
import { offline } from './damage.ts';

const SEGMENT = '/data/orders-0/00000000000000000000.log';
const NOT_TIERED = { 'remote.storage.enable': 'false', 'local.retention.bytes': '-2' };
const flipInFirstBatch = (bytes: Buffer): Buffer => bytes.fill('!', 100, 101);

async function afterPowerFailure(brokers: number, change: (bytes: Buffer) => Buffer): Promise<TieredCluster> {
  const world = await TieredCluster.start({ brokers, configs: NOT_TIERED });
  await world.write(3);
  const { machine } = world.leader();
  machine.kill();
  machine.disk.remount();
  await offline(machine.disk, SEGMENT, async (disk) => disk.writeFile(SEGMENT, change(await disk.readFile(SEGMENT))));
  world.start(machine);
  await world.run(MINUTE_MS / 2);
  return world;
}

async function findings(world: TieredCluster) {
  const health = await world.within(clusterHealth(world.client, 5000));
  return health.findings.filter(({ advice }) => advice?.includes('.salvage'));
}

it('intact batches that the only replica has set aside are a warning, and the broker stays healthy', async () => {
  const world = await afterPowerFailure(1, flipInFirstBatch);
  const text = expect.stringMatching(/set aside intact records.*orders-0/);
  // The corrupt batch and the intact ones are in separate files.
  const { topicId } = world.leader().broker.replicas.get({ topic: 'orders', partition: 0 });
  const commands = [{ command: `samsa dump-log --print-data-log /data/*.${topicId}.0.*.salvage*` }];
  expect(await findings(world)).toMatchObject([{ status: 'warning', text, commands }]);
  expect(world.leader().broker.problems()).toEqual([]);
});

it('intact batches that one of three replicas has set aside are a warning', async () => {
  const world = await afterPowerFailure(3, flipInFirstBatch);
  expect(await findings(world)).toMatchObject([{ status: 'warning', text: expect.stringContaining('orders-0') }]);
  expect(await world.readAll()).toEqual(world.written[0]);
});

it('a torn tail is not reported', async () => {
  expect(await findings(await afterPowerFailure(1, (bytes) => bytes.subarray(0, -10)))).toEqual([]);
});
