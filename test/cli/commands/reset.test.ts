import { expect, test } from 'vitest';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { GroupMember } from '../../../src/client/groups/group-member.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startBroker } from '../../../src/index.ts';
import { cli } from './support.ts';

const HOUR_MS = 3_600_000;
const TOPICS = ['orders', 'refunds'];

/** A consumer subscribes to `orders` and `refunds`, and has committed only in `orders`. */
async function started(protocol: string) {
  const broker = await startBroker({
    topics: { orders: 1, refunds: 1 },
    configs: { 'http.listeners': 'http://127.0.0.1:0' },
  });
  const samsa = (line: string) => cli(broker.port, line.split(' '));
  const nowMs = Date.now();
  for (const topic of TOPICS) {
    for (const age of [3, 3, 1]) {
      await broker.produce(topic, { value: `${topic}-${age}h`, timestamp: nowMs - age * HOUR_MS });
    }
  }
  await samsa('group reset billing -t orders --to latest');

  const stopping = new AbortController();
  const properties = new Map([
    ['bootstrap.servers', broker.bootstrapServers],
    ['group.protocol', protocol],
  ]);
  const cluster = new Cluster(
    clientConfig(properties, () => ''),
    { clock: new SystemClock(), random: systemRandom },
  );
  const member = new GroupMember(cluster, { groupId: 'billing', topics: async () => TOPICS });
  const consumer = member
    .run({ revoke: async () => [], async assign() {} }, stopping.signal)
    .finally(() => cluster.close());
  await expect.poll(async () => (await samsa('group describe billing')).stdout).toContain('orders 0; refunds 0');
  const stop = async (): Promise<void> => {
    stopping.abort();
    await consumer;
    expect((await samsa('group describe billing')).stdout).not.toContain('refunds');
  };
  const consume = `consume orders refunds -G billing -X group.protocol=${protocol} -o latest`;
  const read = async () => (await samsa(`${consume} -e`)).stdout.trim().split('\n').sort();
  return { broker, samsa, stop, read, [Symbol.asyncDispose]: () => broker.close() };
}

test.each(['classic', 'consumer'])('the CLI names every topic of a %s group for its reset', async (protocol) => {
  await using group = await started(protocol);
  const { stdout, stderr } = await group.samsa('group reset billing --to 2h --dry-run');
  expect(stdout).toContain('2 partitions in orders, refunds');
  expect(stderr).toContain('The group skips 2 offsets');

  const refused = await group.samsa('group reset billing --to 2h');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('NON_EMPTY_GROUP') });
  await group.stop();
  const [topics] = /--topic .*/.exec(refused.stderr)!;
  expect(await group.samsa(`group reset billing --to 2h ${topics}`)).toMatchObject({ code: 0 });
  expect(await group.read()).toEqual(['orders-1h', 'refunds-1h']);
});

test.each(['classic', 'consumer'])(
  'a plan keeps the topics of %s members that have stopped since',
  async (protocol) => {
    await using group = await started(protocol);
    const reset = (body: object) =>
      fetch(`${group.broker.httpUrl}/groups/billing/offsets`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ to: '2h', ...body }),
      });
    const { plan } = Object(await (await reset({ preview: true })).json());
    expect((await reset({ plan: plan.id })).status).toBe(409);

    await group.stop();
    expect((await reset({ plan: plan.id })).status).toBe(200);
    expect(await group.read()).toEqual(['orders-1h', 'refunds-1h']);
  },
);

test('a reset says which topics it covers if the consumers have stopped before its preview', async () => {
  await using group = await started('classic');
  const warning = 'only the topics in which it has committed are reset: orders.';
  expect((await group.samsa('group reset billing --to 2h --dry-run')).stderr).not.toContain('has no members');

  await group.stop();
  expect((await group.samsa('group reset billing --to 2h --dry-run')).stderr).toContain(warning);
  expect(await group.samsa('group reset billing --to 2h')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(warning),
  });
  expect((await group.samsa('group reset billing --to 2h -t refunds')).stderr).not.toContain('has no members');
  expect(await group.read()).toEqual(['orders-1h', 'refunds-1h']);
});

test('the dry run of delete-offsets reports a missing group, and a topic that is still read', async () => {
  await using group = await started('classic');
  const missing = await group.samsa('group delete-offsets typo -t orders --dry-run');
  expect(missing).toMatchObject({ code: 1, stderr: expect.stringContaining('GROUP_ID_NOT_FOUND') });

  const dryRun = () => group.samsa('group delete-offsets billing -t orders --dry-run');
  expect((await dryRun()).stderr).toContain('members that read orders');
  await group.stop();
  expect((await dryRun()).stderr).not.toContain('members');
});

test('the preview of a reset names a partition without a leader', async () => {
  await using broker = await startBroker({ topics: { orders: 2 } });
  broker.faults.inject({ api: 'ListOffsets', topic: 'orders', partition: 1, error: 'LEADER_NOT_AVAILABLE' });
  const { stderr } = await cli(broker.port, 'group reset g -t orders --to latest --dry-run'.split(' '));
  expect(stderr).toContain('no leader is available for orders-1\n');
});
