import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TimelineMap } from '../../../../src/broker/coordinator/runtime/timeline.ts';
import { MIRROR_TOPIC_KEYS } from '../../../../src/common/config/mirror-keys.ts';
import { GroupFixture } from '../support/group-fixture.ts';

const DAY_MS = 86_400_000;

/** A coordinator with a retention period of 7 days, in a cluster that mirrors the topic `orders`. */
async function mirroring() {
  const fixture = await GroupFixture.elected({
    offsetsRetentionMs: 7 * DAY_MS,
    offsetsRetentionCheckIntervalMs: DAY_MS / 2,
  });
  const configs = new Map<string, string>([[MIRROR_TOPIC_KEYS.name, 'old']]);
  fixture.image = { ...fixture.image, configs: (_, name) => (name === 'orders' ? configs : new Map()) };
  const wait = async (days: number): Promise<void> => {
    for (let step = 0; step < 4 * days; step++) await fixture.clock.advance(DAY_MS / 4);
  };
  const reload = async (): Promise<void> => {
    fixture.coordinator.resign(0, 1);
    await fixture.coordinator.elect(0, 2);
  };
  return { fixture, wait, reload, promote: () => configs.clear() };
}

describe('the offsets of a mirror topic', () => {
  it('do not expire, unlike those of other topics', async () => {
    const { fixture, wait } = await mirroring();
    await fixture.commit({ 'orders-0': 5, 'own-0': 6 }, { metadata: 'note' });
    const before = await fixture.fetch('orders-0');
    await wait(20);
    expect(await fixture.committed()).toEqual({ 'orders-0': 5 });
    expect(await fixture.fetch('orders-0')).toEqual(before);
  });

  it.each([
    ['has never had members', false, false],
    ['has had a member', true, false],
    ['has had a member and has been reloaded', true, true],
  ])('count from the promotion in a group that %s', async (_, wasTried, isReloaded) => {
    const { fixture, wait, reload, promote } = await mirroring();
    await fixture.commit({ 'orders-0': 5 });
    if (wasTried) await fixture.leave({ memberId: (await fixture.stable(1)).leader });
    await wait(20);
    promote();
    if (isReloaded) await reload();
    await wait(5);
    expect(await fixture.committed()).toEqual({ 'orders-0': 5 });
    await wait(3);
    expect(await fixture.list()).toEqual([]);
  });

  it('are all renewed, even if that takes several steps', async () => {
    const { fixture, wait, promote } = await mirroring();
    const offsets = Object.fromEntries(Array.from({ length: 300 }, (_, partition) => [`orders-${partition}`, 1]));
    await fixture.commit(offsets, { metadata: 'm'.repeat(2000) });
    await wait(1.25);
    promote();
    await wait(6.25);
    expect(await fixture.committed()).toEqual(offsets);
  });

  it('are renewed without visiting every open transaction for each offset', async () => {
    const { fixture, wait } = await mirroring();
    const offsets = Object.fromEntries(Array.from({ length: 300 }, (_, partition) => [`orders-${partition}`, 1]));
    await fixture.commit(offsets);
    for (let producerId = 0; producerId < 100; producerId++) {
      await fixture.commitInTransaction({ 'own-0': 1 }, { producerId });
    }
    const lookups = vi.spyOn(TimelineMap.prototype, 'get');
    onTestFinished(() => lookups.mockRestore());
    await wait(1.25);
    expect(lookups.mock.calls.length).toBeLessThan(300 * 100);
  });

  it('are not renewed over the offset of an open transaction', async () => {
    const { fixture, wait } = await mirroring();
    await fixture.commit({ 'orders-0': 5 });
    await fixture.commitInTransaction({ 'orders-0': 9 });
    await wait(2);
    await fixture.endTransaction(true);
    expect(await fixture.committed()).toEqual({ 'orders-0': 9 });
  });
});
