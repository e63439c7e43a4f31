/**
 * Checks the architecture: imports only point to lower layers, there are no import cycles, and only `platform/`
 * accesses the outside world (files, sockets, threads, timers, clocks and random numbers). All other code goes through
 * the interfaces ("ports") in `platform/`, so that simulations are reproducible. Type-only imports also count as
 * dependencies.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { parseSync, visitorKeys } from 'oxc-parser';
import { describe, expect, test } from 'vitest';

const root = join(import.meta.dirname, '../..');

/**
 * What each folder may import, besides itself. Paths are relative to `src/`, except `protocol`, and include their
 * subfolders. The rule for the most specific folder applies to a file.
 */
type ImportRules = Readonly<Record<string, readonly string[]>>;

const shared = ['protocol', 'common'];
const runtime = ['common/platform', 'common/collections', 'common/async', 'common/text', 'common/json'];
const base = ['protocol', ...runtime, 'common/records'];
const configured = [...base, 'common/config', 'common/patterns'];
const withMetadata = [...configured, 'broker/config', 'broker/log', 'broker/metadata'];
const withHandlers = [
  ...withMetadata,
  ...['security', 'raft', 'replication', 'coordinator', 'share', 'scheduler', 'handlers'].map(
    (name) => `broker/${name}`,
  ),
];
const clusterClient = [...shared, ...withHandlers, 'client', 'broker/ports.ts', 'broker/peers'];
const recordLayer = ['services/records', 'services/schema-registry'];
/** Other interfaces start the HTTP server, but share only the record layer with it. */
const httpServer = ['load.ts', 'http-server.ts', 'base-app.ts'].map((file) => `services/http/server/${file}`);
const belowEntryPoints = [...shared, 'client', 'admin', 'broker', ...recordLayer, 'services/init', ...httpServer];
const belowCli = [...belowEntryPoints, 'embedded', 'chaos', 'index.ts'];

/** The parts of `chaos/`, from the lowest layer to the highest. */
const chaosLayers = [
  'test-broker.ts',
  'journal.ts',
  'options.ts',
  'processes',
  'input',
  'outputs',
  'run',
  'reference',
  'faults',
  'verdict',
  'trial.ts',
  'report',
  'campaign.ts',
].map((name) => `chaos/${name}`);

/** Import rules between top-level folders. */
const topLevelRules: ImportRules = {
  protocol: [],
  common: ['protocol'],
  client: shared,
  admin: [...shared, 'client'],
  broker: shared,
  // The folders above the handlers may act as clients of their own cluster.
  'broker/ports.ts': [...shared, 'broker'],
  'broker/peers': [...shared, 'client', 'broker'],
  'broker/lag': [...shared, 'client', 'broker'],
  'broker/dispatch': [...shared, 'client', 'broker'],
  'broker/health': [...shared, 'admin', 'broker'],
  'broker/diagnostics': [...shared, 'client', 'admin', 'broker'],
  'broker/mirroring': [...shared, 'client', 'admin', 'broker'],
  'broker/balancing': [...shared, 'client', 'admin', 'broker'],
  'broker/node': [...shared, 'client', 'admin', 'broker'],
  services: [...shared, 'client', 'admin', 'broker/node/facade.ts'],
  embedded: belowEntryPoints,
  'index.ts': [...belowEntryPoints, 'embedded'],
  cli: belowCli,
  // The control interface is an HTTP server too, with the same errors and host checks.
  'cli/test-mode': [...belowCli, 'cli', 'services/http/problem.ts', 'services/http/server/local-names.ts'],
  // `samsa chaos` reaches the broker only through the control interface.
  chaos: [...shared, 'services/init'],
  'cli/chaos': [...shared, 'chaos', 'cli', 'services/init'],
  'worker.ts': [...configured, 'broker/config', 'broker/log', ...recordLayer],
  'sandbox-worker.ts': [...configured, ...recordLayer],
};

