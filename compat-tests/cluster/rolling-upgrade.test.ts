/**
 * Upgrades three nodes from each earlier build, one node at a time. Builds differ in what they keep in a metadata
 * snapshot, so the cluster first loses power, and the old nodes then write snapshots while a new one runs. One node is
 * rolled back, too. After each stage, a queue must deliver a job from every partition, and the exactly-once
 * applications of `copiers.ts` must have processed each record once.
 *
 *   --from COMMIT  upgrades only from this commit
 *   --to COMMIT    upgrades to an earlier commit, to show that the suite finds its bugs
 */
import { appendFileSync } from 'node:fs';
import { type Queue, queue } from 'samsa-kafka/queue';
import { afterAll, describe } from 'vitest';
import { Copiers } from '../features/transactions/copiers.ts';
import { Cluster } from '../harness/cluster.ts';
import { outputOf, samsaCommand } from '../harness/commands.ts';
import { buildOf } from '../harness/earlier-builds.ts';
import { fresh } from '../harness/random.ts';
import { step, suiteOptions } from '../harness/suite.ts';
import { eventually, until } from '../harness/wait.ts';

const EARLIER_BUILDS = ['b65515249', '9a3a091c8'];
const JOB_PARTITIONS = 12;

const options = suiteOptions({ from: { type: 'string' }, to: { type: 'string' } });
const settings = [
  'group.min.session.timeout.ms=1000',
  'offsets.topic.num.partitions=3',
  'transaction.state.log.num.partitions=3',
  'share.coordinator.state.topic.num.partitions=6',
];

describe.each(options.from === undefined ? EARLIER_BUILDS : [options.from])('from %s', (commit) => {
  const earlier = buildOf(commit);
  const later = options.to === undefined ? undefined : buildOf(options.to);
  const cluster = new Cluster({ settings, checkout: earlier });
  const samsa = (args: string[], input?: string) => outputOf(samsaCommand(...args, '-b', cluster.address), { input });
  const untilHealthy = () => eventually(() => samsa(['cluster']));
  const waitingJobs = new Set<string>();
  let copiers: Copiers;
  let jobs: Queue;
  let stage = 0;

  afterAll(async () => {
    await copiers?.end();
    await jobs?.close();
    await cluster.end();
  });

  async function restart(id: number, checkout: string | undefined): Promise<void> {
    const node = cluster.node(id);
    await node.stop();
    node.checkout = checkout;
    await node.start();
    await untilHealthy();
  }

  /** A node writes a snapshot only if the metadata has changed. */
  async function nextSnapshot(id: number): Promise<void> {
    const node = cluster.node(id);
    const { length } = node.log;
    await until(`a snapshot of ${node.name}`, async () => {
      await samsa(['topic', 'create', fresh('change')]);
      return node.log.includes('wrote a snapshot of the metadata', length);
    });
  }

  async function expectProgress(): Promise<void> {
    // Spread the leaders over all nodes again, so that leaders and coordinators of different builds meet.
    await samsa(['cluster', 'elect', '--yes']);
    stage++;
    for (let partition = 0; partition < JOB_PARTITIONS; partition++) {
      const job = `stage ${stage}, partition ${partition}`;
      waitingJobs.add(job);
      await samsa(['produce', 'jobs', '--partition', `${partition}`], job);
    }
    await until('every job', () => waitingJobs.size === 0).catch(() => {
      throw new Error(`never delivered: ${[...waitingJobs].join('; ')}`);
    });
    await copiers.round();
  }

  step('the earlier build runs the applications', async () => {
    await cluster.start('samsa', 'samsa', 'samsa');
    await untilHealthy();
    await samsa(['topic', 'create', 'jobs', '-p', `${JOB_PARTITIONS}`]);
    jobs = queue('jobs', { brokers: cluster.address.split(',') });
    jobs.process((job) => void waitingJobs.delete(job.text())).on('warning', () => {});
    copiers = new Copiers(cluster.node(1).address);
    await copiers.createTopics(3);
    await expectProgress();
  });

  step('all nodes lose power', async () => {
    await Promise.all(cluster.nodes.map((node) => node.losePower()));
    // By default, a node writes a snapshot every hour.
    for (const id of [2, 3]) {
      appendFileSync(cluster.node(id).properties, 'metadata.log.max.snapshot.interval.ms=2000\n');
    }
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await untilHealthy();
  });

  step('node 1 is upgraded, and the others write snapshots', async () => {
    await restart(1, later);
    for (const id of [2, 3]) await nextSnapshot(id);
  });

  step('node 2 is upgraded', async () => {
    await restart(2, later);
    await expectProgress();
  });

  step('node 2 writes a snapshot, and is rolled back', async () => {
    await nextSnapshot(2);
    await restart(2, earlier);
    await expectProgress();
  });

  step('nodes 2 and 3 are upgraded', async () => {
    for (const id of [2, 3]) await restart(id, later);
    await expectProgress();
    await samsa(['cluster']);
  });
});
