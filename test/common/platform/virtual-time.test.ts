import { expect, it } from 'vitest';
import { VirtualTime } from '../../support/virtual-time.ts';

it('aborts a simulation in which time stops advancing', async () => {
  const time = new VirtualTime();
  const again = (): void => time.nextIteration(again);
  time.after(5, again);
  await expect(time.advance(10)).rejects.toThrow('virtual time is stuck at 5 ms');
});
