/**
 * `npm run docs:build` builds the website into `.cache/site/dist`, and `npm run docs:preview` also serves it. Set
 * `SITE_URL` to the address at which it will be published. See ADR 0110.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ensureInstalled, root } from './common/bootstrap.mjs';
import { installed } from './release/install.mjs';
import { manifest, repositoryUrl } from './release/manifest.mjs';
import { collectPages } from './site/pages.mjs';
import { apiReference, cliReference, httpReference } from './site/references.mjs';

const site = join(root, '.cache', 'site');
const config = join(root, 'docs', '.vitepress');

ensureInstalled();
const tools = join(await installed('site', config), 'node_modules');
run(join(root, 'scripts', 'build.mjs'), '--types');

rmSync(site, { recursive: true, force: true });
cpSync(config, join(site, '.vitepress'), { recursive: true });
symlinkSync(tools, join(site, 'node_modules'), 'junction');
const files = [...collectPages(), ...(await cliReference()), ...(await httpReference())];
for (const [path, content] of files) {
  mkdirSync(dirname(join(site, path)), { recursive: true });
  writeFileSync(join(site, path), content);
}
cpSync(join(root, 'docs', 'README.md'), join(site, 'contents.txt'));
const project = { description: manifest.description, repository: repositoryUrl() };
writeFileSync(join(site, 'project.json'), JSON.stringify(project));
cpSync(join(root, 'docs', 'guides', 'developing', 'console', 'messages.png'), join(site, 'public', 'preview.png'));
cpSync(join(root, 'console', 'icon.svg'), join(site, 'public', 'icon.svg'));
cpSync(join(tools, 'mermaid', 'dist', 'mermaid.min.js'), join(site, 'public', 'mermaid.min.js'));
run(join(tools, 'typedoc', 'bin', 'typedoc'), '--options', apiReference(site));

const vitepress = join(tools, 'vitepress', 'bin', 'vitepress.js');
run(vitepress, 'build');
if (process.argv.includes('--preview')) run(vitepress, 'preview', '--host', 'localhost');

/**
 * @param {string} script
 * @param {string[]} args
 */
function run(script, ...args) {
  const cwd = script.startsWith(tools) ? site : root;
  const { status } = spawnSync(process.execPath, [script, ...args], { cwd, stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}
