/** JVM options for the suites. Dozens of JVMs share two cores with brokers and tests, and most run for only seconds. */
import { join } from 'node:path';
import { cache, folder, kafkaRelease, once, run } from './tools.mjs';

/**
 * A class data sharing archive of the classes that Apache Kafka loads. It is optional, and only speeds up JVM startup.
 */
const archive = join(cache, `java-classes-${kafkaRelease}.jsa`);
const small = ['-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData'];

/**
 * Options that come first: later ones win. With them and the archive a broker has taken 2.6 s of CPU when it responds, not
 * 7.9, and `kafka-topics --list` 1.0 s, not 2.5. They are not for what is measured.
 */
export const quickJvm = [
  ...small,
  `-XX:SharedArchiveFile=${archive}`,
  // Silently ignore an archive from another JVM version. The warning would go to standard output.
  '-Xlog:disable',
];

/** Like `quickJvm`, but logs to standard output with each line prefixed by its level. */
export const loggingJvm = [
  ...quickJvm,
  `-Dlog4j2.configurationFile=${folder('support', 'log4j2.properties')}`,
  `-Dlog4j.configuration=file:${folder('support', 'log4j.properties')}`,
];

/** Creates the archive, once per Apache Kafka release. */
export function archiveClasses() {
  const program = folder('support', 'archive-classes.mjs');
  const inputs = [folder('java', 'pom.xml'), program];
  once(`java-archive-${kafkaRelease}`, inputs, archive, () => {
    run(process.execPath, [program, ...small, `-XX:ArchiveClassesAtExit=${archive}`]);
  });
}
