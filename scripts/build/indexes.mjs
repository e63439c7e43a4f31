/**
 * Generates `index.ts` for folders with one file per API or record type. Adding an API then takes only a new file, and
 * bundles need no directory scan at run time (ADR 0042).
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../common/project.mjs';

/** The folders to index, each with the pattern of files to include. */
const folders = {
  'src/broker/handlers': /^\d.*\.ts$/,
  'src/broker/handlers/samsa': /^(?!index\.|samsa-handler\.).*\.ts$/,
  'protocol/schema': /^\d.*\.ts$/,
  'protocol/schema/records': /^(?!index\.).*\.ts$/,
};

/** Rewrites outdated index files, and returns their paths. */
export function refreshIndexes() {
  return Object.entries(folders).flatMap(([folder, pattern]) => {
    const files = readdirSync(join(root, folder)).filter((name) => pattern.test(name));
    // Sort the names after removing the extension, to get the order that the linter expects.
    const names = files.map((name) => name.slice(0, -'.ts'.length)).sort();
    const exported = names.map((name) => `export * from './${name}.ts';\n`);
    const text = `// Written by scripts/build/indexes.mjs from the names of the files.\n${exported.join('')}`;
    const path = join(folder, 'index.ts');
    if (readIfThere(join(root, path)) === text) return [];
    writeFileSync(join(root, path), text);
    return [path];
  });
}

/** @param {string} path */
function readIfThere(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}
