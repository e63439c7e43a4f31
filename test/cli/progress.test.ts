import { expect, test } from 'vitest';
import { ProgressBar } from '../../src/cli/progress.ts';

const MB = 1024 ** 2;

function barOn(isTTY: boolean) {
  const state = { nowMs: 0, written: [] as string[] };
  const stream = { isTTY, write: (text: string) => state.written.push(text) };
  return { state, bar: new ProgressBar(stream, { monotonic: () => state.nowMs }) };
}

test('the progress rate and the estimated time remaining ignore work that was done before the operation was resumed', () => {
  const { state, bar } = barOn(true);
  bar.update({ label: 'copying', done: 400, total: 1000, bytes: 0 });
  state.nowMs = 30_000;
  bar.update({ label: 'copying', done: 500, total: 1000, bytes: 60 * MB });
  expect(state.written).toEqual(['\rcopying [##########----------] 50%, 60 MB, 2 MB/s, 2.5 minutes left']);
  bar.clear();
  expect(state.written[1]).toMatch(/^\r {67}\r$/);
});

test('a progress line is printed every ten seconds if the output is not a terminal', () => {
  const { state, bar } = barOn(false);
  for (; state.nowMs <= 25_000; state.nowMs += 1000) bar.update({ label: 'lag', done: state.nowMs / 10, total: 4000 });
  bar.clear();
  expect(state.written).toEqual([
    'lag [#####---------------] 25%, 100 records/s, 30 seconds left\n',
    'lag [##########----------] 50%, 100 records/s, 20 seconds left\n',
  ]);
});
