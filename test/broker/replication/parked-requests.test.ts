import { describe, expect, it } from 'vitest';
import { ParkedRequests } from '../../../src/broker/replication/parked-requests.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

function parked(clock = new SimulatedClock()) {
  const requests = new ParkedRequests(clock);
  const completed: string[] = [];
  const park = (name: string, keys: string[], timeoutMs: number, isSatisfied: () => boolean) =>
    requests.park({ operation: 'Fetch', keys, timeoutMs, isSatisfied, complete: () => completed.push(name) });
  return { clock, requests, completed, park };
}

describe('parked (delayed) requests', () => {
  it('complete exactly once, when a key that they watch is checked and their condition is satisfied', async () => {
    const { clock, requests, completed, park } = parked();
    let isThere = false;
    park('fetch', ['a-0', 'a-1'], 500, () => isThere);
    requests.checkAndComplete('a-0');
    expect(completed).toEqual([]);
    isThere = true;
    requests.checkAndComplete('b-0');
    expect(completed).toEqual([]);
    requests.checkAndComplete('a-1');
    requests.checkAndComplete('a-0');
    await clock.advance(1000);
    expect(completed).toEqual(['fetch']);
    expect(requests.sizes.Fetch).toBe(0);
  });

  it('complete once, even if their callback checks the key again', () => {
    const { requests } = parked();
    let isThere = false;
    let completions = 0;
    requests.park({
      operation: 'Fetch',
      keys: ['a-0'],
      timeoutMs: 500,
      isSatisfied: () => isThere,
      complete: () => {
        completions++;
        requests.checkAndComplete('a-0');
      },
    });
    isThere = true;
    requests.checkAndComplete('a-0');
    expect([completions, requests.sizes.Fetch]).toEqual([1, 0]);
  });

  it('complete at their timeout and not before', async () => {
    const { clock, completed, park } = parked();
    park('fetch', ['a-0'], 500, () => false);
    await clock.advance(499);
    expect(completed).toEqual([]);
    await clock.advance(1);
    expect(completed).toEqual(['fetch']);
  });

  it('complete immediately if their condition is already satisfied when they are parked', () => {
    const { completed, park } = parked();
    park('fetch', ['a-0'], 500, () => true);
    expect(completed).toEqual(['fetch']);
  });

  it('are removed without completing when cancelled', async () => {
    const { clock, requests, completed, park } = parked();
    const giveUp = park('fetch', ['a-0'], 500, () => true && completed.length > 99);
    giveUp();
    giveUp();
    requests.checkAndComplete('a-0');
    await clock.advance(1000);
    expect(completed).toEqual([]);
    expect(requests.sizes.Fetch).toBe(0);
  });

  it('complete when the broker stops, or immediately if the broker has already stopped', () => {
    const { requests, completed, park } = parked();
    park('first', ['a-0'], 500, () => false);
    requests.close();
    park('second', ['a-0'], 500, () => false);
    expect(completed).toEqual(['first', 'second']);
  });
});