/** Import rules within top-level folders. An import must satisfy both these and `topLevelRules`. */
const folderRules: ImportRules = {
  protocol: [],
  'protocol/wire': [],

  'common/platform': ['protocol/wire/copy.ts', 'common/async'],
  'common/async': ['common/platform', 'common/collections'],
  'common/collections': ['protocol/wire/copy.ts', 'common/platform', 'common/async'],
  'common/text': ['protocol/samsa/advice.ts', 'common/platform/printable.ts'],
  'common/json': ['protocol/wire/copy.ts', 'common/collections'],
  'common/metrics': [],
  'common/patterns': runtime,
  'common/records': base,
  'common/net': ['protocol/wire', ...runtime],
  'common/config': ['protocol', 'common/collections', 'common/text'],
  'common/security': configured,
  'common/storage': base,

  'broker/network': ['protocol/wire', ...runtime, 'common/net'],
  'broker/log': base,
  'broker/log/admission': [...base, 'broker/log', 'common/config/safeguards.ts'],
  'broker/raft': [...base, 'broker/log'],
  'broker/config': [...configured, 'common/security', 'broker/log'],
  'broker/metadata': [...withMetadata, 'broker/raft'],
  'broker/security': [...configured, 'common/security', 'broker/config', 'broker/metadata'],
  'broker/replication': withMetadata,
  'broker/coordinator': [...withMetadata, 'common/metrics'],
  // Coordinators reach their partitions only through this adapter.
  'broker/coordinator/coordinator-partitions.ts': [...withMetadata, 'broker/replication', 'broker/coordinator'],
  'broker/tier': [...withMetadata, 'common/storage', 'broker/replication'],
  'broker/share': [...withMetadata, 'common/metrics', 'broker/replication', 'broker/coordinator'],
  'broker/scheduler': [...withMetadata, 'common/metrics', 'broker/replication', 'broker/coordinator'],
  'broker/handlers': [...withHandlers, 'common/security'],
  'broker/effective-config': [...withHandlers, 'common/net'],
  'broker/ports.ts': [
    ...withMetadata,
    'common/metrics',
    'broker/effective-config',
    'broker/peers',
    'broker/health/status-reports.ts',
  ],
  'broker/peers': clusterClient,
  'broker/dispatch': clusterClient,
  'broker/lag': clusterClient,
  'broker/health': [...withMetadata, 'broker/raft', 'broker/replication', 'broker/tier', 'admin/health'],
  'broker/diagnostics': [...clusterClient, 'broker/dispatch', 'broker/lag'],
  // Detectors are pure functions of their evidence.
  'broker/diagnostics/detectors': [
    'protocol',
    'common/text',
    'broker/diagnostics/error-codes.ts',
    'broker/diagnostics/evidence.ts',
    'broker/diagnostics/libraries.ts',
  ],
  'broker/mirroring': [...clusterClient, 'admin', 'common/security/pem.ts'],
  'broker/balancing': [...clusterClient, 'admin'],
  'broker/metrics': [
    ...shared,
    ...withHandlers,
    ...['network', 'tier', 'peers', 'dispatch', 'health', 'lag', 'mirroring'].map((name) => `broker/${name}`),
  ],
  'broker/node': [...shared, 'client', 'admin', 'broker'],

  'services/schema-registry': [...configured, 'common/metrics', 'client'],
  'services/records': [...configured, 'client', 'services/schema-registry'],
  'services/init': [...shared, 'client', 'admin', 'broker', ...recordLayer],
  'services/http': [...shared, 'client', 'admin', 'broker', ...recordLayer],

  ...Object.fromEntries(
    chaosLayers.map((layer, index) => [layer, [...shared, 'services/init', ...chaosLayers.slice(0, index)]]),
  ),
};

/**
 * Modules that access the outside world, and the folders that may import them. The CLI is a separate program that never
 * runs in a simulation. Fastify opens the HTTP listeners itself.
 */
const restrictedModules: Readonly<Record<string, readonly string[]>> = {
  fs: ['common/platform', 'cli', 'chaos/processes', 'broker/config', 'common/security/keystore.ts'],
  'fs/promises': ['common/platform', 'cli', 'broker/config', 'common/security/keystore.ts'],
  net: ['common/platform'],
  tls: ['common/platform'],
  dns: ['common/platform'],
  'dns/promises': ['common/platform'],
  dgram: ['common/platform'],
  http: ['services/http', 'common/platform', 'cli/test-mode/control-server.ts', 'chaos/test-broker.ts', 'chaos/run'],
  https: ['services/http', 'common/platform'],
  http2: [],
  worker_threads: ['common/platform'],
  child_process: ['cli', 'chaos/processes'],
  cluster: [],
  timers: ['common/platform'],
  'timers/promises': ['common/platform'],
  perf_hooks: ['common/platform'],
  'src/common/platform/real-time.ts': ['common/platform'],
};

