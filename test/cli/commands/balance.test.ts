import { expect, onTestFinished, test } from 'vitest';
import { updateFeaturesRequest, updateFeaturesResponse } from '../../../protocol/schema/57-update-features.ts';
import { listReassignments } from '../../../src/admin/replicas.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startCluster } from '../../../src/index.ts';
import { reassign } from '../../support/reassign.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { type CliOptions, cli } from './support.ts';

/**
 * Starts four brokers, of which the first three are voters, and places every partition of `orders` on the brokers
 * listed in `replicas`.
 */
async function lopsided(replicas: number[], configs = {}) {
  const cluster = await startCluster({ brokers: 4, configs });
  const { address } = cluster.brokers[0]!;
  const config = clientConfig(new Map([['bootstrap.servers', address]]), () => '');
  const client = new Cluster(config, { clock: new SystemClock(), random: systemRandom });
  onTestFinished(async () => {
    client.close();
    await cluster.close();
  });
  const samsa = (line: string, options?: CliOptions) => cli(Number(address.split(':')[1]), line.split(' '), options);
  const partitions = async () => (await client.topic('orders')).partitions;
  const moving = async () => (await listReassignments(client)).length;
  const until = (check: () => Promise<void>) => cluster.waitFor(check, POLL_TIMEOUT_MS);
  await samsa(`topic create orders -p 8 -r ${replicas.length}`);
  const indexes = [0, 1, 2, 3, 4, 5, 6, 7];
  await reassign(
    client,
    'orders',
    indexes.map((partitionIndex) => ({ partitionIndex, replicas })),
  );
  await until(async () => expect(await moving()).toBe(0));
  const throttles = async () =>
    `${(await samsa('config get topic orders')).stdout}${(await samsa('config get broker 1')).stdout}`.match(
      /\S+\.throttled\.\S+/g,
    ) ?? [];
  const values = async () => (await samsa('consume orders -o earliest -e')).stdout.split('\n').filter(Boolean).sort();
  return { cluster, client, samsa, partitions, moving, until, throttles, values, indexes };
}

test('cluster balance prints its plan and distributes replicas and leaders evenly, and a second run changes nothing', async () => {
  const { cluster, samsa, partitions, until, throttles, values, indexes } = await lopsided([1, 2]);
  await cluster.produce(
    'orders',
    indexes.map((partition) => ({ partition, value: `${partition}` })),
  );
  expect(await samsa('cluster balance --throttle fast')).toMatchObject({ code: 2 });
  const { stdout } = await samsa('cluster balance --dry-run --sample 10ms');
  expect(stdout).toMatch(/^orders-\d +1,2 +\d,\d +\d+ +uneven replicas$/m);
  expect(stdout).toMatch(/^Broker 4: 0 → 4 replicas, 0 → 2 leaders, 0 \w+ → [\d.]+ \w+$/m);
  expect((await partitions()).map(({ replicaNodes }) => replicaNodes.join())).toEqual(indexes.map(() => '1,2'));

  expect(await samsa('cluster balance --sample 0')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/moved (\d) of \1,/),
  });
  await until(async () => {
    const now = await partitions();
    expect(now.map(({ leaderId }) => leaderId).sort()).toEqual([1, 1, 2, 2, 3, 3, 4, 4]);
    expect(
      now
        .flatMap(({ isrNodes }) => isrNodes)
        .sort()
        .join(''),
    ).toBe('1111222233334444');
  });
  expect(await values()).toEqual(indexes.map(String));
  expect(await throttles()).toEqual([]);
  expect((await samsa('cluster balance --sample 0')).stdout).toBe('nothing to move\n');
});

