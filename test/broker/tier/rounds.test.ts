import { expect, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Rounds } from '../../../src/broker/tier/rounds.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

test('the next round of tiering work starts immediately if more work remains, but after a backoff if the previous round failed', async () => {
  const clock = new VirtualTime();
  const { config } = loadBrokerConfig({ set: ['remote.log.manager.task.retry.jitter=0'] });
  const startsMs: number[] = [];
  const rounds: Rounds = new Rounds({ clock, random: seededRandom(1), config: () => config }, async () => {
    if (startsMs.push(clock.monotonic()) <= 2) rounds.wake();
    if (startsMs.length === 1) throw new Error('the store is down');
  });
  rounds.wake();
  await clock.advance(31_000);
  expect(startsMs).toEqual([0, 500, 500, 30_500]);
});
