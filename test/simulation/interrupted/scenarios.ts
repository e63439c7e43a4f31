/** The commands that change something in several steps. Each scenario prepares a new cluster for its command. */
import { takeBackup } from '../../../src/admin/backup/backup.ts';
import { listBackups, prune, verify } from '../../../src/admin/backup/maintenance.ts';
import { restore } from '../../../src/admin/backup/restore.ts';
import { backupFindings } from '../../../src/admin/health/last-backup.ts';
import { stopMirror } from '../../../src/admin/mirror/mirrors.ts';
import * as samsa from '../../../src/cli/commands/actions.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { readReport } from '../../../src/client/samsa/reports.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import * as api from '../../support/apis.ts';
import { imageOf } from '../broker-cluster.ts';
import { GrowingCluster, ORDERS } from '../cluster/growing-cluster.ts';
import { type Site, Sites, signal } from '../copies/sites.ts';
import { runCommand } from './operator.ts';
import type { Stage } from './stage.ts';

/** Without these settings, the brokers would do some of a command's work, and hide what its rerun omits. */
const BY_HAND = { 'samsa.auto.balance': 'false', 'samsa.auto.voters': 'false' };
/** A partition has 4 KB, so its reassignment is still running when the command is killed. */
const throttle = '2KB';

interface Layout {
  readonly brokers: readonly number[];
  readonly voters?: readonly number[];
  /** The replicas of each partition of `orders`. */
  readonly replicas: readonly number[][];
}

async function cluster({ brokers, voters = [1], replicas }: Layout): Promise<GrowingCluster> {
  const world = new GrowingCluster(1, voters, BY_HAND);
  for (const id of brokers) world.join(id);
  await world.serves(...brokers);

  const assignments = replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
  const configs = [{ name: 'min.insync.replicas', value: '2' }];
  const topics = [{ name: ORDERS, numPartitions: -1, replicationFactor: -1, assignments, configs }];
  await world.finish(world.client.any().then((link) => link.send(api.createTopics, { topics })));
  await world.run(100);

  const producer = new Producer(world.client, { acks: -1 });
  for (const value of ['a', 'b', 'c', 'd']) {
    const records = replicas.map((_, partition) => ({ partition, value: value.repeat(1000) }));
    await world.finish(producer.send(ORDERS, records));
  }
  return world;
}

function on(world: GrowingCluster, command: Stage['command']): Stage {
  return { world, client: world.client, image: () => world.image!, command };
}

function alter(brokers: number[], replicas: number[], replicationFactor: number, more = {}) {
  return async () =>
    on(await cluster({ brokers, replicas: [replicas] }), (terminal, dryRun) =>
      samsa.alterTopics(terminal, [ORDERS], { replicationFactor, throttle, dryRun, ...more }),
    );
}

/** Returns a cluster with a throttled reassignment to a broker that is unreachable, so that it never ends. */
async function stuckMove(): Promise<GrowingCluster> {
  const world = await cluster({ brokers: [1, 2, 3], replicas: [[2]] });
  world.network.cut('node2', 'node3');
  void runCommand(world.client, (terminal) => samsa.startMoves(terminal, ['orders-0=3'], { throttle }), 6);
  await world.until('the reassignment has started', () => world.isMoving, 5000);
  return world;
}

/** Returns a cluster whose voter 3 has come back with an empty disk, and cannot reach the leader of `orders` yet. */
async function replacedDisk(): Promise<GrowingCluster> {
  const world = await cluster({ brokers: [1, 2, 3, 4], voters: [1, 2, 3], replicas: [[4, 3, 2]] });
  await world.stop(3);
  world.machine(3).disk.copyFrom(new MemoryFileSystem({ random: world.random }));
  await world.run(4000);
  world.network.cut('node3', 'node4');
  world.start(world.machine(3));
  await world.serves(3);
  world.time.after(2000, () => world.network.heal());
  return world;
}

/** Returns two clusters. The first has records and a group's offset. */
async function sites() {
  const world = new Sites(1);
  const old = await world.open();
  const fresh = await world.open();
  const producer = new Producer(old.cluster);
  for (const name of [ORDERS, 'payments']) {
    await world.finish(ensureTopic(old.cluster, { name, numPartitions: 1 }));
    await world.finish(producer.send(name, [{ value: 'first' }, { value: 'second' }]));
  }
  await world.finish(commitOffsets(old.cluster, 'readers', [{ topic: ORDERS, partition: 0, offset: 1 }]));
  return { world, old, fresh, write: (value: string) => producer.send(ORDERS, [{ value }]) };
}

