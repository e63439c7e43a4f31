import { readdirSync } from 'node:fs';
import { join, sep } from 'node:path';

/** The pages in `docs/`, relative to the repository root, without the decision records and the recipes' projects. */
export function guides(): string[] {
  return readdirSync(join(import.meta.dirname, '../../docs'), { recursive: true, encoding: 'utf8' })
    .map((path) => `docs/${path.replaceAll(sep, '/')}`)
    .filter((path) => /^docs\/(?!adr\/|recipes\/|\.).*\.md$/.test(path));
}
