/**
 * Checks the architecture: imports point down only, there are no import cycles, and only `platform/` reaches the outside
 * world: files, sockets, threads, timers, clocks and random numbers. Everything else goes through the ports of `platform/`, so
 * that a simulation can repeat a run. Type imports count: a module that needs another's types depends on it.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { parseSync, visitorKeys } from 'oxc-parser';
import { describe, expect, test } from 'vitest';

const root = join(import.meta.dirname, '..');

const ground = ['protocol', 'platform', 'collections', 'async', 'common/config'];
const storage = [...ground, 'config', 'log'];
const decisions = [...storage, 'metadata', 'security'];
const broker = [
  ...decisions,
  'tier',
  ...['raft', 'replication', 'coordinator', 'share', 'handlers', 'net', 'network', 'client', 'admin', 'node'],
];

/** What each room may import of ours, beside itself. */
const allowed: Readonly<Record<string, readonly string[]>> = {
  protocol: [],
  'protocol/wire': [],
  platform: ['async'],
  async: ['platform'],
  'common/config': [],
  collections: ['platform', 'async'],
  config: [...ground, 'log'],
  log: ground,
  raft: [...ground, 'log'],
  metadata: [...storage, 'raft'],
  replication: [...storage, 'metadata'],
  tier: [...storage, 'metadata', 'replication'],
  coordinator: [...storage, 'metadata'],
  security: [...ground, 'config', 'metadata'],
  share: [...storage, 'metadata', 'replication', 'coordinator'],
  handlers: [...decisions, 'raft', 'replication', 'coordinator', 'share'],
  net: ['protocol/wire', 'platform', 'collections', 'async'],
  network: ['protocol/wire', 'platform', 'collections', 'async', 'net'],
  client: [...ground, 'config', 'net'],
  admin: [...ground, 'config', 'net', 'client'],
  node: broker,
  'schema-registry': [...ground, 'config', 'client'],
  http: [...broker, 'schema-registry'],
  worker: [...storage, 'http'],
  'sandbox-worker': [...storage, 'schema-registry', 'http'],
  cli: [...broker, 'schema-registry', 'http', 'embedded', 'index'],
  embedded: [...broker, 'http'],
  index: [...broker, 'http', 'embedded'],
};

/**
 * Modules that reach the outside world, and the folders that may import them. The command line is a program of its own and
 * never part of a simulation. Fastify opens the HTTP listeners itself.
 */
const guarded: Readonly<Record<string, readonly string[]>> = {
  fs: ['platform', 'cli', 'config'],
  'fs/promises': ['platform', 'cli', 'config'],
  net: ['platform'],
  tls: ['platform'],
  dns: ['platform'],
  'dns/promises': ['platform'],
  dgram: [],
  http: ['http', 'platform'],
  https: ['http', 'platform'],
  http2: [],
  worker_threads: ['platform'],
  child_process: ['cli'],
  cluster: [],
  timers: ['platform'],
  'timers/promises': ['platform'],
  perf_hooks: ['platform'],
  'src/common/platform/real-time.ts': ['platform'],
};

/** Globals that make a run depend on more than its seed, and the folders that may use them. */
const guardedGlobals: Readonly<Record<string, readonly string[]>> = {
  setImmediate: ['platform'],
  clearImmediate: ['platform'],
  setTimeout: ['platform'],
  clearTimeout: ['platform'],
  setInterval: ['platform'],
  clearInterval: ['platform'],
  queueMicrotask: ['platform'],
  performance: ['platform', 'cli'],
  fetch: ['platform'],
  WebSocket: ['platform'],
  crypto: ['platform'],
  'new Date()': ['platform'],
  'Date.now': ['platform', 'cli'],
  'Math.random': ['platform'],
  'process.nextTick': ['platform'],
  'process.hrtime': ['platform'],
  'AbortSignal.timeout': ['platform'],
  // Of node:crypto. HTTP gives requests an id.
  randomBytes: ['platform', 'cli'],
  randomUUID: ['platform', 'http'],
  randomInt: ['platform'],
};

type Graph = ReadonlyMap<string, readonly string[]>;

