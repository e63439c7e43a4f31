/** How the suites' JVMs are started: dozens share two cores with brokers and tests, and most live for seconds. */
import { join } from 'node:path';
import { cache, folder, kafkaRelease, once, run } from './tools.mjs';

/** What a broker of Apache Kafka has loaded, as a JVM holds it in memory; without it a JVM starts as well, only later. */
const archive = join(cache, `java-classes-${kafkaRelease}.jsa`);
const small = ['-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData'];

/**
 * Options that come first: later ones win. With them and the archive a broker has taken 2.6 s of CPU when it responds, not
 * 7.9, and `kafka-topics --list` 1.0 s, not 2.5. They are not for what is measured.
 */
export const quickJvm = [
  ...small,
  `-XX:SharedArchiveFile=${archive}`,
  // An archive of another JVM is passed over without a word, which would go to the standard output.
  '-Xlog:disable',
];

/** The same, with a log on the standard output whose lines begin with their level. */
export const loggingJvm = [
  ...quickJvm,
  `-Dlog4j2.configurationFile=${folder('support', 'log4j2.properties')}`,
  `-Dlog4j.configuration=file:${folder('support', 'log4j.properties')}`,
];

/** Makes the archive, once for each release of Apache Kafka. */
export function archiveClasses() {
  const program = folder('support', 'archive-classes.mjs');
  const inputs = [folder('java', 'pom.xml'), program];
  once(`java-archive-${kafkaRelease}`, inputs, archive, () => {
    run(process.execPath, [program, ...small, `-XX:ArchiveClassesAtExit=${archive}`]);
  });
}
