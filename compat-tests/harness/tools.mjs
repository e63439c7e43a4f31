/**
 * Installs the dependencies of third-party clients, each with its own package manager. Installs are cached across runs.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../scripts/bootstrap.mjs';

export const cache = join(root, '.cache', 'compat');
export const folder = (...names) => join(root, 'compat-tests', ...names);
/** The Apache Kafka release that Samsa tracks. The suites use its jars. */
export const { kafkaRelease } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
/**
 * The Kafka release number without its patch version, in the form used by `--release-version` and in feature level
 * names.
 */
export const featureRelease = kafkaRelease.replace(/\.\d+$/, '');

/** Runs an installation command. Its output is shown only if it fails. */
export function run(command, args, options = {}) {
  const done = spawnSync(command, args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 28, ...options });
  if (done.error?.code === 'ENOENT') throw new Error(`${command} is not installed, and this suite needs it`);
  if (done.error !== undefined) throw done.error;
  if (done.status !== 0) throw new Error(`${command} ${args.join(' ')} failed:\n${done.stdout}\n${done.stderr}`);
  return done.stdout;
}

/**
 * Runs `work`, which must create the directory `made`. Skips it if it has already run and the files in `inputs` have
 * not changed since. If another suite is running the same work, waits for it to finish.
 */
export function once(name, inputs, made, work) {
  const stamp = join(cache, `${name}.stamp`);
  const hash = createHash('sha256');
  for (const input of inputs) hash.update(readFileSync(input));
  const wanted = hash.digest('hex');
  mkdirSync(cache, { recursive: true });
  const lock = openSync(join(cache, `${name}.lock`), 'w');
  try {
    // Lock the file. The lock is held until this process closes the file. On systems without the `flock` command, no
    // lock is taken.
    spawnSync('flock', ['0'], { stdio: [lock, 'ignore', 'inherit'] });
    if (existsSync(made) && existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted) return;
    work();
    writeFileSync(stamp, wanted);
  } finally {
    closeSync(lock);
  }
}

/** Installs the npm packages of a compat-tests/ folder from its lockfile. */
export function npmInstall(name) {
  const cwd = folder(name);
  const inputs = [join(cwd, 'package.json'), join(cwd, 'package-lock.json')];
  once(`npm-${name}`, inputs, join(cwd, 'node_modules'), () =>
    run('npm', ['ci', '--no-audit', '--no-fund', '--engine-strict=false'], {
      cwd,
      shell: process.platform === 'win32',
    }),
  );
}

/** Installs the latest Node LTS. Returns the path of the binary. */
export function newestLtsNode() {
  return nodeOfPackage('harness/node/lts');
}

/** Installs the Node version that the given compat-tests/ folder depends on. Returns the path of the binary. */
export function nodeOfPackage(name) {
  npmInstall(name);
  return folder(name, 'node_modules', 'node', 'bin', process.platform === 'win32' ? 'node.exe' : 'node');
}

/** Creates a Python virtual environment with a client's requirements. Returns the interpreter's path. */
export function pythonWith(name) {
  const environment = join(cache, `python-${name}`);
  const python = join(environment, 'bin', 'python');
  const requirements = folder(name, 'requirements.txt');
  once(`python-${name}`, [requirements], environment, () => {
    run('python3', ['-m', 'venv', '--clear', environment]);
    run(python, ['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check', '-r', requirements]);
  });
  return python;
}

/** Builds a folder's Go program without optimization, which halves the build time. Returns the binary's path. */
export function goBuild(name) {
  const binary = join(cache, name);
  run('go', ['build', '-gcflags=all=-N -l', '-o', binary, '.'], {
    cwd: folder(name),
    env: { ...process.env, GOFLAGS: '-mod=readonly' },
  });
  return binary;
}

/** Returns the class path of Kafka's jars, plus the Java test client. */
export function javaClassPath() {
  return compiledJava(
    'java-classes',
    ['Client.java', 'Commands.java', 'Records.java', 'Scenarios.java', 'Transactions.java'].map((file) =>
      folder('clients/java', file),
    ),
  );
}

