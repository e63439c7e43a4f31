import { expect, test, vi } from 'vitest';
import { UntestableError } from '../../src/chaos/options.ts';
import { repeatIfFrozen, repeatUnlessPassed } from '../../src/chaos/run/freezes.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';

/** Time passes only in a freeze, during which no timer fires. */
class FreezingClock extends SystemClock {
  nowMs = 0;

  override now(): number {
    return this.nowMs;
  }
}

/** Makes runs that each freeze for some time, and then have a result or fail. */
function resultOfRuns(...runs: [frozenMs: number, result: string | Error][]): Promise<string> {
  const clock = new FreezingClock();
  const makeRun = async (): Promise<string> => {
    const [frozenMs, result] = runs.shift()!;
    clock.nowMs += frozenMs;
    if (result instanceof Error) throw result;
    return result;
  };
  return repeatIfFrozen({ clock, onProgress: vi.fn() }, makeRun, (result) => result === 'passed');
}

test('an accusation counts only if the broker was responsive', async () => {
  expect(await resultOfRuns([20_000, 'stuck'], [0, 'passed'])).toBe('passed');
  expect(await resultOfRuns([20_000, new UntestableError('no progress')], [0, 'lost'])).toBe('lost');
  expect(await resultOfRuns([1000, 'lost'], [0, 'passed'])).toBe('lost');
});

test('a run that passes despite a freeze is not repeated', async () => {
  expect(await resultOfRuns([20_000, 'passed'], [0, 'lost'])).toBe('passed');
});

test('a problem that is set aside because of a freeze is disclosed', async () => {
  const clock = new FreezingClock();
  const passed = { frozenMs: 0, status: 'passed', summary: '' };
  const attempts = [
    { frozenMs: 3000, status: 'skipped', summary: '' },
    { frozenMs: 3000, status: 'failed', summary: '1 record lost' },
    passed,
  ];
  const makeRun = async (): Promise<typeof passed> => {
    clock.nowMs += attempts[0]!.frozenMs;
    return attempts.shift()!;
  };
  expect(await repeatUnlessPassed({ clock, onProgress: vi.fn() }, makeRun, (attempt) => attempt)).toEqual({
    outcome: passed,
    excuses: ['1 record lost, in an attempt that was repeated because the broker was frozen'],
  });
});

test('repeated freezes end in neither a pass nor an accusation', async () => {
  const result = resultOfRuns([3000, 'lost'], [3000, 'lost'], [3000, 'lost'], [0, 'passed']);
  await expect(result).rejects.toMatchObject({ code: 'UNTESTABLE', message: expect.stringContaining('for 3 s') });
});

test('a freeze does not hide an internal error or an interruption', async () => {
  await expect(resultOfRuns([20_000, new Error('aborted')], [0, 'passed'])).rejects.toThrow('aborted');
});
