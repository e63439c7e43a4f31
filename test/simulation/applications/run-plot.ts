import { Violation } from '../../broker/raft/simulation/safety.ts';
import { BrokerCluster, UNFLUSHED } from '../broker-cluster.ts';
import { Application } from './application.ts';
import { judge } from './judge.ts';
import { PLOTS } from './plots.ts';
import { readStatements } from './statements.ts';

const JUDGE_EVERY_MS = 45_000;
const MAX_RUN_MS = 30 * 60_000;
const SETTINGS = {
  ...UNFLUSHED,
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
  'auto.create.topics.enable': 'false',
  'auto.leader.rebalance.enable': 'false',
};

let loading: Promise<void> | undefined;

/** The first scrape of a process imports a module, and virtual time does not wait for imports. */
async function loadMetrics(): Promise<void> {
  const world = new BrokerCluster(0);
  await world.boot([1], [1], SETTINGS);
  await world.metric('kafka_brokers');
}

/** Runs a plot with a random cluster and random habits. Its `Violation` has the first breach of each rule. */
export async function runPlot(seed: number, plot: string): Promise<void> {
  loading ??= loadMetrics();
  await loading;

  const world = new BrokerCluster(seed);
  await world.boot(world.chance(0.25) ? [1, 2, 3] : [1], [1], SETTINGS);
  // The steps may have any phase against the samples.
  await world.run(world.count(0, 10_000));

  const app = new Application(world);
  app.protocol = world.pick(['classic', 'classic', 'consumer', 'manual'] as const)!;
  app.commitsPositions = world.chance(0.5);
  app.commitEveryMs = world.pick([5000, 5000, 5000, 15_000, 45_000])!;
  world.tell(`${plot}: ${app.protocol}, commits every ${app.commitEveryMs} ms`);

  const breaches = new Map<string, string>();
  const examine = async (): Promise<void> => {
    const said = await readStatements(app);
    if (said === undefined) return;
    world.tell(`lag ${said.progress.lag}, ${said.outlook}; ${said.findings.map(({ text }) => text).join(' ')}`);
    for (const breach of judge(app, said)) {
      world.tell(breach);
      const [rule = ''] = breach.split(':');
      if (!breaches.has(rule)) breaches.set(rule, breach);
    }
  };

  const run = async (seconds: number): Promise<void> => {
    const endMs = app.nowMs + 1000 * seconds;
    for (let judgedMs = app.nowMs; app.nowMs < endMs;) {
      await app.step();
      if (app.nowMs >= endMs || app.nowMs - judgedMs < JUDGE_EVERY_MS) continue;
      await examine();
      judgedMs = app.nowMs;
    }
    await examine();
  };

  await world.settled(plot, PLOTS[plot]!({ app, run }), MAX_RUN_MS);
  if (breaches.size > 0) throw new Violation([plot, ...breaches.values()].join('\n  '));
}
