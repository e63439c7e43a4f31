/** A copy of a topic stores what was set on the original, and an inherited value only if data would be lost without it. */
import { describe, expect, it } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { Archive } from '../../../src/admin/backup/archive.ts';
import { writeGroupOffsets } from '../../../src/admin/copy/group-offsets.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { prepareQueue } from '../../../src/client/share/queue-settings.ts';
import { imageOf } from '../broker-cluster.ts';
import { Sites } from './sites.ts';

type Configs = Record<string, string>;

const WEEK = '604800000';
const MONTH = '2592000000';

async function start({ source = {}, target = {}, own = {} }: Partial<Record<'source' | 'target' | 'own', Configs>>) {
  const world = new Sites(1);
  const old = await world.open(source);
  const fresh = await world.open(target);
  await world.finish(ensureTopic(old.cluster, { name: 'orders', numPartitions: 1, configs: own }));
  const stored = () => Object.fromEntries(imageOf(world.nodes.at(-1)!).configs(ConfigResourceType.TOPIC, 'orders'));
  return { world, old, fresh, stored };
}

function pinnedIn(warnings: readonly string[]): Configs {
  const found = warnings.map((each) => /default (\S+)=(\S+) is stored as a config of orders,/.exec(each));
  return Object.fromEntries(found.flatMap((match) => (match === null ? [] : [[match[1], match[2]]])));
}

describe.each(['restore', 'mirror'] as const)('a %s', (how) => {
  it.each<{ what: string; source?: Configs; target?: Configs; own?: Configs; pinned: Configs; isQueue?: boolean }>([
    { what: 'all is at its default', own: { 'segment.ms': WEEK, 'delete.retention.ms': '86400000' }, pinned: {} },
    {
      what: 'the destination keeps more',
      source: { 'log.retention.hours': '1', 'log.cleanup.policy': 'compact,delete', 'message.max.bytes': '500000' },
      target: { 'log.retention.ms': '-1' },
      pinned: {},
    },
    {
      what: 'the destination keeps less',
      source: { 'log.retention.hours': '720', 'log.cleaner.min.compaction.lag.ms': '5000' },
      target: { 'log.retention.bytes': '1000000', 'log.cleanup.policy': 'compact' },
      pinned: { 'retention.ms': MONTH, 'retention.bytes': '-1', 'cleanup.policy': 'delete' },
    },
    {
      what: 'the topic is compacted',
      source: { 'log.retention.hours': '720', 'log.cleaner.min.compaction.lag.ms': '5000' },
      own: { 'cleanup.policy': 'compact' },
      pinned: { 'min.compaction.lag.ms': '5000' },
    },
    { what: "the topic is a queue's", source: { 'log.retention.hours': '720' }, isQueue: true, pinned: {} },
  ])('stores and lists only what is needed if $what', async ({ pinned, isQueue, ...settings }) => {
    const { world, old, fresh, stored } = await start(settings);
    if (isQueue) await world.finish(prepareQueue(old.cluster, 'orders', {}, () => {}));

    if (how === 'restore') await world.backUp(old);
    const plan = await (how === 'restore' ? world.restore(fresh, { dryRun: true }) : world.mirror(old, fresh));
    await (how === 'restore' ? world.restore(fresh) : world.promote(fresh, { idleMs: 0 }));

    expect(pinnedIn(plan.warnings)).toEqual(pinned);
    expect(stored()).toEqual({ ...settings.own, ...pinned });
  });
});

it("a mirror drops a stored default once this cluster's own keeps as much", async () => {
  const { world, old, fresh, stored } = await start({ target: { 'log.retention.hours': '1' } });
  await world.mirror(old, fresh);
  await world.until('the retention is stored', () => stored()['retention.ms'] === WEEK, 60_000);

  const defaults = { type: ConfigResourceType.BROKER, name: '' };
  await world.finish(alterConfigs(fresh.cluster, defaults, [{ name: 'log.retention.ms', value: MONTH }]));
  await world.promote(fresh, { idleMs: 0 });
  expect(stored()).toEqual({});
});

it.each([
  { minIsr: '1', expected: { 'min.insync.replicas': '1' }, warnings: [] },
  {
    minIsr: '2',
    expected: {},
    warnings: ['orders does not get min.insync.replicas=2, because its replication factor is 1'],
  },
])('a restore keeps min.insync.replicas=$minIsr if the replicas allow it', async ({ minIsr, expected, warnings }) => {
  const { world, old, fresh, stored } = await start({ own: { 'min.insync.replicas': minIsr } });
  await world.backUp(old);
  expect((await world.restore(fresh)).warnings).toEqual(warnings);
  expect(stored()).toEqual(expected);
});

it('a backup that lists only the inherited retention does not pass on the other defaults either', async () => {
  const source = { 'log.retention.hours': '1', 'message.max.bytes': '500000', 'log.cleaner.delete.retention.ms': '5' };
  const own = { 'delete.retention.ms': '6' };
  const { world, old, fresh, stored } = await start({ source, own });
  const offset = { group: 'billing', topic: 'orders', partition: 0, offset: 0, metadata: '', isShareGroup: false };
  await world.finish(writeGroupOffsets(old.cluster, [offset]));

  const archive = new Archive(world.bucket);
  const backup = await world.finish(archive.readBackup((await world.backUp(old)).id!));
  const topics = backup.topics.map(({ inherited: _, ...topic }) => ({ ...topic, inheritedLimits: ['retention.ms'] }));
  await world.finish(archive.writeBackup(Object.assign({}, backup, { topics })));

  await world.restore(fresh);
  expect(stored()).toEqual(own);
});
