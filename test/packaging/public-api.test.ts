/** Checks the type declarations that the package publishes (ADR 0081). */
import { execFile } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { IMPLEMENTED_KEYS, IMPLEMENTED_TOPIC_KEYS } from '../../src/common/config/catalogue/implemented.ts';

const root = join(import.meta.dirname, '../..');
const MAX_BYTES = 80_000;
const MAX_BYTES_WITH_SHARED = 95_000;
/** The timeout is long because the build tools are installed the first time that the declarations are built. */
const BUILD_TIMEOUT_MS = 300_000;

/** Every name listed here is public API and is covered by semantic versioning. Document a name before you add it. */
const EXPORTS = {
  'samsa-kafka': `ApplicationFinding Broker BrokerConfig BrokerFailedError BrokerOptions ClusterBroker CommittedOffset ConfigError ConfigSources ConnectedClient
    ConsumeOptions ConsumedMessage ControlOptions Decoded DecodedMessage EmbeddedBroker EmbeddedCluster EmbeddedQueueOptions Encodable ErrorName Fault FaultEffect FaultTarget
    HttpServer InitState InjectedFault IsolateOptions Isolation KafkaError KillOptions Logger Message MessageSchema MessageStream ProduceOptions
    ProducedMessage Queue QueueMessage Reject Retry ServeHttpOptions StartBrokerOptions StartClusterOptions StartOffset
    StreamOptions TestClock TopicMetadata TraceFilter TracedRequest Transaction WaitOptions Worker loadBrokerConfig serveHttp silentLogger
    startBroker startCluster`,
  'samsa-kafka/protocol': `Api BatchOptions BatchView Codec CodecOptions DecodeError Decoded Encodable EncodeError ErrorCode
    ErrorName Json KafkaError Message NewRecord Reader Record RecordHeader RecordsOptions VersionRange Writer apis
    batches buildBatch codec decodeWhole encodeWhole errorName fromJson inVersions isRetriable messageNamed records
    toJson versionRange`,
  'samsa-kafka/queue': `AddOptions CloseOptions ConnectionOptions DeadLetter DeadLetterOptions Handler JobCounts KafkaError Message ProducedMessage Queue QueueMessage
    QueueOptions QueueSettings Reject Retry SaslOptions SendOptions TlsOptions Worker WorkerEvents WorkerOptions queue`,
};

/** Declares the global variables that the documentation examples are allowed to use without defining them. */
const EXAMPLE_GLOBALS = `
  declare const broker: import('samsa-kafka').EmbeddedBroker;
  declare const cluster: import('samsa-kafka').EmbeddedCluster;
  declare const config: import('samsa-kafka').BrokerConfig;
  declare const node: import('samsa-kafka').Broker;
  declare const emails: import('samsa-kafka/queue').Queue<{ to: string }>;
  declare const metadataRequest: import('samsa-kafka/protocol').Message;
  declare const bytes: Buffer;`;

/** What the fragments of a page take from its earlier samples, or from the reader's own code. */
const SAMPLE_GLOBALS = `
  declare const broker: import('samsa-kafka').EmbeddedBroker;
  declare const kafka: import('kafkajs').Kafka;
  declare const producer: import('kafkajs').Producer;
  declare const consumer: import('kafkajs').Consumer;
  declare const invoice: import('kafkajs').Message;
  declare const next: import('kafkajs').TopicPartitionOffset;
  declare var samsa: { close(): Promise<void> };
  declare const KafkaContainer: any;`;

const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd: root });
const read = (path: string): string => readFileSync(path, 'utf8');
const fileOf = (entry: string): string => join(root, entry.replace('samsa-kafka', 'dist'), 'index.d.ts');
const resolve = (from: string, path: string): string => join(dirname(from), path.replace(/\.js$/, '.d.ts'));

/** The names in a file's `export { … }` or `import { … }` statements, and where each comes from. */
function bindings(file: string, keyword: 'export' | 'import'): Map<string, { name: string; from: string | undefined }> {
  const statements = read(file).matchAll(new RegExp(`^${keyword} (?:type )?\\{ (.*) \\}(?: from '(.*)')?;`, 'gm'));
  return new Map(
    [...statements].flatMap(([, list = '', from]) =>
      list.split(', ').map((binding) => {
        const [name = '', alias = name] = binding.split(' as ');
        return [alias, { name, from }] as const;
      }),
    ),
  );
}

/** The doc comment of an export, without its asterisks; empty if there is none. */
function docOf(file: string, exported: string): string {
  const binding = bindings(file, 'export').get(exported)!;
  const { name, from } = bindings(file, 'import').get(binding.name) ?? binding;
  if (from !== undefined) return docOf(resolve(file, from), name);
  const declaration = `(?:declare )?(?:class|const|function|interface|type) ${name.replace('$', '\\$')}[ <(:]`;
  const [, doc = ''] = new RegExp(`^/\\*\\*((?:(?!\\*/)[^])*)\\*/\\n${declaration}`, 'm').exec(read(file)) ?? [];
  return doc.replaceAll(/^ \*/gm, '').trim();
}

/** Returns a declaration file together with all the files that it imports. */
function withImports(file: string): Set<string> {
  const imported = Array.from(read(file).matchAll(/^(?:im|ex)port .*'(\..*)';$/gm), ([, path]) => resolve(file, path!));
  return new Set([file, ...imported.flatMap((each) => [...withImports(each)])]);
}

