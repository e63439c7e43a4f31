import { describe, expect, test } from 'vitest';
import { startBroker, startCluster } from '../../src/index.ts';
import { POLL_TIMEOUT_MS } from '../support/timeouts.ts';

const topics = { prices: { configs: { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': 3_600_000 } }, orders: 1 };
const PRICES = [
  { key: 'tea', value: '1' },
  { key: 'milk', value: '2' },
  { key: 'tea', value: '3' },
  { key: 'milk', value: null },
];
const shown = (records: readonly { offset: unknown; key: unknown; value: unknown }[]) =>
  records.map(({ offset, key, value }) => `${offset}:${key}=${value}`);

describe('compact', () => {
  test('keeps the last record of each key, and removes tombstones only on request', async () => {
    await using broker = await startBroker({ topics });
    await broker.compact('prices');
    await broker.produce('prices', PRICES);

    await broker.compact('prices');
    expect(shown(await broker.records('prices'))).toEqual(['2:tea=3', '3:milk=null']);
    await broker.compact('prices', { dropTombstones: true });
    expect(shown(await broker.records('prices'))).toEqual(['2:tea=3']);

    await broker.produce('prices', { key: 'tea', value: '4' });
    await broker.compact('prices');
    expect(shown(await broker.records('prices'))).toEqual(['4:tea=4']);
    expect(broker.clock.now()).toBeLessThanOrEqual(Date.now() + 1000);
  });

  test('compacts every replica, and refuses if one is stopped', async () => {
    await using cluster = await startCluster({ topics });
    cluster.waitTimeoutMs = POLL_TIMEOUT_MS;
    await cluster.transaction((tx) => tx.send('prices', PRICES));
    await cluster.compact('prices', { dropTombstones: true });
    expect(shown(await cluster.records('prices'))).toEqual(['2:tea=3']);

    await cluster.stop(await cluster.leaderOf('prices'));
    await expect.poll(async () => shown(await cluster.records('prices'))).toEqual(['2:tea=3']);
    await expect(cluster.compact('prices')).rejects.toThrow('is a replica of prices-0 but cannot be reached');
  });

  test('refuses a topic that is not compacted, and names an open transaction', async () => {
    await using broker = await startBroker({ topics });
    await expect(broker.compact('orders')).rejects.toThrow('orders is not compacted');
    await expect(broker.compact('typo')).rejects.toMatchObject({ error: 'UNKNOWN_TOPIC_OR_PARTITION' });

    await broker.transaction(async (tx) => {
      await tx.send('prices', PRICES);
      await broker.waitFor(
        () =>
          expect(broker.compact('prices', { timeout: 200 })).rejects.toThrow(
            /the transaction of \S+ is open in prices-0 since offset 0/,
          ),
        POLL_TIMEOUT_MS,
      );
    });
  });
});