/** Nondeterministic globals, and the folders that may use them. */
const restrictedGlobals: Readonly<Record<string, readonly string[]>> = {
  setImmediate: ['common/platform'],
  clearImmediate: ['common/platform'],
  setTimeout: ['common/platform'],
  clearTimeout: ['common/platform'],
  setInterval: ['common/platform'],
  clearInterval: ['common/platform'],
  queueMicrotask: ['common/platform'],
  performance: ['common/platform', 'cli'],
  fetch: ['common/platform'],
  WebSocket: ['common/platform'],
  crypto: ['common/platform'],
  'new Date()': ['common/platform'],
  'Date.now': ['common/platform', 'cli'],
  'Math.random': ['common/platform'],
  'process.nextTick': ['common/platform'],
  'process.hrtime': ['common/platform'],
  'AbortSignal.timeout': ['common/platform'],
  // These come from node:crypto. The HTTP server needs `randomUUID` for request IDs.
  randomBytes: ['common/platform', 'cli'],
  randomUUID: ['common/platform', 'services/http'],
  randomInt: ['common/platform'],
};

/**
 * A few kilobytes of compressed records can expand to gigabytes, so only `common/records` may decompress them (ADR
 * 0125). These tables list the exceptions. Before you add a file, make sure that its reason holds.
 */
const decompressors = [
  'protocol',
  'common/records',
  // Jobs of `common/records/decompression.ts`, and compaction: one batch at a time, in a worker thread.
  ...['appends/prepare.ts', 'admission/same-records.ts', 'time-lookup.ts', 'compaction/batch-steps.ts'].map(
    (file) => `broker/log/${file}`,
  ),
  // Logs that only brokers write.
  'broker/coordinator/runtime/load-partition.ts',
  'broker/peers/internal-partition.ts',
  'broker/raft/logged-batch.ts',
  'broker/scheduler/scheduler-shard.ts',
  'services/http/idempotency/key-store.ts',
  // Single values, each with a limit of its own.
  'broker/metrics/client-metrics.ts',
  'broker/tier/objects/segment-storage.ts',
  'common/storage/manifest.ts',
  'services/http/routes/console.ts',
  // In a broker, it reads only the backup that the init file names, at startup or in a test's reset.
  'admin/backup',
  // Code that never runs in a broker process.
  'chaos',
  'cli',
];

/** The files that fetch records. Each must pass them on fetch by fetch, or charge what it keeps to a `ScanBudget`. */
const fetchers = [
  'cli',
  // Other kinds of `fetch`: replication, and the program that embeds the broker.
  'broker/handlers/01-fetch-metadata.ts',
  'broker/raft',
  'broker/replication',
  'embedded',
  // One fetch per request, poll or page.
  'broker/diagnostics/collectors/schemas.ts',
  'client/groups/group-consumer.ts',
  'client/local/local-client.ts',
  'client/consume/partition-reader.ts',
  'client/consume/peek.ts',
  'client/consume/scan.ts',
  'client/schemas/schemas-topic.ts',
  'client/share/dead-letters.ts',
  'client/share/backlog.ts',
  'client/share/pending-retries.ts',
  'client/share/share-consumer.ts',
  'services/schema-registry/newest-records.ts',
  // It keeps nothing of what it reads.
  'broker/peers/queues/retry-scheduler.ts',
  // Their callers charge what they keep (`services/http/messages/message-memory.ts`).
  'client/consume/time-order.ts',
  'services/http/consume/open-reader.ts',
  'services/http/websocket/member.ts',
  'services/http/rest-proxy/v2/consumer-instance.ts',
  // Runs before the broker is ready.
  'services/init/seed-records.ts',
  // Reads a registry that an administrator has chosen to copy.
  'admin/copy/schemas.ts',
  // They take batches as they are stored, one fetch at a time.
  'admin/backup/copy-log.ts',
  'admin/backup/slice-selection.ts',
  'admin/mirror/delayed-messages.ts',
  'admin/mirror/write-rhythm.ts',
  // A `ScanBudget` or a `RegistryBudget`.
  'client/share/dead-letter-log.ts',
  'services/schema-registry/store/store.ts',
];

/**
 * Parsing JSON takes 20 times its size and cannot pause, so all other files must use `parseRecordJson`, which limits the
 * number of values (ADR 0125).
 */
