/** `node scripts/run.mjs FILE [ARGUMENT…]`: installs, builds, and runs a program that needs the built package. */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ensureBuilt, ensureInstalled } from './common/bootstrap.mjs';

ensureInstalled();
await ensureBuilt();
await import('./common/typescript.mjs');
const program = resolve(process.argv[2] ?? '');
process.argv.splice(1, 2, program);
await import(pathToFileURL(program).href);