/** The class path of Kafka's jars and of the test program that drives Kafka's log and log cleaner classes. */
export function compactionClassPath() {
  return compiledJava('java-compaction', [folder('comparison/compaction', 'KafkaLog.java')]);
}

/** The class path of Kafka's jars and of the programs that write test data to a broker and dump its contents. */
export function dataDirectoryClassPath() {
  return compiledJava(
    'java-data-directory',
    ['Dump.java', 'Fill.java'].map((file) => folder('comparison/data-directory', file)),
  );
}

/** The class path of Kafka's jars and of the test program that makes the Admin client calls. */
export function adminClassPath() {
  const kinds = ['Topic', 'Config', 'Security', 'Cluster', 'Group', 'Admin'].map((kind) => `${kind}Calls.java`);
  return compiledJava(
    'java-admin',
    ['Brokers.java', 'Calls.java', ...kinds].map((file) => folder('comparison/admin', file)),
  );
}

/** The class path of Kafka's jars and of the test clients that run as fast as their quotas allow. */
export function quotasClassPath() {
  return compiledJava('java-quotas', [folder('comparison/quotas', 'Throttled.java')]);
}

/** The class path of Kafka's jars and of the test clients that write and verify a large tiered topic. */
export function tieredStorageClassPath() {
  return compiledJava('java-tiered-storage', [
    folder('clients/java', 'Commands.java'),
    folder('features/tiered-storage', 'Archive.java'),
  ]);
}

/** The Apache Kafka test jar that contains LocalTieredStorage. */
export function localTieredStorageClassPath() {
  return jarsOf('java-local-tiered-storage', folder('features/tiered-storage', 'pom.xml'));
}

/** The class path of Kafka's jars and of the benchmark programs. */
export function benchClassPath() {
  return compiledJava(
    'java-bench',
    ['Latency.java', 'Queues.java', 'Transactions.java'].map((file) => join(root, 'bench', 'java', file)),
  );
}

/** The class path of Kafka's jars and of the test program that runs Kafka's dump-log tool. */
export function dumpLogClassPath() {
  return compiledJava('java-dump-log', [folder('comparison/dump-log', 'DumpLog.java')]);
}

/** The class path of Kafka's jars and of the test program that runs Kafka's command-line tools. */
export function toolsClassPath() {
  return compiledJava('java-tools', [folder('comparison/tools', 'Tools.java')]);
}

/** The class path of Kafka's jars and of the test consumer that reports its group membership events. */
export function groupsClassPath() {
  return compiledJava('java-groups', [folder('features/groups', 'Member.java')]);
}

/** The class path of Kafka's jars and of the clients that make mistakes on command. */
export function findingsClassPath() {
  return compiledJava('java-findings', [folder('diagnostics/findings', 'Actors.java')]);
}

/** The class path of Kafka's jars and of the share consumers that the tests control through commands. */
export function shareGroupsClassPath() {
  return compiledJava('java-share-groups', [folder('features/share-groups', 'Workers.java')]);
}

/**
 * The class path of Apache Kafka's published test jars and of the program that runs those tests against other brokers.
 */
export function kafkaTestsClassPath() {
  const libsOf = folder('features/share-groups', 'kafka-tests.pom.xml');
  return compiledJava('java-kafka-tests', [folder('features/share-groups', 'KafkaTests.java')], { libsOf });
}

/** The class path of Kafka's jars and of the test producer that measures how long partitions are unavailable. */
export function clusterClassPath() {
  const sources = ['Copier.java', 'Writer.java'].map((file) => folder('cluster', file));
  return compiledJava('java-cluster', [folder('clients/java', 'Commands.java'), ...sources]);
}

/** The class path of Kafka's jars and of the test clients for the fault injection suite. */
export function faultsClassPath() {
  return compiledJava('java-faults', [folder('clients/java', 'Commands.java'), folder('faults/nemesis', 'Workload.java')]);
}

