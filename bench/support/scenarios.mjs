/** The scenarios, one file each in bench/scenarios/. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

/** Returns the named scenarios by name, or all of them if no name is given. */
export async function loadScenarios(names) {
  const all = readdirSync(join(import.meta.dirname, '..', 'scenarios')).map((file) => file.replace(/\.mjs$/, ''));
  const scenarios = new Map();
  for (const name of names.length > 0 ? names : all.sort()) {
    if (!all.includes(name)) throw new Error(`unknown scenario ${name}; --list shows the scenarios`);
    scenarios.set(name, (await import(`../scenarios/${name}.mjs`)).default);
  }
  return scenarios;
}