describe('layering', () => {
  const graph = importsOf([...sourcesIn('protocol'), ...sourcesIn('src')], (path) =>
    readFileSync(join(root, path), 'utf8'),
  );

  test('reads the imports of every file', () => {
    expect(graph.get('src/common/platform/files/file-system.ts')).toBeDefined();
    expect(graph.get('protocol/codec.ts')).toContain('protocol/wire/reader.ts');
    for (const imports of graph.values()) {
      const missing = imports.filter((path) => path.endsWith('.ts') && !graph.has(path));
      expect(missing).toEqual([]);
    }
  });

  test('imports point down', () => expect(againstTheGrain(graph)).toEqual([]));
  test('nothing imports in a circle', () => expect(cycles(graph)).toEqual([]));
  test('files, sockets and timers are reached through ports', () => expect(unguarded(graph)).toEqual([]));
  test('time, turns of the event loop and random numbers come from ports', () => {
    const found = [...graph.keys()].flatMap((path) => unguardedGlobals(path, readFileSync(join(root, path), 'utf8')));
    expect(found).toEqual([]);
  });

  test('no object literal is spread into another, since TypeScript finds no misspelt options then', () => {
    const found = [...graph.keys()].filter((path) => readFileSync(join(root, path), 'utf8').includes('...{'));
    expect(found).toEqual([]);
  });

  test('an import against the grain is found, of a type, a re-export and a lazy import too', () => {
    const planted = {
      'src/broker/log/log.ts': "import type { Handler } from '../handlers/handler.ts';",
      'src/broker/handlers/handler.ts': "export * from '../node/broker.ts';",
      'src/broker/node/broker.ts': '',
      'protocol/codec.ts': "export const lazy = () => import('../src/common/platform/clock.ts');",
      'src/common/platform/clock.ts': '',
      'src/broker/network/server.ts': "import { codec } from '../../../protocol/codec.ts';",
      'src/attic/box.ts': '',
    };
    expect(againstTheGrain(graphOf(planted))).toEqual([
      'src/broker/log/log.ts imports src/broker/handlers/handler.ts',
      'src/broker/handlers/handler.ts imports src/broker/node/broker.ts',
      'protocol/codec.ts imports src/common/platform/clock.ts',
      'src/broker/network/server.ts imports protocol/codec.ts',
      'src/attic/box.ts is in no room of the plan',
    ]);
  });

  test('a cycle is found, whatever its length', () => {
    const planted = {
      'src/broker/log/a.ts': "import './b.ts';",
      'src/broker/log/b.ts': "import { type C } from './c.ts';",
      'src/broker/log/c.ts': "export { a } from './a.ts';",
      'src/broker/log/d.ts': "import './a.ts'; import './d.ts';",
    };
    expect(cycles(graphOf(planted))).toEqual([
      'src/broker/log/a.ts → src/broker/log/b.ts → src/broker/log/c.ts → src/broker/log/a.ts',
      'src/broker/log/d.ts → src/broker/log/d.ts',
    ]);
  });

  test('a file or a socket opened behind the ports is found', () => {
    const planted = {
      'src/broker/log/log.ts': "import { openSync } from 'node:fs';",
      'src/broker/network/server.ts': "import 'node:net';",
      'src/common/platform/network/node-network.ts': "import 'node:net';",
    };
    expect(unguarded(graphOf(planted))).toEqual([
      'src/broker/log/log.ts imports node:fs',
      'src/broker/network/server.ts imports node:net',
    ]);
  });

  test('a global that no seed decides is found, however it is used', () => {
    const planted = `
      import { randomBytes } from 'node:crypto';
      const schedule = setImmediate;
      const later = { setTimeout, at: Date.now(), day: new Date(), known: new Date(0) };
      globalThis.setInterval(() => process.nextTick(schedule), Math.random());
      clock.setTimeout(performance.now());
      const setTimeoutMs = { fetch: (fetch: string) => fetch };
    `;
    expect(unguardedGlobals('src/broker/log/log.ts', planted)).toEqual([
      'src/broker/log/log.ts uses randomBytes',
      'src/broker/log/log.ts uses setImmediate',
      'src/broker/log/log.ts uses setTimeout',
      'src/broker/log/log.ts uses Date.now',
      'src/broker/log/log.ts uses new Date()',
      'src/broker/log/log.ts uses setInterval',
      'src/broker/log/log.ts uses process.nextTick',
      'src/broker/log/log.ts uses Math.random',
      'src/broker/log/log.ts uses performance',
    ]);
    expect(unguardedGlobals('src/common/platform/clock.ts', planted)).toEqual([]);
  });
});

function sourcesIn(folder: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => `${folder}/${path.replaceAll('\\', '/')}`)
    .sort();
}

function graphOf(files: Readonly<Record<string, string>>): Graph {
  return importsOf(Object.keys(files), (path) => files[path] ?? '');
}

/** Each file's imports: ours as paths from the root, others as written. */
function importsOf(paths: readonly string[], read: (path: string) => string): Graph {
  return new Map(paths.map((path) => [path, specifiers(path, read(path)).map((name) => resolve(path, name))]));
}

