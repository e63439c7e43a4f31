/**
 * Runs the `samsa` commands for reassignments, elections, controllers, features, throttles and bulk topic changes
 * against a Samsa cluster and an Apache Kafka cluster. Apache Kafka's tools verify each effect. `npm run test:compat --
 * operations --full`.
 *
 *   --brokers samsa,kafka    the kinds of clusters
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, describe } from 'vitest';
import { kindOf } from '../harness/broker-process.ts';
import { Cluster } from '../harness/cluster.ts';
import { exec, samsaCommand } from '../harness/commands.ts';
import { featureRelease } from '../harness/install.ts';
import { startToolbox, type Toolbox } from '../harness/java/toolbox.ts';
import { step, suiteOptions } from '../harness/suite.ts';
import { until } from '../harness/wait.ts';
import { toolOutput } from './support.ts';

const options = suiteOptions({ brokers: { type: 'string', default: 'samsa,kafka' } });
const limitMs = 90_000;
const settings = [
  // Limits each fetch to one batch, so that even a small throttled reassignment stays in progress.
  'replica.fetch.max.bytes=1024',
  'auto.leader.rebalance.enable=false',
  'offsets.topic.num.partitions=1',
  // In Apache Kafka, a throttled follower waits out this backoff even if the throttle rate has been raised in the
  // meantime, so keep it short.
  'replica.fetch.backoff.ms=100',
];

let tools: Toolbox;
let cluster: Cluster;
const tool = (line: string, input?: string) => toolOutput(tools, line, input);
const describing = (topic: string) => `kafka-topics --describe --topic ${topic}`;
const configsOf = (entity: string) => `kafka-configs --describe --entity-type ${entity}`;
// Without `--timeout`, the console producer waits a second for more input before it sends each record.
const eachAlone = '--sync --timeout 0 --request-required-acks all --message-send-max-retries 1';
const write = (topic: string, lines: string[]) =>
  tool(`kafka-console-producer --topic ${topic} ${eachAlone}`, `${lines.join('\n')}\n`);

beforeAll(() => {
  tools = startToolbox();
});
afterAll(() => tools.end());

describe.each(options.brokers.split(',').map(kindOf))('%s', (kind) => {
  beforeAll(async () => {
    cluster = new Cluster({ tools, settings, release: '4.3' });
    // Node 1 is initially the only voter, so that stopping the other two does not break the quorum.
    await cluster.start(kind);
    for (const _ of [2, 3]) await cluster.add(kind);
    tools.connect({ address: cluster.node(1).address });
    await until(
      'three brokers',
      async () => {
        const { brokers }: { brokers: unknown[] } = JSON.parse((await samsa('cluster --json')).out);
        return brokers.length === 3;
      },
      limitMs,
    );
  });
  afterAll(() => cluster.end());

  step('topics matching a pattern gain replicas while a producer writes, and min.insync.replicas follows', async () => {
    await tool('kafka-topics --create --topic orders --replica-assignment 1 --config min.insync.replicas=2');
    await tool('kafka-topics --create --topic orders-eu --replica-assignment 1,1');
    await write(
      'orders',
      Array.from({ length: 30 }, () => randomBytes(1500).toString('base64')),
    );
    const change = 'topic alter orders* -r 3 -p 2 -c retention.ms=86400000';
    await ok(`${change} --dry-run`);
    assert.match(await tool(describing('orders')), /PartitionCount: 1\s+ReplicationFactor: 1/);
    const running = samsa(`${change} --throttle 1`);
    await waitForOutput('kafka-reassign-partitions --list', /orders-0: replicas: \d,\d,\d\. adding: \d,\d\./);
    const moves = await json<{ topic: string; bytes: number; copied: number }[]>('cluster moves');
    const listed = moves.find(({ topic }) => topic === 'orders');
    assert.ok(listed && listed.bytes > 2 * 30 * 2000 && listed.copied < listed.bytes, JSON.stringify(listed));
    await waitForOutput(configsOf('brokers --entity-name 2'), /follower.replication.throttled.rate=1 /);
    const { brokers } = await json<{ brokers: { broker: number; follower: number }[] }>('cluster throttle');
    assert.equal(brokers.find(({ broker }) => broker === 2)?.follower, 1);
    // Write a record during the reassignment, while only one replica is in sync.
    await write('orders', ['while it moves']);
    await ok('cluster throttle set 100MB');
    assert.equal((await running).code, 0, (await running).err);
    for (const topic of ['orders', 'orders-eu']) {
      await waitForOutput(describing(topic), /Partition: 0\s.*Isr: \d,\d,\d\s[\s\S]*Partition: 1\s.*Isr: \d,\d,\d\s/);
      await waitForOutput(describing(topic), /retention.ms=86400000/);
      await waitForOutput(configsOf(`topics --entity-name ${topic} --all`), /^ *min.insync.replicas=2 /m);
    }
    await waitForOutput('kafka-get-offsets --topic orders --partitions 0', /orders:0:31/);
    await ok('topic alter orders* -r 1');
    await waitForOutput(describing('orders'), /ReplicationFactor: 1\s.*min.insync.replicas=1/);
  });

  step(
    'a reassignment from a kafka-reassign-partitions file completes, and one started by that tool is cancelled',
    async () => {
      const plan = (name: string, entry: { replicas: number[]; log_dirs?: string[] }) =>
        tools.file(name, { version: 1, partitions: [{ topic: 'orders', partition: 0, ...entry }] });
      const file = plan('plan.json', { replicas: [2], log_dirs: [cluster.node(2).data] });
      await ok(`cluster moves start --file ${file}`);
      await waitForOutput(describing('orders'), /Partition: 0\s+Leader: 2\s+Replicas: 2\s/);
      const slow = plan('slow.json', { replicas: [3] });
      await tool(`kafka-reassign-partitions --execute --throttle 1 --reassignment-json-file ${slow}`);
      assert.equal((await json<{ moves: unknown[] }>('cluster moves cancel orders* --dry-run')).moves.length, 1);
      assert.match(await tool('kafka-reassign-partitions --list'), /orders-0: replicas: 3,2/);
      await ok('cluster moves cancel orders*');
      await waitForOutput('kafka-reassign-partitions --list', /No partition reassignments found/);
      await waitForOutput(describing('orders'), /^(?!.*throttled)[\s\S]*Partition: 0\s+Leader: 2\s+Replicas: 2\s/);
    },
  );

  step('throttles are set and removed', async () => {
    await ok('cluster throttle set 1MB --topic orders-*');
    await waitForOutput(configsOf('brokers --entity-name 3'), /leader.replication.throttled.rate=1048576/);
    await waitForOutput(describing('orders-eu'), /follower.replication.throttled.replicas=\*/);
    await ok('cluster throttle remove');
    await waitForOutput(configsOf('brokers --entity-name 3'), /^(?![\s\S]*throttled)/);
    await waitForOutput(describing('orders-eu'), /^(?!.*throttled)/);
  });

  step('unclean and preferred leader elections change the leader', async () => {
    await tool('kafka-topics --create --topic thin --replica-assignment 2:3');
    await cluster.node(3).stop();
    await waitForOutput(describing('thin'), /Leader: 2\s.*Isr: 2\s/);
    await cluster.node(2).stop();
    await cluster.node(3).start();
    await until('broker 3', async () => (await samsa('cluster elect thin --unclean --dry-run')).code === 0, limitMs);
    assert.equal((await samsa('cluster elect thin --unclean')).code, 2);
    assert.match(await tool(describing('thin')), /Leader: none/);
    await ok('cluster elect thin --unclean --yes');
    await waitForOutput(describing('thin'), /Leader: 3\s/);
    await cluster.node(2).start();
    await waitForOutput(describing('thin'), /Leader: 3\s.*Isr: \d,\d\s/);
    await ok('cluster elect th*');
    await waitForOutput(describing('thin'), /Leader: 2\s/);
  });

  step('controllers are added and removed', async () => {
    const voters = async () => /CurrentVoters:(.*)/.exec(await tool('kafka-metadata-quorum describe --status'))![1]!;
    const ids = async () => [...(await voters()).matchAll(/"id": (\d)/g)].map(([, id]) => Number(id)).sort();
    await ok('cluster controllers add 2 --dry-run');
    assert.deepEqual(await ids(), [1]);
    await ok('cluster controllers add 2');
    await ok(`cluster controllers add 3 ${cluster.node(3).controllerAddress}`);
    assert.deepEqual(await ids(), [1, 2, 3]);
    assert.ok((await voters()).includes(`CONTROLLER://${cluster.node(2).controllerAddress}`));
    await ok('cluster controllers remove 2');
    assert.deepEqual(await ids(), [1, 3]);
    const votes = async () =>
      (await json<{ isVoter: boolean }[]>('cluster controllers')).map(({ isVoter }) => isVoter).join();
    await until('a controller without a vote', async () => (await votes()) === 'true,false,true', limitMs);
  });

  step('features are downgraded, then upgraded to a release', async () => {
    const level = (feature: string, wanted: string) =>
      waitForOutput('kafka-features describe', new RegExp(`Feature: ${feature}\\s.*FinalizedVersionLevel: ${wanted}`));
    await ok('cluster features downgrade streams.version=0');
    await level('streams.version', '0');
    await ok(`cluster features upgrade --release ${featureRelease} --dry-run`);
    assert.match(await tool('kafka-features describe'), /FinalizedVersionLevel: 4\.3-/);
    await ok(`cluster features upgrade --release ${featureRelease}`);
    const mapping = await tool(`kafka-features version-mapping --release-version ${featureRelease}`);
    const [, wanted] = /metadata.version=(\d+)/.exec(mapping)!;
    await level('metadata.version', `${featureRelease}-`);
    for (const [, feature, number] of mapping.matchAll(/^([a-z.]+)=(\d+)$/gm)) await level(feature!, number!);
    const features = await json<{ feature: string; level: number }[]>('cluster features');
    assert.equal(features.find(({ feature }) => feature === 'metadata.version')?.level, Number(wanted));
    assert.match((await samsa('cluster features downgrade --release 4.3')).err, /INVALID_UPDATE_VERSION/);
  });
});

function samsa(line: string) {
  return exec(samsaCommand(...line.split(' '), '-b', cluster.node(1).address), { timeoutMs: 2 * limitMs });
}

async function ok(line: string) {
  const { code, out, err } = await samsa(line);
  assert.equal(code, 0, `samsa ${line}: ${err}`);
  return out;
}

async function json<T>(line: string): Promise<T> {
  return JSON.parse(await ok(`${line} --json`));
}

/** Reruns a tool until its output matches, since brokers apply a change shortly after the controller does. */
async function waitForOutput(line: string, pattern: RegExp) {
  let last = '';
  const matches = async () => {
    const { code, out, err } = await tools.run(line, { isPrivate: true });
    last = out + err;
    return code === 0 && pattern.test(out);
  };
  await until(`${line} to print ${pattern}`, matches, limitMs).catch((failure) =>
    assert.fail(`${failure.message}: ${last}`),
  );
}
