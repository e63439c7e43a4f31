import { describe, expect, onTestFinished, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import * as api from '../../support/apis.ts';
import { RawClient } from '../../support/raw-client.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { loopIterations } from '../../support/turns.ts';

/** A clock that advances every time it is read. */
class SlowClock extends SystemClock {
  aLookMs = 0;
  #lateMs = 0;

  override monotonic(): number {
    this.#lateMs += this.aLookMs;
    return super.monotonic() + this.#lateMs;
  }
}

async function started(clock = new SlowClock()): Promise<Broker> {
  const settings = ['log.dirs=/samsa', 'listeners=PLAINTEXT://127.0.0.1:0', 'offsets.topic.num.partitions=1'];
  const { config } = loadBrokerConfig({ set: settings });
  const broker = await Broker.start({ config, logger: silentLogger, clock, fs: new MemoryFileSystem() });
  onTestFinished(() => broker.stop());
  return broker;
}

async function sample(broker: Broker, family: string, labels: Record<string, string>): Promise<number | undefined> {
  const found = (await broker.metrics()).find(({ name }) => name === family);
  return [...(found?.samples ?? [])].find((each) => JSON.stringify(each.labels) === JSON.stringify(labels))?.value;
}

describe('metrics', () => {
  test('are collected in time slices, yielding to other work in between', async () => {
    const clock = new SlowClock();
    const broker = await started(clock);
    const client = broker.localClient();
    await client.createTopics([{ name: 't', numPartitions: 300 }]);
    await broker.metrics();
    const turns = loopIterations();
    clock.aLookMs = 1;
    await broker.metrics();
    clock.aLookMs = 0;
    // Each 2 ms time slice is long enough to collect the metrics of two replicas or partitions.
    expect(turns()).toBeGreaterThan(300 / 3);
  });

  test('report how many group members are waiting for a rebalance to complete', async () => {
    const broker = await started();
    const purgatory = 'kafka_server_delayedoperationpurgatory_purgatorysize';
    const waiting = () => sample(broker, purgatory, { delayedoperation: 'Rebalance' });
    expect(await waiting()).toBe(0);
    const [{ port } = { port: 0 }] = broker.boundListeners;
    const clients = await Promise.all([RawClient.connect(port), RawClient.connect(port)]);
    onTestFinished(() => clients.forEach((client) => void client.close()));
    const [first, second] = clients as [RawClient, RawClient];
    await first.request(api.findCoordinator, 3, { key: 'g', keyType: 0 });
    const join = (client: RawClient, memberId = '') =>
      client.request(api.joinGroup, 3, {
        groupId: 'g',
        sessionTimeoutMs: NEVER_MS,
        rebalanceTimeoutMs: 30_000,
        memberId,
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
      });
    const { memberId, generationId } = await join(first);
    await first.request(api.syncGroup, 2, { groupId: 'g', generationId, memberId, assignments: [] });
    expect(await waiting()).toBe(0);
    // The first member must rejoin before the second member's join completes.
    const second1 = join(second);
    await expect.poll(waiting).toBe(1);
    const [again, other] = await Promise.all([join(first, memberId), second1]);
    expect(await waiting()).toBe(0);
    // The second member must wait for the assignment from the first, which is the group leader.
    const synced = second.request(api.syncGroup, 2, { groupId: 'g', ...generation(other), assignments: [] });
    await expect.poll(waiting).toBe(1);
    await first.request(api.syncGroup, 2, { groupId: 'g', ...generation(again), assignments: [] });
    await synced;
    expect(await waiting()).toBe(0);
  });

  test('report how many fetch requests are waiting for data', async () => {
    const broker = await started();
    const purgatory = 'kafka_server_delayedoperationpurgatory_purgatorysize';
    const waiting = () => sample(broker, purgatory, { delayedoperation: 'Fetch' });
    const client = broker.localClient();
    await client.createTopics([{ name: 't', numPartitions: 1 }]);
    const fetched = client.fetch({ partitions: [{ topic: 't', partition: 0, offset: 0 }], maxWaitMs: NEVER_MS });
    await expect.poll(waiting).toBe(1);
    await client.produce('t', [{ value: 'x' }]);
    await fetched;
    expect(await waiting()).toBe(0);
  });
});

function generation({ memberId, generationId }: { memberId: string; generationId: number }) {
  return { memberId, generationId };
}