test('throttled reassignments are cancelled by a signal or by --stop', { tags: ['long'] }, async () => {
  const { cluster, samsa, moving, until, throttles, indexes } = await lopsided([1], {
    'replica.fetch.max.bytes': 1024,
  });
  for (let round = 0; round < 20; round++) {
    await cluster.produce(
      'orders',
      indexes.map((partition) => ({ partition, value: systemRandom.bytes(2000) })),
    );
  }
  for (const way of ['signal', '--stop']) {
    const stop = new AbortController();
    const running = samsa('cluster balance --throttle 1 --sample 0', { signal: stop.signal });
    await until(async () => expect(await moving()).toBe(6));
    expect(await throttles()).toEqual(
      expect.arrayContaining([
        'leader.replication.throttled.rate=1',
        expect.stringMatching(/^follower.*replicas=\d:[234],/),
      ]),
    );
    if (way === '--stop') expect((await samsa('cluster balance --stop')).stdout).toContain('cancelled 6 moves');
    else stop.abort();
    const stderr = expect.stringContaining(way === 'signal' ? 'stopped' : 'was cancelled or changed');
    expect(await running).toMatchObject({ code: 1, stderr });
    expect(await moving()).toBe(0);
    expect(await throttles()).toEqual([]);
  }
});

test('cluster remove moves all replicas off a broker, can be resumed, and refuses if the broker cannot be removed', async () => {
  const { cluster, samsa, partitions, values, indexes } = await lopsided([4, 1]);
  await cluster.produce(
    'orders',
    indexes.map((partition) => ({ partition, value: `${partition}` })),
  );
  const holders = async () => (await partitions()).flatMap(({ replicaNodes }) => replicaNodes);
  expect(await samsa('cluster remove 3')).toMatchObject({ code: 1, stderr: expect.stringContaining('are static') });
  await samsa('topic create wide -p 1 -r 4');
  expect(await samsa('cluster remove 4')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('replicas of wide'),
  });
  await samsa('topic delete wide --yes');
  expect((await samsa('cluster remove 4 --dry-run')).stdout).toContain('8 reassignments');
  expect(await holders()).toContain(4);

  expect((await samsa('cluster remove 4 --no-wait')).stdout).toContain('can be shut down');
  expect(await holders()).not.toContain(4);
  // Creating this topic puts replicas on broker 4 again. They are moved to other brokers after broker 4 has shut down.
  await samsa('topic create late -p 4 -r 3');
  await cluster.stop(4);
  expect(await samsa('cluster remove 4')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('node 4 is removed'),
  });
  const { nodes } = await cluster.waitFor(async () => {
    const described = JSON.parse((await samsa('cluster --json')).stdout);
    expect(described.nodes).toMatchObject([{ node: 1 }, { node: 2 }, { node: 3 }]);
    return described;
  }, POLL_TIMEOUT_MS);
  expect(nodes.reduce((sum: number, { replicas }: { replicas: number }) => sum + replicas, 0)).toBe(16 + 12);
  expect(await values()).toEqual(indexes.map(String));
  expect(await samsa('cluster remove 4')).toMatchObject({ code: 0, stdout: '✓ the cluster has no node 4\n' });
});

test('cluster remove removes a voter from the quorum under load and waits for the node to shut down', {
  tags: ['long'],
}, async () => {
  const { cluster, client, samsa, until, values } = await lopsided([3, 1]);
  const featureUpdates = [{ feature: 'kraft.version', maxVersionLevel: 1, upgradeType: 1 }];
  await until(async () => {
    const link = await client.any();
    const response = await link.send([updateFeaturesRequest, updateFeaturesResponse], {
      timeoutMs: 5000,
      featureUpdates,
    });
    expect(response).toMatchObject({ errorCode: 0 });
  });
  await until(async () =>
    expect((await samsa('cluster remove 3 --dry-run')).stdout).toContain('node 3 leaves the quorum'),
  );
  let stopped: Promise<void> | undefined;
  const onOutput = (text: string): void => {
    if (text.includes('can be shut down')) stopped ??= cluster.stop(3);
  };
  let isDone = false;
  const removal = samsa('cluster remove 3', { onOutput }).finally(() => {
    isDone = true;
  });
  const sent: string[] = [];
  for (let at = 0; !isDone && at < 2000; at++) {
    await cluster.produce('orders', { partition: at % 8, value: `${at}` });
    sent.push(`${at}`);
  }
  expect(await removal).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/left the quorum.*can be shut down.*removed/s),
  });
  await stopped;
  const { replicas } = JSON.parse((await samsa('cluster quorum --json')).stdout);
  const voters = replicas.filter(({ role }: { role: string }) => role !== 'observer');
  expect(voters.map(({ node }: { node: number }) => node).sort()).toEqual([1, 2]);
  expect([...new Set(await values())]).toEqual(sent.sort());
});
