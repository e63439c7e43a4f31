/**
 * Downloads, compiles and runs Java programs. The JVM options are tuned for dozens of JVMs that share two CPU cores with
 * the brokers and the tests, and that mostly run for only a few seconds.
 */
import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { TYPESCRIPT } from '../commands.ts';
import { cache, folder, kafkaRelease, once, run } from '../install.ts';
import { type Service, startService } from '../service.ts';
import { HANG_MS } from '../wait.ts';

const KAFKA_POM = 'harness/java/pom.xml';

/**
 * A class data sharing archive of the classes that Apache Kafka loads. It is optional, and only speeds up JVM startup.
 */
const archive = join(cache, `kafka-${kafkaRelease}.jsa`);
/**
 * Apache Kafka unmaps its indexes with `sun.misc.Unsafe`, and its codecs load native libraries. Without these options,
 * the JVM prints warnings about both among the output that the suites check.
 */
const allowed = ['--sun-misc-unsafe-memory-access=allow', '--enable-native-access=ALL-UNNAMED'];
const small = [...allowed, '-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData'];

/**
 * JVM options for fast startup; not for benchmarks. Pass them first, so that later options override them. With the
 * class archive, they cut a broker's startup CPU time from 7.9 s to 2.6 s, and `kafka-topics --list` from 2.5 s to 1.0
 * s.
 */
export const quickJvm = [
  ...small,
  `-XX:SharedArchiveFile=${archive}`,
  // Disable JVM logging, so that a class archive from another JVM version is ignored silently. The warning would
  // otherwise go to standard output.
  '-Xlog:disable',
];

/** Like `quickJvm`, but logs to standard output with each line prefixed by its level. */
export const loggingJvm = [
  ...quickJvm,
  `-Dlog4j2.configurationFile=${folder('harness/java/log4j2.properties')}`,
  `-Dlog4j.configuration=file:${folder('harness/java/log4j.properties')}`,
];

/** Creates the class data sharing archive, unless it already exists for this Apache Kafka release. */
export function archiveClasses(): void {
  const program = folder('harness/java/archive-classes.ts');
  once(`archive-${kafkaRelease}`, [folder(KAFKA_POM), program], archive, () => {
    run(process.execPath, [...TYPESCRIPT, program, ...small, `-XX:ArchiveClassesAtExit=${archive}`]);
  });
}

/** The class path of an Apache Kafka release, as published: the broker, the clients and the tools. */
export function kafkaJars(release = kafkaRelease): string {
  return jarsOf(release.startsWith('3.') ? 'harness/java/kafka-3.pom.xml' : KAFKA_POM, release);
}

/** The class path of the jars that a POM in `compat-tests/` lists. Its `kafka.version` is set to `release`. */
export function jarsOf(pom: string, release = kafkaRelease): string {
  const name = cacheName('jars', pom, release);
  const jars = join(cache, name);
  const properties = [`-Dkafka.version=${release}`, `-DoutputDirectory=${jars}`];
  once(name, [folder(pom)], jars, () => {
    // Maven only adds files, so after an upgrade both versions of a jar would be on the class path.
    rmSync(jars, { recursive: true, force: true });
    run('mvn', ['-B', '-q', '-f', folder(pom), ...properties, 'dependency:copy-dependencies']);
  });
  return join(jars, '*');
}

/**
 * Compiles classes of a directory in `compat-tests/`, which may use `Commands.java`. Returns the class path to run them.
 * @example compileJava('cluster', ['Copier', 'Writer'])
 */
export function compileJava(directory: string, classes: readonly string[], pom = KAFKA_POM): string {
  const name = cacheName('classes', directory, ...classes, kafkaRelease);
  const sources = [folder('harness/java/Commands.java'), ...classes.map((each) => folder(directory, `${each}.java`))];
  const jars = jarsOf(pom);
  const output = join(cache, name);
  once(name, [folder(pom), ...sources], output, () => run('javac', ['-cp', jars, '-d', output, ...sources]));
  return [jars, output].join(delimiter);
}

function cacheName(...parts: string[]): string {
  return parts.join('-').replaceAll('/', '-');
}

/**
 * Starts a Java program that responds to commands on its standard input.
 * @param options additional JVM options
 */
export function startJavaService(
  classPath: string,
  mainClass: string,
  options: string[] = [],
  args: string[] = [],
): Service {
  return startService('Kafka', ['java', ...quickJvm, ...options, '-cp', classPath, mainClass, ...args]);
}

export type JavaProcess = ReturnType<typeof startJavaProcess>;

/**
 * Starts a Java program that runs until it is stopped. `exited`, `kill` and `stop` resolve with its exit code, or with
 * the signal that ended it.
 * @param options additional JVM options
 */
export function startJavaProcess(
  classPath: string,
  mainClass: string,
  args: string[],
  options: string[] = [],
  stopTimeoutMs = HANG_MS,
) {
  const child = spawn('java', [...loggingJvm, ...options, '-cp', classPath, mainClass, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => output.push(chunk));
  const exited = new Promise<number | string | null>((resolve) =>
    child.once('exit', (code, signal) => resolve(signal ?? code)),
  );
  const end = (signal: NodeJS.Signals) => {
    child.kill(signal);
    const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
    return exited.finally(() => clearTimeout(timer));
  };
  return {
    pid: child.pid!,
    hasExited: () => child.exitCode !== null,
    log: () => Buffer.concat(output).toString(),
    exited,
    kill: () => end('SIGKILL'),
    stop: () => end('SIGTERM'),
  };
}
