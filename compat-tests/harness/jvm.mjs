/**
 * JVM options for the test suites. They are tuned for dozens of JVMs that share two CPU cores with the brokers and the
 * tests, and that mostly run for only a few seconds.
 */
import { join } from 'node:path';
import { cache, folder, kafkaRelease, once, run } from './tools.mjs';

/**
 * A class data sharing archive of the classes that Apache Kafka loads. It is optional, and only speeds up JVM startup.
 */
const archive = join(cache, `java-classes-${kafkaRelease}.jsa`);
const small = ['-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData'];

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
  `-Dlog4j2.configurationFile=${folder('harness', 'log4j2.properties')}`,
  `-Dlog4j.configuration=file:${folder('harness', 'log4j.properties')}`,
];

/** Creates the class data sharing archive, unless it already exists for this Apache Kafka release. */
export function archiveClasses() {
  const program = folder('harness', 'archive-classes.mjs');
  const inputs = [folder('clients/java', 'pom.xml'), program];
  once(`java-archive-${kafkaRelease}`, inputs, archive, () => {
    run(process.execPath, [program, ...small, `-XX:ArchiveClassesAtExit=${archive}`]);
  });
}
