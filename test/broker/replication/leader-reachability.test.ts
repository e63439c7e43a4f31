import { expect, it } from 'vitest';
import { LeaderReachability } from '../../../src/broker/replication/fetching/leader-reachability.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const never = () => new Promise<void>(() => {});

/** Sets up a follower whose fetch request to broker 1 gets no response. */
function waiting(probe: () => Promise<void>) {
  const clock = new SimulatedClock();
  const leader = { epoch: 7, fenced: false };
  const reachability = new LeaderReachability({ clock, probe, timeoutMs: 9000, broker: () => leader });
  void reachability.track(1, never());
  const checkAfter = async (ms: number): Promise<number[]> => {
    await clock.advance(ms);
    return reachability.check();
  };
  return { leader, checkAfter };
}

it('a slow leader that responds to probes is not reported as unreachable', async () => {
  const { checkAfter } = waiting(async () => {});
  for (let checks = 0; checks < 10; checks++) expect(await checkAfter(2000)).toEqual([]);
});

it('a follower whose own process was paused probes the leader before reporting it as unreachable', async () => {
  const { checkAfter } = waiting(never);
  expect(await checkAfter(60_000)).toEqual([]);
  expect(await checkAfter(4500)).toEqual([1]);
});

it.each([{ epoch: 8 }, { fenced: true }])(
  'a leader is no longer reported as unreachable once its registration changes to %o',
  async (change) => {
    const { leader, checkAfter } = waiting(never);
    await checkAfter(3000);
    expect(await checkAfter(4500)).toEqual([1]);
    Object.assign(leader, change);
    expect(await checkAfter(2000)).toEqual([]);
  },
);
