import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LIMITS, Limits } from '../../src/common/metrics/limits.ts';

test('the table of limits in docs/reference/network.md matches the code (regenerate with vitest -u)', async () => {
  const rows = Object.entries(LIMITS).map(([name, limit]) => {
    const warning = 'warnsAt' in limit ? `${100 * limit.warnsAt}%` : '';
    return `| \`${name}\` | ${limit.counts} | ${limit.setBy} | ${limit.whenReached} | ${warning} |\n`;
  });
  const page = readFileSync(new URL('../../docs/reference/network.md', import.meta.url), 'utf8');
  const table = /(\| Name \| Counts \|.*\n\| --- .*\n)(\|.*\n)*/;
  expect(page).toMatch(table);
  await expect(page.replace(table, (_, head) => head + rows.join(''))).toMatchFileSnapshot(
    '../../docs/reference/network.md',
  );
});

test('health warns before accumulated state reaches its limit, but not of backpressure', () => {
  const limits = new Limits();
  let used = 79;
  limits.watch('groups', () => ({ used, max: 100 }));
  limits.watch('request-memory', () => ({ used: 100, max: 100 }));
  expect(limits.problems()).toEqual([]);
  used = 80;
  expect(limits.problems()).toEqual([
    expect.stringMatching(/80 of at most 100 groups.*Raise samsa\.coordinator\.max\.state\.bytes/),
  ]);
});
