import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/common/project.mjs';
import { installed } from '../../../scripts/release/install.mjs';

/**
 * Lays out the npm package in `directory`, with the dependencies that npm installs on another platform.
 * @param flags select the platform, as in `['--os=win32', '--cpu=x64']`
 * @returns the path of the `samsa` command's script
 */
export async function packageFor(flags: string[], directory: string): Promise<string> {
  const dependencies = await installed(`package${flags.join('')}`, root, ['--omit=dev', ...flags]);
  cpSync(join(dependencies, 'node_modules'), join(directory, 'node_modules'), { recursive: true });
  for (const name of ['dist', 'package.json']) cpSync(join(root, name), join(directory, name), { recursive: true });
  return join(directory, 'dist', 'cli', 'main.js');
}