beforeAll(() => node('scripts/build.mjs', '--types').then(() => {}), BUILD_TIMEOUT_MS);

test('the package has only the documented entry points', () => {
  const files = readdirSync(join(root, 'dist'), { recursive: true, encoding: 'utf8' });
  const built = files.filter((file) => file.endsWith('index.d.ts')).map((file) => join(root, 'dist', file));
  expect(built.sort()).toEqual(Object.keys(EXPORTS).map(fileOf));
});

describe.each(Object.entries(EXPORTS))('%s', (entry, list) => {
  const names = list.split(/\s+/);

  test('exports exactly the documented API', () => {
    expect([...bindings(fileOf(entry), 'export').keys()].sort()).toEqual(names);
  });

  test('has less than 80 KB of type declarations, or 95 KB with the files that it shares with other entry points', () => {
    expect(Buffer.byteLength(read(fileOf(entry)))).toBeLessThan(MAX_BYTES);
    expect(Buffer.byteLength([...withImports(fileOf(entry))].map(read).join(''))).toBeLessThan(MAX_BYTES_WITH_SHARED);
  });

  test('declares no internal classes', () => {
    const text = [...withImports(fileOf(entry))].map(read).join('');
    const classes = Array.from(text.matchAll(/^declare (?:abstract )?class (\w+)/gm), ([, name]) => name!);
    // `EmbeddedTarget` is the base class of `EmbeddedBroker` and `EmbeddedCluster`.
    const published = ['EmbeddedTarget', ...Object.values(EXPORTS).flatMap((each) => each.split(/\s+/))];
    expect(classes.filter((name) => !published.includes(name))).toEqual([]);
  });

  test('every export has a doc comment and an example', () => {
    expect(names.filter((name) => !/^[^@].*@example\s+\S/s.test(docOf(fileOf(entry), name)))).toEqual([]);
  });
});

/** Runs a strict compiler on some files, and resolves with its errors. */
async function typeErrors(files: Readonly<Record<string, string>>, options: object = {}): Promise<string> {
  // Write the files to a directory inside the package, so that their imports resolve to this package.
  mkdirSync(join(root, '.cache'), { recursive: true });
  const project = mkdtempSync(join(root, '.cache', 'examples-'));
  onTestFinished(() => rmSync(project, { recursive: true }));
  for (const [name, source] of Object.entries(files)) writeFileSync(join(project, name), source);

  const strict = { strict: true, noEmit: true, module: 'nodenext', lib: ['esnext'], types: ['node'] };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions: { ...strict, ...options } }));
  return node('node_modules/typescript/bin/tsc', '-p', project).then(
    () => '',
    (failure) => failure.stdout || failure.message,
  );
}

test('all examples type-check against the published declarations', async () => {
  const files = Object.entries(EXPORTS).map(([entry, list]) => {
    const names = list.split(/\s+/);
    const examples = names.map((name) => `{ // ${name}\n${docOf(fileOf(entry), name).split(/@example\s/)[1]}\n}`);
    const source = [`import { ${names.join(', ')} } from '${entry}';`, ...examples].join('\n');
    return [`${entry.replace('/', '-')}.mts`, source];
  });
  // The build rewrites the unions of config keys.
  const withKeys = (keys: readonly string[]) => JSON.stringify(Object.fromEntries(keys.map((key) => [key, 1])));
  const configs = `import type { InitState } from 'samsa-kafka';
    ({ configs: ${withKeys(IMPLEMENTED_KEYS)} }) satisfies InitState;
    ({ topics: [{ name: 't', configs: ${withKeys(IMPLEMENTED_TOPIC_KEYS)} }] }) satisfies InitState;
    // @ts-expect-error
    ({ configs: { 'log.cleaner.dirs': 1 } }) satisfies InitState;`;
  const others = { 'configs.mts': configs, 'globals.d.ts': EXAMPLE_GLOBALS };
  expect(await typeErrors({ ...Object.fromEntries(files), ...others })).toBe('');
});

test("the manual's samples type-check against the published declarations", async () => {
  const files: Record<string, string> = { 'globals.d.ts': SAMPLE_GLOBALS };
  for (const page of globSync(['README.md', 'docs/*.md', 'docs/{getting-started,guides,reference,concepts}/**/*.md'], {
    cwd: root,
  })) {
    const text = read(join(root, page));
    for (const { 1: language, 2: code = '', index } of text.matchAll(/^```([jt]s)\n(.*?)^```$/gms)) {
      // Keep the line numbers of the page.
      const source = '\n'.repeat(text.slice(0, index).split('\n').length) + code;
      const isCommonJs = /^\/\/ \S+\.c?js\n/.test(code);
      files[`${page.replaceAll(/[\\/]/g, '-')}-${index}.${isCommonJs ? 'c' : 'm'}${language}`] = source;
    }
  }
  expect(Object.keys(files).length).toBeGreaterThan(30);
  // JavaScript has no annotations, so its parameters are `any`.
  const options = {
    checkJs: true,
    noImplicitAny: false,
    skipLibCheck: true,
    lib: ['esnext', 'dom'],
    types: ['node', 'vitest/globals'],
  };
  expect(await typeErrors(files, options)).toBe('');
});
