/** Builds `dist/` if it is out of date. `--types` adds type declarations for both module formats. */
import { ensureBuilt, ensureInstalled } from './bootstrap.mjs';

ensureInstalled();
await ensureBuilt();
if (process.argv.includes('--types')) {
  const [{ entries }, { buildTypes }] = await Promise.all([import('./build/dist.mjs'), import('./build/types.mjs')]);
  await buildTypes(entries);
}
