/**
 * Bundles the broker's sources into one module, as the build does, because calls between modules cost more.
 * Worker thread code comes from `dist/`.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { root } from '../../scripts/common/project.mjs';

type Internals = typeof import('./internals.ts');

export async function internals(): Promise<Internals> {
  const file = join(root, '.cache', 'bench', 'internals.mjs');
  await build({
    absWorkingDir: root,
    entryPoints: [join(import.meta.dirname, 'internals.ts')],
    outfile: file,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node24',
    packages: 'external',
    logLevel: 'warning',
  });
  return import(pathToFileURL(file).href);
}

export function median(numbers: number[]): number {
  return [...numbers].sort((a, b) => a - b)[Math.floor(numbers.length / 2)]!;
}
