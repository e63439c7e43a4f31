/**
 * Builds `dist/` if it is out of date. `--types` adds type declarations for both module formats. `--assets` builds only
 * the files that Samsa loads when it runs from source.
 */
import { ensureBuilt, ensureInstalled } from './common/bootstrap.mjs';

ensureInstalled();
await ensureBuilt({ assetsOnly: process.argv.includes('--assets') });
if (process.argv.includes('--types')) {
  const [{ entries }, { buildTypes }] = await Promise.all([import('./build/dist.mjs'), import('./build/types.mjs')]);
  await buildTypes(entries);
}