const jsonParsers = [
  'common/json/untrusted-json.ts',
  // Worker threads and sandboxes, or small messages.
  'services/records/search/searched-message.ts',
  'services/schema-registry/formats',
  // Requests, which have limits of their own.
  ...['json/json-skeleton.ts', 'json/request-json.ts'].map((file) => `services/records/${file}`),
  // What brokers, administrators or an identity provider wrote.
  'protocol/samsa/schema/read-trace.ts',
  'admin/mirror/definition.ts',
  'services/http/idempotency/key-store.ts',
  'services/http/unfinished-operation.ts',
  'common/platform/logging',
  'common/storage/manifest.ts',
  'client/connection/oauth-token.ts',
  ...['balancing/stored-batch.ts', 'diagnostics/trace.ts', 'log/directories'].map((file) => `broker/${file}`),
  ...['mirroring/coordinator.ts', 'raft/quorum-state.ts', 'security/sasl/oauth'].map((file) => `broker/${file}`),
  // Code that runs in the user's own program.
  'admin/backup',
  'cli',
  'chaos',
  'client/queue/queue-message.ts',
];

/** Exports that only the listed folders and files may import as values. `*` stands for all exports of a module. */
const restrictedExports: readonly (readonly [module: string, names: readonly string[], users: readonly string[]])[] = [
  ['protocol/records/batch.ts', ['records', 'recordBytes'], decompressors],
  ['protocol/records/compression.ts', ['decompress'], decompressors],
  ['src/common/records/temporary-records.ts', ['*'], decompressors],
  ['protocol/records/legacy.ts', ['readLegacyMessages'], decompressors],
  ['protocol/index.ts', ['*'], ['protocol', 'cli', 'index.ts']],
  ['node:zlib', ['*'], decompressors],
  ['src/common/records/excerpt.ts', ['uncompressedBatch'], decompressors],
  [
    'src/common/records/inline.ts',
    ['unpackedRecords', 'inlineRecordsFrom'],
    ['client/messages.ts', 'client/share/acquired-records.ts'],
  ],
  ['src/client/consume/fetch.ts', ['Fetcher'], fetchers],
  ['src/client/consume/partition-reader.ts', ['PartitionReader'], fetchers],
  ['src/client/consume/scan.ts', ['scan', 'readPart'], fetchers],
  ['src/common/json/untrusted-json.ts', ['parseUntrustedJson'], jsonParsers],
  // A client in a broker needs the ports that move decompression off the event loop, which `openClient` supplies.
  ['src/client/cluster.ts', ['Cluster'], ['client', 'cli', 'embedded/cluster', 'broker/peers/admin-client.ts']],
];

/**
 * Finds a collection that is accessed by a producer ID, offset, timestamp, epoch or schema ID, and captures its name. A
 * client, a mirror's source or an archive can choose such numbers so that they collide (ADR 0075).
 */
const CHOSEN_KEY = new RegExp(
  String.raw`(?:(?<![\w#])([\w#]*)[?!]?\.(?:get|has|set|add|delete)\(|getOrInsert\((?:\w+\.)*([\w#]+), )(?!integerKey\()(?:\w+\()?` +
    String.raw`[\w.#!?[\]]*(?:producerId|offset|timestamp|timestampMs|epoch|schemaId)\)?[,)]`,
  'gi',
);
/** The collections that need no `integerKey`, by folder or file. `''` stands for the result of a call. */
const mayHavePlainKeys: Readonly<Record<string, readonly string[]>> = {
  // `ProducerState` converts the keys itself.
  'broker/log/admission/admission.ts': ['producers'],
  // Declared in another file as an `OrderedMap` or `IntegerSet`, or not a map at all.
  'broker/log': ['segments', 'snapshots'],
  'broker/coordinator/runtime/append-pipeline.ts': ['#deferred'],
  'broker/diagnostics/detectors/schema-ids.ts': ['ids'],
  'protocol/samsa/mirror.ts': ['known'],
  // The keys are constants, have 16 bits, or are this cluster's own leader epochs.
  'broker/handlers/02-list-offsets.ts': ['FIRST_VERSION'],
  'broker/log/admission/verification.ts': ['byEpoch', ''],
  'broker/tier/partitions/lineage.ts': ['#epochEnds'],
  // Offsets of a topic that only brokers write.
  'services/http/idempotency/key-store.ts': [''],
  // At most 2,000 transactional producers, or 500 dead letters.
  'broker/diagnostics/collectors/writes.ts': ['#writers'],
  'broker/share/dead-letters.ts': ['byOffset'],
  'client/share/dead-letters.ts': ['retries'],
  // Only in-flight records, whose number the broker limits.
  'client/share/acquired-records.ts': ['found'],
  'client/share/share-session.ts': ['found', 'locks', ''],
};

/**
 * Finds two forms of quadratic backtracking: a regular expression that starts with an unanchored repetition and can fail
 * after it, and two repetitions of one character class with only an optional character between them.
 */
