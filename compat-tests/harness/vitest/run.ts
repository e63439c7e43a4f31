/**
 * `npm run test:compat -- [SUITE…] [OPTION…] [-- SUITE_OPTION…]`: hands the named suites, or those of the gate, to vitest.
 * Options other than `--short`, `--full` and `--scenarios` are vitest's. See compat-tests/README.md.
 */
import { spawnSync } from 'node:child_process';
import { stop } from '../../../scripts/common/project.mjs';
import { runVitest, vitest } from '../../../scripts/test/vitest.mjs';
import { suites } from '../../../test/manifest.ts';
import { folder, npmInstall } from '../install.ts';
import type { Selection } from './config.ts';

const [own, [, ...args]] = splitBefore(process.argv.slice(2), (word) => word === '--');
const [named, options] = splitBefore(own, (word) => word.startsWith('-'));

const unknown = named.find((name) => !Object.hasOwn(suites, name));
if (unknown !== undefined) {
  if (unknown !== 'list') stop(`there is no suite ${unknown}. \`npm run test:compat -- list\` prints the suites.`);
  for (const [name, { tier, does }] of Object.entries(suites)) console.log(name.padEnd(23), tier.padEnd(8), does);
  process.exit();
}
if (args.length > 0 && named.length === 0) stop('name the suite that gets the options after --.');

const selection: Selection = {
  names: named.length > 0 ? named : Object.keys(suites).filter((name) => suites[name]!.tier === 'gate'),
  form: options.includes('--short') ? 'short' : options.includes('--full') ? 'full' : 'by tier',
  args,
};
const env = { COMPAT_SELECTION: JSON.stringify(selection) };
const forVitest = [
  `--config=${folder('harness/vitest/config.ts')}`,
  ...options.filter((option) => !['--short', '--full', '--scenarios'].includes(option)),
];

npmInstall('.');
if (options.includes('--scenarios')) {
  const list = [vitest, 'list', ...forVitest];
  process.exitCode =
    spawnSync(process.execPath, list, { stdio: 'inherit', env: { ...process.env, ...env } }).status ?? 1;
} else {
  runVitest(['--reporter=verbose', ...(named.length === 0 ? ['--silent=passed-only'] : []), ...forVitest], env);
}

function splitBefore(words: string[], isBoundary: (word: string) => boolean): [string[], string[]] {
  const at = words.findIndex(isBoundary);
  return at === -1 ? [words, []] : [words.slice(0, at), words.slice(at)];
}
