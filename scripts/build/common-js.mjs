/**
 * Turns ES module chunks into CommonJS, which esbuild cannot split into chunks itself. The code cache needs it, because
 * only a script can be cached after it has run (ADR 0242), and so does Jest.
 */

/** @import { TransformOptions } from 'esbuild' */

const MODULE_URL = 'var moduleUrl = process.getBuiltinModule("node:url").pathToFileURL(__filename).href;\n';

/** @type {TransformOptions} */
const settings = {
  format: 'cjs',
  platform: 'node',
  target: 'node24',
  // With this extension, a library's default export is its `module.exports`, as in Node.
  sourcefile: 'chunk.mjs',
  // Jest's sandbox supports `import()` only when Node is started with an extra flag.
  supported: { 'dynamic-import': false },
  define: { 'import.meta.url': 'moduleUrl' },
  legalComments: 'inline',
  logLevel: 'error',
};

/**
 * Chunks exchange plain values, where esbuild would put a getter into each call. That is correct because chunks have no
 * import cycles, and the source exports no variable that changes (`test/packaging/package.test.ts`).
 * esbuild converts the imports of libraries.
 * @param {typeof import('esbuild')} esbuild
 * @param {string} text
 */
export async function asCommonJs(esbuild, text) {
  const linked = text
    .replace(/^import (\{[^}]*\}) from ("(?:\.|node:)[^"]+");$/gm, (_, names, file) => {
      const load = file.startsWith('"node:') ? 'process.getBuiltinModule' : 'require';
      return `var ${names.replaceAll(' as ', ': ')} = ${load}(${file});`;
    })
    .replace(/^import ("\.[^"]+");$/gm, 'require($1);')
    .replace(/\bimport\(("\.[^"]+")\)/g, 'Promise.resolve().then(() => require($1))')
    .replace(/^export (\{[^}]*\});$/m, (_, names) => `module.exports = ${names.replace(/(\S+) as (\w+)/g, '$2: $1')};`)
    // esbuild keeps only such comments, and these name the source file of each section.
    .replace(/^\/\/ (?=\S+$)/gm, '//! ');
  const { code } = await esbuild.transform(linked, settings);
  return `"use strict";\n${code.includes('moduleUrl') ? MODULE_URL : ''}${code.replaceAll(/^\/\/! /gm, '// ')}`;
}
