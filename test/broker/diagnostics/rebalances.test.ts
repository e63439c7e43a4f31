/** What the CLI, metrics and findings say about a member that keeps leaving its group. */
import { expect, test } from 'vitest';
import { writeSubscription } from '../../../src/client/groups/consumer-protocol.ts';
import { cli } from '../../cli/commands/support.ts';
import * as apis from '../../support/apis.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const groupId = 'shipper';
/** Too long for the memberships to count as those of a crashing client. */
const POLL_INTERVAL_MS = 30_000;

/** Starts a classic consumer that, like librdkafka, gives no reason when it leaves. */
async function start() {
  const clock: StoppedClock = new StoppedClock();
  const { broker, connect, port } = await startTestBroker({}, undefined, [], { clock });
  const client = await connect();
  await client.request(apis.findCoordinator, 3, { key: groupId });

  const join = async () => {
    const timeouts = { sessionTimeoutMs: 45_000, rebalanceTimeoutMs: POLL_INTERVAL_MS };
    const protocols = [{ name: 'range', metadata: writeSubscription([]) }];
    const request = { groupId, ...timeouts, protocolType: 'consumer', protocols };
    const { memberId, generationId } = await client.request(apis.joinGroup, 3, request, 'shipper-2');
    await client.request(apis.syncGroup, 2, { groupId, memberId, generationId }, 'shipper-2');
    return memberId;
  };
  let memberId = await join();
  const rejoinAfter = async (pauseMs: number) => {
    await clock.advance(pauseMs);
    await client.request(apis.leaveGroup, 1, { groupId, memberId }, 'shipper-2');
    memberId = await join();
  };
  const describe = async () => (await cli(port, ['group', 'describe', groupId])).stdout;
  return { broker, rejoinAfter, describe };
}

test('a member that keeps exceeding its poll interval is named, and its group is not called stable', async () => {
  const { broker, rejoinAfter, describe } = await start();
  for (let times = 0; times < 3; times++) await rejoinAfter(POLL_INTERVAL_MS);

  const output = await describe();
  expect(output).toContain('classic  Unstable');
  expect(output).toContain(
    '7 rebalances in 2 minutes; the last 1 second ago, because shipper-2 probably exceeded its poll interval and then rejoined',
  );
  expect(await broker.diagnostics.findings()).toMatchObject([
    { code: 'slow-handler', status: 'warning', text: expect.stringContaining('3 times in a row') },
  ]);
  const counter = (await broker.metrics()).find(({ name }) => name === 'samsa_group_rebalances_total');
  expect([...(counter?.samples ?? [])]).toEqual([{ labels: { consumergroup: groupId }, value: 7 }]);
});

test('a member that leaves at other times is not accused', async () => {
  const { broker, rejoinAfter, describe } = await start();
  for (const pauseMs of [POLL_INTERVAL_MS, POLL_INTERVAL_MS, 21_000]) await rejoinAfter(pauseMs);

  const output = await describe();
  expect(output).toContain('classic  Stable');
  expect(output).toContain('because shipper-2 joined\n');
  expect(await broker.diagnostics.findings()).not.toContainEqual(expect.objectContaining({ status: 'warning' }));
});
