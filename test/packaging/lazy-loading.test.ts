/**
 * Checks that a broker loads the HTTP and tracing modules only if it uses them, since every static import adds to
 * startup time.
 */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { parseSync } from 'oxc-parser';
import { describe, expect, test } from 'vitest';

const root = join(import.meta.dirname, '../..');
/**
 * Matches the libraries that must be loaded lazily: those for HTTP, metrics, tracing, regular expressions, S3 and init
 * files.
 */
const LATER =
  /^(re2js$|@aws-sdk\/|proxy-from-env$|protobufjs|fastify|@fastify\/|ajv|yaml$|ws$|@opentelemetry\/|node:https?$)/;

interface Loaded {
  readonly files: ReadonlySet<string>;
  readonly packages: ReadonlySet<string>;
}

/** Everything that a module loads through static imports; dynamic imports are excluded. */
function loadedWith(entry: string): Loaded {
  const files = new Set<string>();
  const packages = new Set<string>();
  const waiting = [entry];
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    if (files.has(path)) continue;
    files.add(path);
    const { module } = parseSync(path, readFileSync(join(root, path), 'utf8'));
    const imports = module.staticImports
      .filter(({ entries }) => entries.length === 0 || entries.some(({ isType }) => !isType))
      .map(({ moduleRequest }) => moduleRequest.value);
    const exports = module.staticExports.flatMap(({ entries }) =>
      entries.flatMap(({ moduleRequest, isType }) => (moduleRequest === null || isType ? [] : [moduleRequest.value])),
    );
    for (const specifier of [...imports, ...exports]) {
      if (!specifier.startsWith('.')) packages.add(specifier);
      else if (specifier.endsWith('.ts')) waiting.push(posix.join(posix.dirname(path), specifier));
    }
  }
  return { files, packages };
}

describe.each(['src/cli/main.ts', 'src/cli/start.ts', 'src/broker/node/broker.ts', 'src/index.ts'])('%s', (entry) => {
  const { files, packages } = loadedWith(entry);

  test('loads neither the HTTP service nor its libraries', () => {
    expect([...files].filter((path) => path.startsWith('src/services/'))).toEqual([]);
    expect([...packages].filter((name) => LATER.test(name))).toEqual([]);
  });
});

test('test mode starts up without loading the libraries of the HTTP service', () => {
  const { packages } = loadedWith('src/cli/test-mode/test-mode.ts');
  expect([...packages].filter((name) => LATER.test(name))).toEqual(['node:http']);
});

test('the import scan finds the modules that the HTTP service loads', () => {
  const { files, packages } = loadedWith('src/services/http/server/http-server.ts');
  expect([...files].filter((path) => path.startsWith('src/services/http/routes/'))).not.toEqual([]);
  // The REST Proxy is loaded on its first request.
  expect([...files].filter((path) => path.startsWith('src/services/http/rest-proxy/'))).toEqual([]);
  expect([...files].filter((path) => path.includes('schema-registry/'))).toEqual([
    'src/services/http/schema-registry/paths.ts',
    'src/services/schema-registry/wire.ts',
  ]);
  expect([...packages].filter((name) => LATER.test(name))).toEqual(expect.arrayContaining(['fastify', 'ajv']));
});
