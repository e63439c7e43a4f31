import { expect, it } from 'vitest';
import { RepeatedWarnings } from '../../../src/common/platform/logging/repeated-warnings.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

it('logs a repeated warning at most once per minute for each subject, and reports how many warnings were suppressed', async () => {
  const clock = new SimulatedClock();
  const warnings = new RepeatedWarnings(clock);
  const written: [subject: string, leftOut: number][] = [];
  const warn = (subject: string): void => warnings.warn(subject, (leftOut) => written.push([subject, leftOut]));

  for (const subject of ['a', 'a', 'b', 'a']) warn(subject);
  expect(written).toEqual([
    ['a', 0],
    ['b', 0],
  ]);
  await clock.advance(59_999);
  warn('a');
  await clock.advance(1);
  warn('a');
  expect(written.slice(2)).toEqual([['a', 3]]);
});