async function mirrored() {
  const both = await sites();
  await both.world.mirror(both.old, both.fresh);
  await both.world.run(6000);
  return both;
}

function at(world: Sites, { id, cluster: client }: Site, command: Stage['command']): Stage {
  return { world, client, image: () => imageOf(world.nodes.find((node) => node.id === id)!), command };
}

export const SCENARIOS: Readonly<Record<string, () => Promise<Stage>>> = {
  'topic alter -r 2, from one replica': alter([1, 2], [1], 2),
  'topic alter -r 2, from three replicas': alter([1, 2, 3], [1, 2, 3], 2),
  'topic alter -r 3 -p 2 -c': alter([1, 2, 3], [1, 2], 3, { partitions: 2, config: ['retention.ms=1d'] }),

  'cluster moves start': async () =>
    on(await cluster({ brokers: [1, 2], replicas: [[1]] }), (terminal, dryRun) =>
      samsa.startMoves(terminal, ['orders-0=2'], { throttle, dryRun }),
    ),

  'cluster moves cancel': async () =>
    on(await stuckMove(), (terminal, dryRun) => samsa.cancelMoves(terminal, [], { dryRun })),

  'cluster balance': async () =>
    on(await cluster({ brokers: [1, 2], replicas: [[1], [1]] }), (terminal, dryRun) =>
      samsa.balance(terminal, { throttle, sample: '0', dryRun }),
    ),

  'cluster balance --stop': async () =>
    on(await stuckMove(), (terminal, dryRun) =>
      dryRun ? samsa.listMoves(terminal) : samsa.balance(terminal, { throttle, sample: '0', stop: true }),
    ),

  'cluster throttle set': async () =>
    on(await cluster({ brokers: [1, 2], replicas: [[1, 2]] }), (terminal, dryRun) =>
      dryRun ? samsa.showThrottles(terminal) : samsa.throttle(terminal, throttle, { topic: [ORDERS] }),
    ),

  'cluster throttle remove': async () => {
    const world = await cluster({ brokers: [1, 2], replicas: [[1, 2]] });
    await world.finish(runCommand(world.client, (terminal) => samsa.throttle(terminal, throttle, { topic: [ORDERS] })));
    return on(world, (terminal, dryRun) => samsa.unthrottle(terminal, { dryRun }));
  },

  'cluster remove --no-wait, of a running broker': async () =>
    on(await cluster({ brokers: [1, 2], replicas: [[2]] }), (terminal, dryRun) =>
      samsa.removeNode(terminal, 2, { throttle, wait: false, dryRun }),
    ),

  'cluster remove, of a stopped voter': async () => {
    const world = await cluster({ brokers: [1, 2, 3], voters: [1, 2, 3], replicas: [[1, 3]] });
    await world.stop(3);
    await world.run(6000);
    return on(world, (terminal, dryRun) => samsa.removeNode(terminal, 3, { throttle, wait: true, dryRun }));
  },

  'cluster replace': async () =>
    on(await replacedDisk(), (terminal, dryRun) => samsa.replaceNode(terminal, 3, { throttle, dryRun })),

  'cluster controllers add, after a disk was replaced': async () =>
    on(await replacedDisk(), (terminal, dryRun) => samsa.addVoter(terminal, 3, undefined, { dryRun })),

  'cluster controllers remove': async () =>
    on(await cluster({ brokers: [1, 2, 3], voters: [1, 2, 3], replicas: [[1]] }), (terminal, dryRun) =>
      samsa.removeVoter(terminal, 3, { dryRun }),
    ),

  'cluster accept-loss': async () => {
    const world = await cluster({ brokers: [1], replicas: [[1], [1], [1]] });
    await world.stop(1);
    const disk = new MemoryFileSystem({ random: world.random });
    disk.copyFrom(world.machine(1).disk);
    for (const partition of [0, 1]) await disk.remove(`/data/${ORDERS}-${partition}`);
    world.machine(1).disk.copyFrom(disk);
    world.start(world.machine(1));
    await world.serves(1);

    const otherState = async () => {
      const losses = await world.client.retrying(() => readReport(world.client, 1, 'losses'));
      return Object.fromEntries(losses!.map(({ partition }) => [`loss ${partition}`, 'reported']));
    };
    return { ...on(world, (terminal, dryRun) => samsa.acceptLoss(terminal, [], { yes: true, dryRun })), otherState };
  },

  'mirror start': async () => {
    const { world, old, fresh } = await sites();
    const flags = { from: `node${old.id}:9092`, acls: true, schemas: true, check: true };
    const stage = at(world, fresh, (terminal, dryRun) => samsa.startMirror(terminal, 'old', { ...flags, dryRun }));
    return { ...stage, copiesInBackground: true };
  },

  'mirror stop': async () => {
    const { world, fresh } = await mirrored();
    return at(world, fresh, (terminal, dryRun) => samsa.stopMirror(terminal, 'old', { dryRun }));
  },

  'mirror promote, while a producer writes for 22 more seconds': async () => {
    const { world, fresh, write } = await mirrored();
    for (let second = 0; second < 22; second++) world.time.after(1000 * second, () => void write(`${second}`));
    const stage = at(world, fresh, (terminal, dryRun) => samsa.promoteMirror(terminal, 'old', { idle: 2, dryRun }));
    return { ...stage, settleMs: 20_000 };
  },

  'mirror promote --force': async () => {
    const { world, fresh } = await mirrored();
    return at(world, fresh, (terminal, dryRun) => samsa.promoteMirror(terminal, 'old', { force: true, dryRun }));
  },

  'mirror promote --force, of a stopped mirror': async () => {
    const { world, fresh } = await mirrored();
    await world.finish(stopMirror(fresh.cluster, 'old'));
    return at(world, fresh, (terminal, dryRun) => samsa.promoteMirror(terminal, 'old', { force: true, dryRun }));
  },

  'queue retry --all': async () => {
    const world = new Sites(1);
    const site = await world.open();
    await world.createQueue(site);
    for (const job of ['a', 'b', 'c']) await world.finish(site.jobs.add(job));
    await world.work(site, () => 'reject');

    const stage = at(world, site, (terminal, dryRun) =>
      dryRun
        ? samsa.showDeadLetters(terminal, 'jobs', {})
        : samsa.retryDeadLetters(terminal, 'jobs', [], { all: true }),
    );
    return {
      ...stage,
      otherState: async () => ({ 'dead letters': `${(await site.jobs.deadLetters()).length}` }),
      readRecords: async () => ({ 'received jobs': (await world.work(site)).join() }),
    };
  },

  'group delete, of a queue with a pending retry': async () => {
    const world = new Sites(1);
    const site = await world.open();
    await world.createQueue(site);
    await world.finish(site.jobs.add('a'));
    await world.work(site, () => 3_600_000);

    // The list of topics shows the retry topic, which the plan of a deleted queue does not.
    return at(world, site, async (terminal, dryRun) => {
      if (!dryRun) return samsa.deleteGroups(terminal, ['jobs'], {});
      for (const { name } of (await terminal.cluster.metadata(null)).topics) terminal.output.line(`${name}`);
    });
  },

  backup: async () => {
    const { world, old, fresh } = await sites();
    const stage = at(world, old, async ({ cluster, watch, output }, dryRun) => {
      if (dryRun) output.line(`${(await backupFindings(cluster, [old.id], 5000)).length} backups in the health report`);
      else await takeBackup(cluster, watch(world.bucket), { signal });
    });
    // A rerun may add a second backup, so compare what the latest one would restore.
    const otherState = async () => {
      const restored = await restore(fresh.cluster, world.bucket, { signal, dryRun: true }).catch(() => undefined);
      return { restorable: JSON.stringify([restored?.topics, restored?.groups]) };
    };
    return { ...stage, otherState };
  },

  'backup prune': async () => {
    const { world, old, write } = await sites();
    for (const value of ['a', 'b', 'c']) {
      await world.finish(write(value));
      await world.backUp(old, { full: true, topics: [ORDERS] });
      await world.run(1000);
    }
    const stage = at(world, old, async ({ watch, output }, dryRun) => {
      const { deleted, deletedSegments } = await prune(watch(world.bucket), { signal, keep: 1, dryRun });
      output.line(`${deleted.length} backups, ${deletedSegments} segments`);
    });
    const otherState = async () => ({
      ...Object.fromEntries([...world.store.objects.keys()].map((key) => [`object ${key}`, 'stored'])),
      ...Object.fromEntries((await listBackups(world.bucket)).map(({ id }) => [`backup ${id}`, 'listed'])),
      damaged: JSON.stringify((await verify(world.bucket, { signal })).damaged),
    });
    return { ...stage, otherState, otherWarnings: async () => (await verify(world.bucket, { signal })).warnings };
  },

  restore: async () => {
    const { world, old, fresh } = await sites();
    await world.backUp(old);
    return at(world, fresh, ({ cluster }, dryRun) => restore(cluster, world.bucket, { signal, dryRun }));
  },
};
