/** What happens to an application. The judge does not know which plot it is watching. */
import type { Application } from './application.ts';

export interface Stage {
  readonly app: Application;
  /** Lets the application run, and judges it meanwhile and at the end. */
  run(seconds: number): Promise<void>;
}

const BACKDATED_MS = 14 * 60_000;

async function begin(
  { app }: Stage,
  { partitions = app.world.count(1, 4), members = app.world.count(1, 2), rate = 2 } = {},
) {
  const orders = await app.createTopic('orders', partitions, rate);
  app.subscribe('orders');
  for (let started = 0; started < Math.min(members, partitions); started++) app.start();
  return orders;
}

function needsMembers(app: Application): void {
  if (app.protocol === 'manual') app.protocol = 'classic';
}

export const PLOTS: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  async 'one slow member'(stage) {
    const { app } = stage;
    const orders = await begin(stage, { partitions: 4, members: 4, rate: app.world.count(8, 16) });
    await stage.run(30);
    const slow = app.world.pick(app.members.filter(({ readings }) => readings.size === 1))!;
    for (const truth of orders) if (slow.readings.has(truth)) truth.rate = 1;
    slow.speed = 0.4;
    app.isCorrect = false;
    app.disturb(`${slow.clientId} slows down`);
    await stage.run(370);
  },

  async 'skewed keys or too few members'(stage) {
    const { app } = stage;
    const orders = await begin(stage, { members: app.world.count(1, 3) });
    await stage.run(30);
    const isSkewed = app.world.chance(0.5);
    if (isSkewed) app.world.pick(orders)!.rate = 12;
    for (const member of app.members) member.speed = member.readings.size * (isSkewed ? 3 : 1);
    app.isCorrect = false;
    app.disturb(isSkewed ? 'one key becomes hot' : 'all members slow down');
    await stage.run(370);
  },

  async 'a new topic or partition'(stage) {
    const { app } = stage;
    needsMembers(app);
    app.commitEveryMs = 5000;
    await begin(stage);
    app.subscribe('orders', 'refunds');
    await stage.run(20);
    if (app.world.chance(0.5)) await app.createTopic('refunds', 1, 0);
    else await app.addPartition('orders', 0);
    await app.produce(app.partitions.slice(-1), () => 1);
    await stage.run(0);
    await stage.run(20);
    app.refresh();
    await stage.run(70);
  },

  async 'an offset expires'(stage) {
    const { app } = stage;
    needsMembers(app);
    app.startsAtLatest = app.world.chance(0.7);
    const truth = app.world.pick(await begin(stage))!;
    await stage.run(20);
    await app.stopAll();
    await stage.run(40);
    if (app.world.chance(0.5)) truth.rate = 0;
    await app.deleteBefore(truth, truth.committed! + app.world.pick([1, 10, truth.end - truth.committed!])!);
    await stage.run(10);
    app.start();
    await stage.run(10);
    await stage.run(30);
    if (app.world.chance(0.5)) return;
    await app.stopAll();
    await app.resetTo(truth, truth.logStart);
    await stage.run(5);
    app.start();
    await stage.run(20);
  },

  async 'a crash before the first commit'(stage) {
    const { app } = stage;
    needsMembers(app);
    app.startsAtLatest = app.world.chance(0.8);
    app.commitEveryMs = 30_000;
    await begin(stage, { members: 1 });
    await stage.run(15);
    await app.stopAll(app.world.pick(['crashes', 'exits without a commit'] as const)!);
    await stage.run(app.world.pick([0, 50])!);
    app.start();
    await stage.run(10);
    await stage.run(70);
  },

  async 'a run stops after a reset'(stage) {
    const { app } = stage;
    needsMembers(app);
    const [truth] = await begin(stage, { partitions: 1, members: 1 });
    await stage.run(20);
    truth!.rate = 0;
    await app.stopAll();
    await stage.run(5);
    await app.resetTo(truth!, app.world.count(0, 9));
    app.commitEveryMs = 60_000;
    for (let runs = app.world.pick([1, 1, 2])!; runs > 0; runs--) {
      app.start();
      await stage.run(10);
      await app.stopAll('exits without a commit');
      await stage.run(30);
    }
  },

  async 'stuck at a record'(stage) {
    const { app } = stage;
    needsMembers(app);
    app.backdatedMs = BACKDATED_MS;
    app.commitsPositions = false;
    app.isCorrect = false;
    app.world.pick(await begin(stage))!.stuckAt = app.world.pick([0, 0, 0, 25])!;
    await stage.run(190);
  },

  async 'a start at the latest offset'(stage) {
    const { app } = stage;
    needsMembers(app);
    app.startsAtLatest = true;
    app.commitsPositions = false;
    app.backdatedMs = 2 * BACKDATED_MS;
    const orders = await begin(stage, { partitions: app.world.count(2, 4) });
    await app.produce(orders, () => 500);
    app.backdatedMs = 0;
    orders[0]!.rate = 0;
    await stage.run(40);
    if (app.world.chance(0.5)) app.start();
    await stage.run(60);
  },

  async 'a slow group that never joins'(stage) {
    const { app } = stage;
    app.protocol = 'manual';
    app.backdatedMs = BACKDATED_MS;
    app.isCorrect = false;
    await begin(stage, { members: 1 });
    app.members[0]!.speed = 1;
    await stage.run(190);
  },

  async 'a move to another topic'(stage) {
    const { app } = stage;
    needsMembers(app);
    app.backdatedMs = BACKDATED_MS;
    app.commitEveryMs = 5000;
    await begin(stage);
    await app.createTopic('orders-v2', 2, 2);
    await stage.run(20);
    app.subscribe('orders-v2');
    await stage.run(180);
  },

  async 'aborted records'(stage) {
    const { app } = stage;
    const truth = app.world.pick(await begin(stage))!;
    await stage.run(15);
    truth.rate = 0;
    await app.transact(truth, 2, 'commit');
    await stage.run(5);
    await app.stopAll();
    await app.transact(truth, app.world.pick([5, 25])!, 'abort');
    if (app.world.chance(0.3)) await app.produce([truth], () => 3);
    if (app.world.chance(0.7)) await stage.run(15);
    await app.deleteBefore(truth, truth.end);
    await stage.run(15);
    app.start();
    await stage.run(20);
  },

  async 'slow polls'(stage) {
    const { app } = stage;
    app.protocol = 'classic';
    await begin(stage, { partitions: 2, members: 2 });
    for (let times = 0; times < 7; times++) {
      await stage.run(10);
      await app.exceedPollInterval(app.members[1]!);
    }
    await stage.run(10);
  },

  async 'offsets that are stored elsewhere'(stage) {
    const { app } = stage;
    needsMembers(app);
    app.commitEveryMs = Number.POSITIVE_INFINITY;
    app.backdatedMs = BACKDATED_MS;
    await begin(stage);
    await stage.run(160);
  },

  async 'a day in production'(stage) {
    const { app } = stage;
    const { world } = app;
    const orders = await begin(stage);
    const events = [
      () => app.members.length < orders.length && app.start(),
      async () => {
        await app.stop(world.pick(app.members)!, world.pick(['shuts down', 'crashes'] as const)!);
        app.start();
      },
      () => app.produce(orders, () => 100).then(() => app.disturb('a burst')),
      () => app.transact(world.pick(orders)!, 3, world.pick(['commit', 'abort'] as const)!),
      () => app.addPartition('orders', 2).then(() => app.refresh()),
      () => app.deleteBefore(orders[0]!, orders[0]!.committed ?? 0),
      () => app.restartBroker(),
    ];
    for (let left = 3; left > 0; left--) {
      await stage.run(world.pick([15, 60])!);
      await world.pick(events)!();
    }
    await stage.run(200);
  },
};
