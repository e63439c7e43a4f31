import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { WriteTimeouts } from '../../../../src/broker/coordinator/runtime/write-timeouts.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';

it('completed writes can be garbage collected once their timeout has passed', async () => {
  const clock = new SimulatedClock();
  const timeouts = new WriteTimeouts(clock, 5000, (work) => work());
  const writes = Array.from({ length: 10 }, () => {
    const write = { name: 'commit', isDone: false, complete() {} };
    timeouts.add(write);
    write.isDone = true;
    return new WeakRef(write);
  });
  await clock.advance(5000);
  // A WeakRef keeps its target alive until the end of the current event loop iteration.
  await setImmediate();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  expect(writes.filter((write) => write.deref() !== undefined)).toEqual([]);
  timeouts.close();
});
