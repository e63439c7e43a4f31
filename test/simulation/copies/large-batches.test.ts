/** A source or an archive cannot store larger batches than the destination's operator allows. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { describeMirror, promoteMirror } from '../../../src/admin/mirror/mirrors.ts';
import { Log } from '../../../src/broker/log/log.ts';
import { alterConfigs } from '../../../src/client/configs.ts';
import { ensureTopic } from '../../../src/client/topics.ts';
import { Sites } from './sites.ts';

const MIB = 1024 ** 2;

async function start() {
  const world = new Sites(1);
  const [old, fresh] = [await world.open(), await world.open()];
  const configs = { 'max.message.bytes': 20 * MIB };
  await world.finish(ensureTopic(old.cluster, { name: 'orders', numPartitions: 2, configs }));
  const partition = world.nodes[0]!.broker.replicas.get({ topic: 'orders', partition: 0 });
  const batches = [2 * MIB, 8 * MIB, 1].map((bytes) =>
    buildBatch([{ timestamp: world.time.now(), key: null, value: Buffer.alloc(bytes) }]),
  );
  const value = String(batches[1]!.length);
  for (const batch of batches) await world.finish(partition.append(batch, 'coordinator'));
  await world.run(1000);
  const change = { name: 'message.max.bytes', value, configOperation: AlterConfigOp.SET };
  return {
    world,
    old,
    fresh,
    advice: `samsa config set broker default message.max.bytes=${value}`,
    copied: () => world.nodes[1]!.broker.replicas.find('orders', 0)?.log.logEndOffset,
    async raise() {
      await world.finish(alterConfigs(fresh.cluster, { type: ConfigResourceType.BROKER, name: '' }, [change]));
      await world.run(5000);
    },
  };
}

it('a mirror stops at a batch above 8 MiB until message.max.bytes allows it', async () => {
  const { world, old, fresh, advice, copied, raise } = await start();
  const appends = vi.spyOn(Log.prototype, 'startMirrorOperation');
  onTestFinished(() => appends.mockRestore());
  await world.mirror(old, fresh);
  await world.run(10_000);
  expect(copied()).toBe(1);
  // Each attempt downloads the batch again.
  appends.mockClear();
  await world.run(10_000);
  expect(appends.mock.calls.length).toBeLessThanOrEqual(6);
  expect(JSON.stringify(await world.finish(describeMirror(fresh.cluster, 'old')))).toContain(advice);
  const promoted = vi.fn();
  const promotion = promoteMirror(fresh.cluster, 'old').then(promoted);
  await world.run(10_000);
  expect(promoted).not.toHaveBeenCalled();
  await raise();
  await world.finish(promotion);
  expect(copied()).toBe(3);
});

it('a restore stops at a batch above 8 MiB until message.max.bytes allows it, and a dry run says so', async () => {
  const { world, old, fresh, advice, copied, raise } = await start();
  expect((await world.backUp(old)).warnings).toEqual([expect.stringContaining('a batch above 8 MiB')]);
  expect((await world.restore(fresh, { dryRun: true })).warnings).toEqual([expect.stringContaining(advice)]);
  await expect(world.restore(fresh)).rejects.toThrow(advice);
  expect(copied()).toBe(1);
  await raise();
  expect((await world.restore(fresh)).warnings).toEqual([]);
  expect(copied()).toBe(3);
});
