/** Runs `npm test` on the version of Node that the executables and the image contain. Arguments select tests. */
import { spawnSync } from 'node:child_process';
import { delimiter, dirname, join } from 'node:path';
import { ensureInstalled, root } from './common/bootstrap.mjs';
import { nodeOf } from './release/program.mjs';
import { ownTarget } from './release/targets.mjs';

ensureInstalled();
const { binary, version } = await nodeOf(ownTarget());
console.log(`Node ${version}`);

const args = [join(root, 'scripts', 'test.mjs'), ...process.argv.slice(2)];
const env = { ...process.env, PATH: `${dirname(binary)}${delimiter}${process.env.PATH}` };
process.exitCode = spawnSync(binary, args, { cwd: root, env, stdio: 'inherit' }).status ?? 1;