function specifiers(path: string, source: string): string[] {
  const { module, errors } = parseSync(path, source);
  if (errors.length > 0) throw new Error(`${path}: ${errors[0]?.message}`);
  const fromImports = module.staticImports.map((entry) => entry.moduleRequest.value);
  const fromExports = module.staticExports.flatMap(({ entries }) =>
    entries.flatMap((entry) => (entry.moduleRequest === null ? [] : [entry.moduleRequest.value])),
  );
  const fromCalls = module.dynamicImports.map(({ moduleRequest }) =>
    source.slice(moduleRequest.start, moduleRequest.end).replace(/^['"`]|['"`]$/g, ''),
  );
  return [...new Set([...fromImports, ...fromExports, ...fromCalls])];
}

function resolve(from: string, specifier: string): string {
  return specifier.startsWith('.') ? posix.join(posix.dirname(from), specifier) : specifier;
}

function isOurs(path: string): boolean {
  return path.endsWith('.ts');
}

function room(path: string): string {
  if (path.startsWith('src/common/config/')) return 'common/config';
  if (path.startsWith('protocol/')) return path.startsWith('protocol/wire/') ? 'protocol/wire' : 'protocol';
  return /^src\/(?:broker\/|common\/|services\/)?([^/.]+)/.exec(path)?.[1] ?? '';
}

function mayImport(from: string, to: string): boolean {
  const rooms = allowed[from] ?? [];
  if (to === 'protocol/wire')
    return from === to || from === 'protocol' || rooms.includes(to) || rooms.includes('protocol');
  return from === to || rooms.includes(to);
}

function againstTheGrain(graph: Graph): string[] {
  return [...graph].flatMap(([path, imports]) => {
    if (allowed[room(path)] === undefined) return [`${path} is in no room of the plan`];
    const wrong = imports.filter((target) => isOurs(target) && !mayImport(room(path), room(target)));
    return wrong.map((target) => `${path} imports ${target}`);
  });
}

function unguarded(graph: Graph): string[] {
  return [...graph].flatMap(([path, imports]) =>
    imports
      .filter((name) => guarded[name.replace(/^node:/, '')]?.includes(room(path)) === false)
      .map((name) => `${path} imports ${name}`),
  );
}

/** Uses of `guardedGlobals`, each once, in the order of the file. */
function unguardedGlobals(path: string, source: string): string[] {
  // Parsing takes 10 ms a file.
  if (!Object.keys(guardedGlobals).some((name) => source.includes(name))) return [];
  const { program, module } = parseSync(path, source);
  const used = new Set<string>();
  const declared = new Set<string>();
  for (const { entries, moduleRequest } of module.staticImports) {
    for (const { localName } of entries) {
      // What node:crypto exports is judged as a global is; other modules are judged by `guarded`.
      (moduleRequest.value === 'node:crypto' ? used : declared).add(localName.value);
    }
  }
  const visit = (node: SyntaxNode, name: string | undefined): void => {
    if (name !== undefined) used.add(name);
    for (const key of visitorKeys[node.type] ?? []) {
      const isName = NAME_KEYS.has(key) && node.computed !== true;
      for (const child of [node[key]].flat()) {
        if (!isSyntaxNode(child) || (isName && child.type === 'Identifier')) continue;
        if (BINDING_KEYS.has(key) && typeof child.name === 'string') declared.add(child.name);
        else visit(child, globalIn(child));
      }
    }
  };
  if (isSyntaxNode(program)) visit(program, undefined);
  return [...used]
    .filter((name) => !declared.has(name) && guardedGlobals[name]?.includes(room(path)) === false)
    .map((name) => `${path} uses ${name}`);
}

interface SyntaxNode extends Readonly<Record<string, unknown>> {
  readonly type: string;
}

/** Children that name a property, and those that declare a variable. */
const NAME_KEYS: ReadonlySet<string> = new Set(['property', 'key']);
const BINDING_KEYS: ReadonlySet<string> = new Set(['id', 'params']);

function isSyntaxNode(value: unknown): value is SyntaxNode {
  return typeof value === 'object' && value !== null && 'type' in value;
}

/** The name by which `guardedGlobals` has an expression, if it may be a global. */
function globalIn(node: SyntaxNode): string | undefined {
  const nameOf = (part: unknown): string => (isSyntaxNode(part) && typeof part.name === 'string' ? part.name : '');
  if (node.type === 'Identifier') return nameOf(node);
  if (node.type === 'NewExpression' && [node.arguments].flat().length === 0) return `new ${nameOf(node.callee)}()`;
  if (node.type !== 'MemberExpression') return undefined;
  const [object, property] = [nameOf(node.object), nameOf(node.property)];
  return object === 'globalThis' ? property : `${object}.${property}`;
}

/** Each cycle once, as a chain of files, found by a depth-first walk. */
function cycles(graph: Graph): string[] {
  const found: string[] = [];
  const done = new Set<string>();
  const trail: string[] = [];
  const walk = (path: string) => {
    const start = trail.indexOf(path);
    if (start !== -1) {
      found.push([...trail.slice(start), path].join(' → '));
      return;
    }
    if (done.has(path)) return;
    trail.push(path);
    for (const target of graph.get(path) ?? []) if (isOurs(target)) walk(target);
    trail.pop();
    done.add(path);
  };
  for (const path of graph.keys()) walk(path);
  return found;
}
