/** Groups of every temper on four brokers, as their coordinators see them. The long form runs for two hours. */
import { expect, test } from 'vitest';
import { commitOffsets } from '../../src/client/groups/committed-offsets.ts';
import { findGroup } from '../../src/client/groups/groups.ts';
import { progressOf } from '../../src/client/groups/progress.ts';
import { applicationFindings } from '../../src/client/samsa/diagnostics.ts';
import { trafficHistory } from '../../src/client/samsa/traffic.ts';
import { batch, values } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { isLong } from '../support/long.ts';
import { BrokerCluster, imageOf, SOON_MS } from './broker-cluster.ts';

const STEP_S = 5;
const MINUTES = isLong ? 120 : 11;
const FAILOVER_MINUTE = isLong ? 70 : 5;
const PARTITIONS = [0, 1];

/** Records per second in one partition. */
type Rate = (second: number, partition: number) => number;

const GROUPS: Record<string, { readonly written: Rate; readonly capacity: Rate; readonly resetAt?: number }> = {
  steady: { written: () => 2, capacity: () => 9 },
  bursty: { written: (second) => (second % 200 < 30 ? 20 : 0), capacity: () => 4 },
  quiet: { written: (second) => (second % 240 === 0 ? 0.2 : 0), capacity: () => 9 },
  'catching-up': { written: (second) => (second === 0 ? 400 : 2), capacity: () => 4 },
  slow: { written: () => 4, capacity: () => 2 },
  hot: { written: (_, partition) => (partition === 1 ? 6 : 1), capacity: () => 3 },
  stalled: { written: () => 2, capacity: (second) => (second < 60 ? 9 : 0) },
  reset: { written: () => 2, capacity: () => 3, resetAt: 180 },
};

test('only the slow and the hot group fall behind, also after a failover', { tags: ['both'] }, async () => {
  const world = new BrokerCluster(1);
  await world.boot([1, 2, 3, 4], [1, 2, 3], {
    'offsets.topic.num.partitions': '4',
    'auto.leader.rebalance.enable': 'false',
  });
  const names = Object.keys(GROUPS);
  for (const name of names) await world.finish(world.createTopic(world.nodes[0]!, name, 3, {}, PARTITIONS.length));
  await world.run(1000);
  const client = world.newClient();
  const logs = names.flatMap((topic) => PARTITIONS.map((partition) => ({ topic, partition, end: 0, offset: 0 })));

  const produce = async (log: (typeof logs)[number], count: number): Promise<void> => {
    const { leader } = imageOf(world.nodes[0]!).topicsByName.get(log.topic)!.partitions.get(log.partition)!;
    const records = batch(values('v', count), { timestamp: world.time.now() });
    const request = {
      acks: -1,
      timeoutMs: 5000,
      topicData: [{ name: log.topic, partitionData: [{ index: log.partition, records }] }],
    };
    const { responses } = await (await client.broker(leader)).send(api.produce, request, { maxVersion: 12 });
    expect(responses[0]!.partitionResponses[0]).toMatchObject({ errorCode: 0 });
    log.end += count;
  };
  const step = async (groupId: string, second: number): Promise<void> => {
    const { written, capacity, resetAt } = GROUPS[groupId]!;
    const own = logs.filter(({ topic }) => topic === groupId);
    for (const log of own) {
      const count = written(second, log.partition) * STEP_S;
      if (count > 0) await produce(log, count);
      log.offset = second === resetAt ? 0 : Math.min(log.end, log.offset + capacity(second, log.partition) * STEP_S);
    }
    await commitOffsets(client, groupId, own);
  };
  const progress = async (groupId: string) => progressOf(client, await findGroup(client, groupId), true);

  const behindByMinute: string[][] = [];
  let startMs = world.time.monotonic();
  for (let second = 0; second < MINUTES * 60; second += STEP_S) {
    await world.finish(Promise.all(names.map((name) => step(name, second))));
    await world.run(startMs + (second + STEP_S) * 1000 - world.time.monotonic());
    if ((second + STEP_S) % 60 !== 0) continue;

    const findings = await world.finish(applicationFindings(client));
    const behind = findings.filter(({ code }) => code === 'falling-behind');
    behindByMinute.push(behind.map(({ groupId, partition }) => `${groupId} ${partition}`).sort());
    if (behindByMinute.length !== FAILOVER_MINUTE) continue;

    const { coordinator } = await world.finish(findGroup(client, 'slow'));
    const stoppedMs = world.time.monotonic();
    world.restart(world.nodes.find(({ id }) => id === coordinator)!);
    await world.until('the broker is back', () => world.nodes.length === 4 && world.allKnow([1, 2, 3, 4]), SOON_MS);
    startMs += world.time.monotonic() - stoppedMs;
  }

  expect(new Set(behindByMinute.flat())).toEqual(new Set(['hot 1', 'slow null']));
  expect(behindByMinute[FAILOVER_MINUTE - 1]).toEqual(['hot 1', 'slow null']);
  expect(behindByMinute.at(-1)).toEqual(['hot 1', 'slow null']);

  const near = (rate: number) => expect.toSatisfy((found: number) => Math.abs(found - rate) <= 0.1 * rate);
  for (const [name, written, handled] of [
    ['steady', 4, 4],
    ['slow', 8, 4],
    ['hot', 7, 4],
    ['stalled', 4, 0],
  ] as const) {
    const lag = logs.reduce((sum, { topic, end, offset }) => sum + (topic === name ? end - offset : 0), 0);
    const expected = { lag, inPerSecond: near(written), outPerSecond: near(handled) };
    expect(await world.finish(progress(name)), name).toMatchObject(expected);
  }
  expect((await world.finish(progress('slow'))).ageMs).toEqual(near((MINUTES * 60_000) / 2));
  expect((await world.finish(trafficHistory(client, 'slow'))).at(-1)).toMatchObject({
    messagesIn: near(8),
    bytesOut: 0,
  });

  // Neither the reset nor the new coordinator causes a spike.
  for (const name of ['reset', 'slow']) {
    const rates = (await world.finish(progress(name))).history.flatMap(({ outPerSecond }) => outPerSecond ?? []);
    expect(rates.length).toBeGreaterThan(20);
    expect(
      rates.filter((rate) => rate < 0 || rate > 10),
      name,
    ).toEqual([]);
  }
});
