import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '../../..');

/**
 * Starts the HTTP server in a separate process, since this process has already loaded it. Prints the libraries loaded
 * in each event loop iteration, and the package files that were executed. In a bundled library, each file is a function
 * named after its path.
 */
const PROGRAM = `
  import { Session } from 'node:inspector/promises';
  import { createRequire } from 'node:module';
  import { basename } from 'node:path';
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage');
  const { startBroker } = await import('./dist/index.js');
  const loaded = createRequire(process.cwd() + '/').cache;
  const libraries = () => Object.keys(loaded).filter((file) => file.includes('libraries')).map((file) => basename(file));
  const turns = [];
  let isLoading = true;
  (function turn() {
    turns.push(libraries().slice(turns.flat().length));
    if (isLoading) setImmediate(turn);
  })();
  const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  isLoading = false;
  const { result } = await session.post('Profiler.takePreciseCoverage');
  const files = result
    .flatMap(({ functions }) => functions)
    .filter(({ functionName, ranges }) => functionName.includes('node_modules/') && ranges[0].count > 0)
    .map(({ functionName }) => functionName);
  console.log(JSON.stringify({ turns: turns.filter((turn) => turn.length > 0), files }));
  await broker.close();
`;

it('the HTTP server’s modules are loaded over several event loop iterations, and rarely used modules are loaded only on demand', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', PROGRAM], {
    cwd: root,
  });
  const { turns, files }: { turns: string[][]; files: string[] } = JSON.parse(stdout);
  for (const library of ['ajv.cjs', 'fastify.cjs', 'fastify-websocket.cjs']) expect(turns).toContainEqual([library]);
  expect(files.length).toBeGreaterThan(100);
  for (const unneeded of ['@fastify/ajv-compiler', '@fastify/swagger', 'fast-json-stringify/index.js', 'yaml']) {
    expect(files.filter((file) => file.includes(`node_modules/${unneeded}`))).toEqual([]);
  }
});
