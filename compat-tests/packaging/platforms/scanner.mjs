/**
 * Imitates a virus scanner on Windows, which opens files without sharing them.
 * `scanner.mjs FILE MS` holds one file. `scanner.mjs DIRECTORY` holds random files briefly, until it is killed.
 */
import { closeSync, openSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

/** libuv's UV_FS_O_EXLOCK. */
const EXCLUSIVE = 0x1000_0000;

/** Returns false if the file is open already, or is gone. */
async function hold(path, flags, ms) {
  let descriptor;
  try {
    descriptor = openSync(path, flags);
  } catch {
    return false;
  }
  console.log(`holding ${path}`);
  await setTimeout(ms);
  closeSync(descriptor);
  return true;
}

const pick = (items) => items[Math.floor(Math.random() * items.length)];

/** Lists the directory itself or one of its subdirectories, so that a long log does not get all the attention. */
function filesIn(directory) {
  try {
    const inner = readdirSync(directory, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    const chosen = pick(['', ...inner.map(({ name }) => name)]);
    return readdirSync(join(directory, chosen)).map((name) => join(chosen, name));
  } catch {
    // The broker has just renamed a directory.
    return [];
  }
}

const [path, ms] = process.argv.slice(2);
if (ms !== undefined) while (!(await hold(path, EXCLUSIVE, Number(ms)))) await setTimeout(10);
else {
  for (;;) {
    const names = filesIn(path);
    for (let count = 0; count < 10 && names.length > 0; count++) {
      void hold(join(path, pick(names)), Math.random() < 0.5 ? EXCLUSIVE : 0, Math.random() * 500);
    }
    await setTimeout(500);
  }
}