/** The class path of Kafka's jars and of the billing service that `samsa chaos` tests. */
export function chaosClassPath() {
  return compiledJava('java-chaos', [folder('diagnostics/chaos', 'Billing.java')]);
}

/** The class path of the Kafka Streams jars and of the application that `samsa chaos` tests. */
export function chaosStreamsClassPath() {
  const libsOf = folder('features/transactions', 'streams.pom.xml');
  return compiledJava('java-chaos-streams', [folder('diagnostics/chaos', 'Sales.java')], { libsOf });
}

/** The class path of the Kafka Streams jars and of the applications that stay connected during resets. */
export function resetClassPath() {
  const libsOf = folder('features/transactions', 'streams.pom.xml');
  return compiledJava('java-reset', [folder('features/reset', 'Applications.java')], { libsOf });
}

/** The class path of the Kafka Streams jars and of the test application. */
export function streamsClassPath() {
  const sources = ['WordCount.java', 'Words.java'].map((file) => folder('features/transactions', file));
  return compiledJava('java-streams', sources, { libsOf: folder('features/transactions', 'streams.pom.xml') });
}

/**
 * The class path of unmodified Flink, its Kafka connector, the Kafka client that the connector depends on, and the test
 * job.
 */
export function flinkClassPath() {
  const sources = ['Numbers.java'].map((file) => folder('features/transactions', file));
  return compiledJava('java-flink', sources, { libsOf: folder('features/transactions', 'flink.pom.xml') });
}

/**
 * Confluent's Schema Registry client, plus the test program. On Maven Central the client is available only inside a
 * Flink jar.
 */
export function confluentClassPath() {
  return compiledJava('java-confluent', [folder('features/schemas', 'Confluent.java')], {
    libsOf: folder('features/schemas', 'pom.xml'),
  });
}

/** The class path of Confluent's Schema Registry client, Flink, and a test job that reads and writes Avro. */
export function flinkAvroClassPath() {
  const libsOf = folder('features/schemas', 'flink.pom.xml');
  return compiledJava('java-flink-avro', [folder('features/schemas', 'AvroJob.java')], { libsOf });
}

/** The jars of an earlier release of Apache Kafka, as published. */
export function earlierClassPath(release) {
  return jarsOf('java', folder('clients/java', 'pom.xml'), release);
}

/** The server jars of an Apache Kafka 3.x release. */
export function kafka3ClassPath(release) {
  return jarsOf('java-kafka-3', folder('comparison/data-directory', 'kafka-3.pom.xml'), release);
}

/** The Kafka Connect and MirrorMaker jars. */
export function connectClassPath() {
  return jarsOf('java-connect', folder('clients/connect', 'pom.xml'));
}

/** @param libsOf the pom.xml file that lists the jars to compile against */
function compiledJava(kind, sources, { libsOf: pom = folder('clients/java', 'pom.xml') } = {}) {
  const name = `${kind}-${kafkaRelease}`;
  const jars = jarsOf(pom === folder('clients/java', 'pom.xml') ? 'java' : kind, pom);
  const classes = join(cache, name);
  const classPath = [jars, classes].join(process.platform === 'win32' ? ';' : ':');
  once(name, [pom, ...sources], classes, () => run('javac', ['-cp', jars, '-d', classes, ...sources]));
  return classPath;
}

/**
 * Returns the class path of the jars listed in a pom.xml file. The file does not specify an Apache Kafka version;
 * `release` is used instead.
 */
export function jarsOf(kind, pom, release = kafkaRelease) {
  const name = `${kind}-libs-${release}`;
  const libs = join(cache, name);
  once(name, [pom], libs, () => {
    const version = `-Dkafka.version=${release}`;
    run('mvn', ['-B', '-q', '-f', pom, version, 'dependency:copy-dependencies', `-DoutputDirectory=${libs}`]);
  });
  return join(libs, '*');
}
