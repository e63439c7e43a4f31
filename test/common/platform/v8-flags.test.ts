import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

test.each(['--allocation-site-pretenuring', '--heap-growing-percent', '--incremental-marking-soft-trigger'])(
  'V8 still has the flag %s, which the `samsa` command sets',
  (flag) => {
    expect(execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' })).toContain(`  ${flag} `);
  },
);