const CHARACTER = String.raw`(?:\\.|\[(?:\\.|[^\]\\\n])+\]|[\w.])`;
const BACKTRACKING = new RegExp(
  String.raw`(?:\(|= )/\(*${CHARACTER}[*+]\)*[^/|)]|(${CHARACTER})[*+]${CHARACTER}\?\1[*+]`,
);
const mayBacktrack = [
  // The operator's own arguments, variables and files.
  'cli',
  'chaos',
  'common/config/properties.ts',
  'broker/config/sources',
  'broker/config/warnings.ts',
  'broker/metadata/directories',
  // Runs in a sandbox with a time limit.
  'services/schema-registry/formats',
];

type Graph = ReadonlyMap<string, readonly string[]>;

describe('layering', () => {
  const graph = importsOf([...sourcesIn('protocol'), ...sourcesIn('src')], (path) =>
    readFileSync(join(root, path), 'utf8'),
  );

  test('the import scan covers every file', () => {
    expect(graph.get('src/common/platform/files/file-system.ts')).toBeDefined();
    expect(graph.get('protocol/codec.ts')).toContain('protocol/wire/reader.ts');
    for (const imports of graph.values()) {
      const missing = imports.filter((path) => path.endsWith('.ts') && !graph.has(path));
      expect(missing).toEqual([]);
    }
  });

  test('imports follow the layering rules', () => expect(forbiddenImports(graph)).toEqual([]));
  test('there are no import cycles', () => expect(cycles(graph)).toEqual([]));
  test('there are no import cycles in scripts/', () => {
    const scripts = importsOf(sourcesIn('scripts'), (path) => readFileSync(join(root, path), 'utf8'));
    expect(scripts.get('scripts/common/bootstrap.mjs')).toContain('scripts/build/dist.mjs');
    expect(cycles(scripts)).toEqual([]);
  });
  test('files, sockets and timers are accessed only through the platform interfaces', () =>
    expect(restrictedModuleUses(graph)).toEqual([]));
  test('time, event loop scheduling and random numbers come only from the platform interfaces', () => {
    const found = [...graph.keys()].flatMap((path) =>
      restrictedGlobalUses(path, readFileSync(join(root, path), 'utf8')),
    );
    expect(found).toEqual([]);
  });

  test('records are decompressed and collected only within a budget', () => {
    const found = [...graph.keys()].flatMap((path) =>
      restrictedExportUses(path, readFileSync(join(root, path), 'utf8')),
    );
    expect(found).toEqual([]);
  });

  test('only the CLI and an init file run backups and restores, which read archives without a budget', () => {
    const users = [...graph].filter(([, imports]) => imports.some((path) => isIn(path, ['admin/backup'])));
    const allowed = ['admin/backup', 'cli', 'services/init/declared-backup.ts'];
    expect(users.map(([path]) => path).filter((path) => !isIn(path, allowed))).toEqual([]);
  });

  test('the check detects reads without a budget, however they are imported', () => {
    const planted = `
      import { type BatchView, records as all } from '../../../protocol/records/batch.ts';
      import * as codecs from '../../../protocol/records/compression.ts';
      import type { Cluster } from '../../client/cluster.ts';
      import { gunzipSync } from 'node:zlib';
      export { Fetcher } from '../../client/consume/fetch.ts';
      const lazy = () => import('../../client/consume/scan.ts');
      batch.legacyMessages();
      const values = (await client.fetch(wanted)).map(JSON.parse);
    `;
    const path = 'src/broker/mirroring/new.ts';
    const names = [
      'records',
      'decompress',
      'node:zlib',
      'Fetcher',
      'scan',
      'readPart',
      'legacyMessages',
      'fetch',
      'JSON.parse',
    ];
    expect(restrictedExportUses(path, planted)).toEqual(names.map((name) => `${path} uses ${name}`));
  });

  test('regular expressions for untrusted text avoid the common forms of quadratic backtracking', () => {
    for (const planted of [/\s*,\s*/, /^\d+\.?\d*$/]) expect(`text.split(${planted})`).toMatch(BACKTRACKING);
    const checked = [...graph.keys()].filter((path) => !isIn(path, mayBacktrack));
    expect(checked.filter((path) => BACKTRACKING.test(readFileSync(join(root, path), 'utf8')))).toEqual([]);
  });

  test('maps and sets use safe keys for the integers that a client, a source or an archive chooses', () => {
    const planted = `
      const safe = new IntegerSet();
      safe.add(batch.producerId) && keyed.get(integerKey(batch.producerId)) && leaders.get(partition);
      aborted.add(ahead[0]!.producerId) && sequences?.get(mirroredProducerId(producerId));
      getOrInsert(this.#times, maxTimestamp, () => new Set()).add(offset);
    `;
    expect(plainKeyUses('src/new.ts', planted)).toEqual(
      ['aborted', 'sequences', '#times', ''].map((name) => `src/new.ts needs integerKey for '${name}'`),
    );
    expect([...graph.keys()].flatMap((path) => plainKeyUses(path, readFileSync(join(root, path), 'utf8')))).toEqual([]);
  });

  test('no object literal is spread into another, since that hides misspelled options from TypeScript', () => {
    const found = [...graph.keys()].filter((path) => readFileSync(join(root, path), 'utf8').includes('...{'));
    expect(found).toEqual([]);
  });

  test('the check detects forbidden type imports, re-exports and dynamic imports', () => {
    const planted = {
      'src/broker/log/log.ts': "import type { Handler } from '../handlers/handler.ts';",
      'src/broker/handlers/handler.ts': "export * from '../node/broker.ts';",
      'src/broker/node/broker.ts': '',
      'protocol/codec.ts': "export const lazy = () => import('../src/common/platform/clock.ts');",
      'src/common/platform/clock.ts': '',
      'src/broker/network/server.ts': "import { codec } from '../../../protocol/codec.ts';",
      'src/attic/box.ts': '',
    };
    expect(forbiddenImports(graphOf(planted))).toEqual([
      'src/broker/log/log.ts imports src/broker/handlers/handler.ts',
      'src/broker/handlers/handler.ts imports src/broker/node/broker.ts',
      'protocol/codec.ts imports src/common/platform/clock.ts',
      'src/broker/network/server.ts imports protocol/codec.ts',
      'src/attic/box.ts has no import rule',
    ]);
  });

  test.each([
    ['client/cluster.ts', 'broker/config/broker-config.ts'],
    ['client/cluster.ts', 'admin/acls.ts'],
    ['admin/acls.ts', 'broker/node/facade.ts'],
    ['common/config/units.ts', 'client/cluster.ts'],
    ['broker/handlers/handler.ts', 'client/cluster.ts'],
    ['broker/mirroring/mirror.ts', 'broker/node/broker.ts'],
    ['broker/metrics/broker-metrics.ts', 'client/cluster.ts'],
    ['broker/node/broker.ts', 'services/http/context.ts'],
    ['services/http/context.ts', 'broker/node/broker.ts'],
    ['services/http/context.ts', 'broker/node/create-facade.ts'],
    ['services/schema-registry/registry.ts', 'services/http/context.ts'],
    ['embedded/serve-http.ts', 'cli/main.ts'],
    ['chaos/reference/sample.ts', 'chaos/faults/plan.ts'],
    ['chaos/faults/faults.ts', 'chaos/verdict/diff-outputs.ts'],
  ])('%s may not import %s', (from, to) => {
    expect(forbiddenImports(new Map([[`src/${from}`, [`src/${to}`]]]))).toEqual([`src/${from} imports src/${to}`]);
  });

  test('a new folder inside broker/ is reported unless it has an import rule', () => {
    expect(forbiddenImports(graphOf({ 'src/broker/logs/a.ts': '' }))).toEqual([
      'src/broker/logs/a.ts has no import rule',
    ]);
  });

  test('the check detects import cycles of any length', () => {
    const planted = {
      'src/broker/log/a.ts': "import './b.ts';",
      'src/broker/log/b.ts': "import { type C } from './c.ts';",
      'src/broker/log/c.ts': "export { a } from './a.ts';",
      'src/broker/log/d.ts': "import './a.ts'; import './d.ts';",
      'scripts/e.mjs': "await import('./e.mjs');",
    };
    expect(cycles(graphOf(planted))).toEqual([
      'src/broker/log/a.ts → src/broker/log/b.ts → src/broker/log/c.ts → src/broker/log/a.ts',
      'src/broker/log/d.ts → src/broker/log/d.ts',
      'scripts/e.mjs → scripts/e.mjs',
    ]);
  });

  test('the check detects an interface that imports the insides of another', () => {
    const planted = {
      'src/cli/commands/consume.ts': "import '../../services/http/routes/consume.ts';",
      'src/embedded/stream.ts': "import '../services/http/routes/stream.ts';",
      'src/services/init/init.ts': "import '../http/problem.ts';",
      'src/services/records/search/filter.ts': "import '../../http/problem.ts';",
      'src/services/http/context.ts': "import '../init/init.ts';",
      'src/worker.ts': "import './services/http/problem.ts';",
    };
    expect(forbiddenImports(graphOf(planted)).map((line) => line.split(' ')[0])).toEqual(Object.keys(planted));
  });

  test('the check detects file and socket access that bypasses the platform interfaces', () => {
    const planted = {
      'src/broker/log/log.ts': "import { openSync } from 'node:fs';",
      'src/broker/network/server.ts': "import 'node:net';",
      'src/common/platform/network/node-network.ts': "import 'node:net';",
    };
    expect(restrictedModuleUses(graphOf(planted))).toEqual([
      'src/broker/log/log.ts imports node:fs',
      'src/broker/network/server.ts imports node:net',
    ]);
  });

  test('the check detects nondeterministic globals, however they are accessed', () => {
    const planted = `
      import { randomBytes } from 'node:crypto';
      const schedule = setImmediate;
      const later = { setTimeout, at: Date.now(), day: new Date(), known: new Date(0) };
      globalThis.setInterval(() => process.nextTick(schedule), Math.random());
      clock.setTimeout(performance.now());
      const setTimeoutMs = { fetch: (fetch: string) => fetch };
    `;
    expect(restrictedGlobalUses('src/broker/log/log.ts', planted)).toEqual([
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
    expect(restrictedGlobalUses('src/common/platform/clock.ts', planted)).toEqual([]);
  });
});

function sourcesIn(folder: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((path) => isInternal(path) && !path.includes('node_modules'))
    .map((path) => `${folder}/${path.replaceAll('\\', '/')}`)
    .sort();
}

function graphOf(files: Readonly<Record<string, string>>): Graph {
  return importsOf(Object.keys(files), (path) => files[path] ?? '');
}

/**
 * Returns the imports of each file. Project files are given as paths relative to the repository root, and other modules
 * by their import specifier.
 */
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

function isInternal(path: string): boolean {
  return path.endsWith('.ts') || path.endsWith('.mjs');
}

/** Returns true if the path equals one of `folders` or is inside one of them. */
function isIn(path: string, folders: readonly string[]): boolean {
  return folders.some((folder) => `${path.replace(/^src\//, '')}/`.startsWith(`${folder}/`));
}

/** The most specific folder in `rules` that contains the file. */
function ruleFor(path: string, rules: ImportRules): string | undefined {
  return Object.keys(rules)
    .filter((folder) => isIn(path, [folder]))
    .sort((a, b) => b.length - a.length)[0];
}

function forbiddenImports(graph: Graph): string[] {
  const subdivided = Object.keys(folderRules).map((folder) => folder.split('/')[0]!);
  return [...graph].flatMap(([path, imports]) => {
    const allowlists: string[][] = [];
    for (const rules of isIn(path, subdivided) ? [topLevelRules, folderRules] : [topLevelRules]) {
      const folder = ruleFor(path, rules);
      if (folder === undefined) return [`${path} has no import rule`];
      allowlists.push([folder, ...rules[folder]!]);
    }
    return imports
      .filter((target) => isInternal(target) && !allowlists.every((folders) => isIn(target, folders)))
      .map((target) => `${path} imports ${target}`);
  });
}

/**
 * Returns true if the file is outside the allowed `folders`. `folders` is undefined for a module or global that any
 * file may use.
 */
function isRestricted(path: string, folders: readonly string[] | undefined): boolean {
  return folders !== undefined && !isIn(path, folders);
}

function restrictedModuleUses(graph: Graph): string[] {
  return [...graph].flatMap(([path, imports]) =>
    imports
      .filter((name) => isRestricted(path, restrictedModules[name.replace(/^node:/, '')]))
      .map((name) => `${path} imports ${name}`),
  );
}

function restrictedExportUses(path: string, source: string): string[] {
  const { module } = parseSync(path, source);
  // A namespace import, a dynamic import and `export *` give access to every export.
  const imported = [
    ...module.staticImports.flatMap(({ moduleRequest, entries }) =>
      entries.filter(({ isType }) => !isType).map(({ importName }) => [moduleRequest.value, importName.name] as const),
    ),
    ...module.staticExports.flatMap(({ entries }) =>
      entries.flatMap(({ isType, moduleRequest, importName }) =>
        isType || moduleRequest === null ? [] : [[moduleRequest.value, importName.name] as const],
      ),
    ),
    ...module.dynamicImports.map(
      ({ moduleRequest: { start, end } }) => [source.slice(start + 1, end - 1), null] as const,
    ),
  ];
  const used = imported.flatMap(([specifier, name]) =>
    restrictedExports
      .filter(([target, , users]) => target === resolve(path, specifier) && !isIn(path, users))
      .flatMap(([target, names]) => (names[0] === '*' ? target : names.filter((each) => each === (name ?? each)))),
  );
  if (!isIn(path, decompressors)) used.push(...(source.match(/(?<=\.)legacyMessages|(?<=Module\(')node:zlib/g) ?? []));
  if (!isIn(path, fetchers)) used.push(...(source.match(/(?<=\.)fetch(?=\()|(?<=client\.)reader(?=\()/g) ?? []));
  if (!isIn(path, jsonParsers)) used.push(...(source.match(/JSON\.parse(?!`)/g) ?? []));
  return used.map((name) => `${path} uses ${name}`);
}

function plainKeyUses(path: string, source: string): string[] {
  const safe = new Set([
    ...Array.from(source.matchAll(/([\w#]+)(?:: | = new )(?:OrderedMap|IntegerSet)\b/g), ([, name]) => name),
    ...Object.entries(mayHavePlainKeys).flatMap(([folder, names]) => (isIn(path, [folder]) ? names : [])),
  ]);
  const used = new Set(Array.from(source.matchAll(CHOSEN_KEY), ([, receiver, argument]) => receiver ?? argument));
  return [...used].filter((name) => !safe.has(name)).map((name) => `${path} needs integerKey for '${name}'`);
}

/** Returns the `restrictedGlobals` that a file uses, in source order and without duplicates. */
function restrictedGlobalUses(path: string, source: string): string[] {
  // Skip files that mention none of the restricted names, because parsing takes 10 ms per file.
  if (!Object.keys(restrictedGlobals).some((name) => source.includes(name))) return [];
  const { program, module } = parseSync(path, source);
  const used = new Set<string>();
  const declared = new Set<string>();
  for (const { entries, moduleRequest } of module.staticImports) {
    for (const { localName } of entries) {
      // Imports from node:crypto are checked like globals; other modules are checked against `restrictedModules`.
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
    .filter((name) => !declared.has(name) && isRestricted(path, restrictedGlobals[name]))
    .map((name) => `${path} uses ${name}`);
}

interface SyntaxNode extends Readonly<Record<string, unknown>> {
  readonly type: string;
}

/**
 * Keys in the syntax tree under which an identifier is a property name, and keys under which it declares a variable.
 */
const NAME_KEYS: ReadonlySet<string> = new Set(['property', 'key']);
const BINDING_KEYS: ReadonlySet<string> = new Set(['id', 'params']);

function isSyntaxNode(value: unknown): value is SyntaxNode {
  return typeof value === 'object' && value !== null && 'type' in value;
}

/**
 * Returns the key under which an expression would appear in `restrictedGlobals`, or undefined if the expression cannot
 * refer to a global.
 */
function globalIn(node: SyntaxNode): string | undefined {
  const nameOf = (part: unknown): string => (isSyntaxNode(part) && typeof part.name === 'string' ? part.name : '');
  if (node.type === 'Identifier') return nameOf(node);
  if (node.type === 'NewExpression' && [node.arguments].flat().length === 0) return `new ${nameOf(node.callee)}()`;
  if (node.type !== 'MemberExpression') return undefined;
  const object = nameOf(node.object);
  const property = nameOf(node.property);
  return object === 'globalThis' ? property : `${object}.${property}`;
}

/** Finds the import cycles by depth-first search. Each cycle is reported once, as a chain of files. */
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
    for (const target of graph.get(path) ?? []) if (isInternal(target)) walk(target);
    trail.pop();
    done.add(path);
  };
  for (const path of graph.keys()) walk(path);
  return found;
}

test('only code that displays groups accepts a partial list of them', () => {
  const users = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .filter((file) => /\b(listGroupsForDisplay|summarizeGroups)\(/.test(readFileSync(join(root, 'src', file), 'utf8')))
    .map((file) => file.replaceAll('\\', '/'));
  expect(users.sort()).toEqual([
    'cli/commands/group.ts',
    'cli/commands/queue.ts',
    'client/groups/group-summaries.ts',
    'client/groups/groups.ts',
    'services/http/rest-proxy/v3/groups.ts',
    'services/http/routes/groups.ts',
  ]);
});
