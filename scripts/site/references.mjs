/** Generates the site's reference pages from the built package. Each page is a `[path in the site, content]` pair. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { root } from '../common/bootstrap.mjs';
import { subcommandsIn } from './subcommands.mjs';

const dist = join(root, 'dist');

/**
 * The `--help` text of every command and subcommand.
 * @returns {Promise<[path: string, content: string][]>}
 */
export async function cliReference() {
  const intro =
    'The output of `--help` for every command. For an introduction, see [the command line guide](../guides/developing/cli.md).';
  return [['reference/cli.md', `# CLI reference\n\n${intro}\n\n${await helpOf([])}`]];
}

/** @param {string[]} command */
async function helpOf(command) {
  const { stdout } = await promisify(execFile)(process.execPath, [join(dist, 'cli', 'main.js'), ...command, '--help']);
  const heading = `${command.length < 2 ? '##' : '###'} ${['samsa', ...command].join(' ')}`;
  let text = `${heading}\n\n\`\`\`text\n${stdout}\`\`\`\n\n`;
  for (const name of subcommandsIn(stdout)) text += await helpOf([...command, name]);
  return text;
}

/**
 * The operations that a running broker lists at `/docs`, and its OpenAPI document.
 * @returns {Promise<[path: string, content: string][]>}
 */
export async function httpReference() {
  const { startBroker } = await import(pathToFileURL(join(dist, 'index.js')).href);
  const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  try {
    /** @param {string} path */
    const get = async (path) => (await fetch(broker.httpUrl + path)).text();
    const sections = [...(await get('/docs')).matchAll(/<h2><code>(.*?)<\/code><\/h2>\n([\s\S]*?)<\/section>/g)];
    if (sections.length === 0) throw new Error('found no operations at /docs');
    const operations = sections.map(([, operation, html = '']) => {
      const [, before = '', curl = '', after = ''] =
        /^([\s\S]*?)<pre>([\s\S]*?)<\/pre>([\s\S]*)$/.exec(html) ?? assert.fail(html);
      const tables = after.replaceAll(/<(\/?)h3>/g, '<$1h4>');
      return `## \`${operation}\`\n\n${raw(before)}\n\n\`\`\`sh\n${unescaped(curl)}\n\`\`\`\n\n${raw(tables)}\n`;
    });
    const intro =
      'Generated from the OpenAPI document, which a broker serves at `/openapi.json`. For an introduction, see [the HTTP guide](../guides/developing/http.md).';
    return [
      ['reference/http.md', `# HTTP API reference\n\n${intro}\n\n${operations.join('\n')}`],
      ['public/openapi.json', await get('/openapi.json')],
    ];
  } finally {
    await broker.close();
  }
}

/**
 * Escapes HTML, so that Markdown and Vue do not interpret it.
 * @param {string} html
 */
function raw(html) {
  const tables = html.replaceAll('<table>', '<table tabindex="0"><tbody>').replaceAll('</table>', '</tbody></table>');
  return `<div v-pre class="raw-html">${tables.replaceAll('\n', ' ')}</div>`;
}

/** @param {string} html */
function unescaped(html) {
  /** @type {Record<string, string>} */
  const characters = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" };
  return html.replaceAll(/&(\w+|#39);/g, (entity, name) => characters[name] ?? entity);
}

/**
 * Writes the TypeDoc options for the published declarations, and returns their path.
 * @param {string} site
 */
export function apiReference(site) {
  const entryPoints = Object.entries({ 'samsa-kafka': 'index.js', 'samsa-kafka/queue': 'queue/index.js' }).map(
    ([name, file]) => {
      const entry = join(site, `${name.replace('/', '-')}.ts`);
      writeFileSync(entry, `/** @module ${name} */\nexport * from ${JSON.stringify(join(dist, file))};\n`);
      return entry;
    },
  );
  const compilerOptions = {
    module: 'preserve',
    target: 'esnext',
    strict: true,
    skipLibCheck: true,
    typeRoots: [join(root, 'node_modules', '@types')],
    types: ['node'],
  };
  writeFileSync(join(site, 'typedoc.tsconfig.json'), JSON.stringify({ compilerOptions, files: entryPoints }));
  const options = {
    name: 'TypeScript API',
    entryPoints,
    tsconfig: 'typedoc.tsconfig.json',
    plugin: ['typedoc-plugin-markdown'],
    out: 'reference/api',
    entryFileName: 'index',
    readme: 'none',
    disableSources: true,
    excludeExternals: true,
    hidePageHeader: true,
    useCodeBlocks: true,
    parametersFormat: 'table',
    interfacePropertiesFormat: 'table',
    classPropertiesFormat: 'table',
    indexFormat: 'table',
    useHTMLAnchors: true,
    validation: { notExported: false },
  };
  writeFileSync(join(site, 'typedoc.json'), JSON.stringify(options));
  return 'typedoc.json';
}
