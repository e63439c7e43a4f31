import { describe, expect, it } from 'vitest';
import { Safety } from './safety.ts';
import { troubledWorld } from './troubled-world.ts';

describe('the leader completeness check', () => {
  /** Elects a leader with an empty log after a batch of epoch 2 has been committed in `commitEpoch`. */
  function elect(epoch: number, commitEpoch: number): void {
    const safety = new Safety();
    const batch = { baseOffset: 0, lastOffset: 0, epoch: 2, timestamp: 0, frames: [Buffer.from('a')], controls: [] };
    safety.committed(2, batch, commitEpoch);
    // A replica that learns of the commit in a later epoch does not change when it happened.
    safety.committed(3, batch, 9);
    safety.leadsWith([], 0, 1, epoch);
  }

  it.each([
    [3, 2],
    [4, 4],
    [5, 4],
  ])('rejects a leader of epoch %i that lacks a batch committed in epoch %i', (epoch, commitEpoch) => {
    expect(() => elect(epoch, commitEpoch)).toThrow('without the committed batch at offset 0');
  });

  it('accepts a leader that lacks an older batch committed in a later epoch', () => {
    expect(() => elect(3, 4)).not.toThrow();
  });

  it('accepts a history in which a delayed vote elects a leader of epoch 3 after epoch 4 has committed', async () => {
    await expect(troubledWorld(507852538).run()).resolves.toBeUndefined();
  });
});
