/** `npm run demo` runs `samsa chaos` on examples/node. With `--fixed`, it replays the failure on the corrected service. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { ensureBuilt, ensureInstalled, root } from './common/bootstrap.mjs';

const CHAOS = 'chaos --config examples/node/samsa-chaos.yaml';
const FIXED_SERVICE = 'node billing-fixed.ts';
const BUG = {
  command: CHAOS,
  exitCode: 1,
  next: `That is the bug in examples/node/billing.ts. Fix it and run the Replay command, or see our fix pass:
  npm run demo:fixed`,
};
const FIX = {
  command: `${CHAOS} --replay kill:after-commit:1 --runs 1 -- ${FIXED_SERVICE}`,
  exitCode: 0,
  next: `examples/node/billing-fixed.ts survives the same crash. To try every fault, which takes a few minutes:
  npx samsa-kafka ${CHAOS} -- ${FIXED_SERVICE}
To test your own service, read docs/guides/testing/chaos.md.`,
};
const { command, exitCode, next } = process.argv.includes('--fixed') ? FIX : BUG;

ensureInstalled();
await ensureBuilt();
console.log(`$ npx samsa-kafka ${command}`);
const main = join(root, 'dist', 'cli', 'main.js');
const { status } = spawnSync(process.execPath, [main, ...command.split(' ')], { cwd: root, stdio: 'inherit' });
if (status === exitCode) console.log(`\n${next}`);
else process.exitCode = status ?? 1;
