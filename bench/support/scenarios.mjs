import { readdirSync } from 'node:fs';
import { join } from 'node:path';

/** Loads the given scenarios, or all if none is given. Returns a map keyed by name. */
export async function loadScenarios(names) {
  const all = readdirSync(join(import.meta.dirname, '..', 'scenarios')).map((file) => file.replace(/\.mjs$/, ''));
  const scenarios = new Map();
  for (const name of names.length > 0 ? names : all.sort()) {
    if (!all.includes(name)) throw new Error(`unknown scenario ${name}; --list shows the scenarios`);
    scenarios.set(name, (await import(`../scenarios/${name}.mjs`)).default);
  }
  return scenarios;
}
