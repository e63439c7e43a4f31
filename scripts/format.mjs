/** `npm run format`: formats the code, sorts imports and applies the linter's safe fixes. Arguments select files. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { ensureInstalled, root } from './common/bootstrap.mjs';

ensureInstalled();
const args = [join(root, 'node_modules/@biomejs/biome/bin/biome'), 'check', '--write', ...process.argv.slice(2)];
process.exitCode = spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' }).status ?? 1;
