/**
 * A round-trip test: Samsa writes a data directory, Apache Kafka is started on it, and then Samsa is started on it
 * again.
 */
import assert from 'node:assert/strict';
import { cpSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { startBroker } from '../../harness/broker.ts';
import { loggingJvm } from '../../harness/java/jvm.ts';
import { dump, fill, java } from './programs.ts';
import { dumpOfSamsa, still } from './samsa-on-kafka.ts';

const busy = [
  'log.cleaner.backoff.ms=300',
  'offsets.topic.num.partitions=5',
  'share.coordinator.state.topic.num.partitions=5',
];
/** Warnings that Apache Kafka logs on every start or on a slow machine, unrelated to the directory. */
const usual = [
  /Exceptionally slow controller event/,
  /Performing controller activation/,
  /The config `log\.cleaner\.enable` is deprecated/,
  /Attempting to close NetworkClient that has already been closed/,
];
/**
 * A node tries to register before it knows that it is the controller, and retries. This also happens on Kafka's own
 * directories.
 */
const earlyRegistration =
  /^ERROR .*\(apiKey=CONTROLLER_REGISTRATION,.*\n.*NotControllerException: .* appears to be node 1\./gm;
const recovery = [
  /recover/i,
  /no clean shutdown|clean shutdown file/i,
  // A preallocated file has zeros after its last batch until a clean shutdown trims them. Kafka also logs this warning
  // for its own files.
  /Found invalid messages in log segment \S*\/preallocated-0\//,
];

/**
 * Writes data to Samsa while compaction runs, then stops it cleanly or with SIGKILL. Returns dumps from Samsa, Kafka,
 * and Samsa again.
 */
export async function thereAndBack(home: string, seed: number, end: NodeJS.Signals) {
  const data = join(home, 'data');
  const broker = await startBroker({ logDirs: [data], settings: busy });
  try {
    await fill(broker.address, seed);
    await fill(broker.address, seed + 1, { more: true });
  } finally {
    if (end === 'SIGKILL') await broker.kill();
    else await broker.stop();
  }
  // Apache Kafka runs on a copy of the directory that is made right after Samsa stops, so that both brokers recover
  // from the same state.
  const there = join(home, 'there');
  cpSync(data, there, { recursive: true, preserveTimestamps: true });
  const samsa = await dumpOfSamsa([data]);
  const kafka = await dumpOfKafka([there], end === 'SIGKILL' ? [...usual, ...recovery] : usual);
  await dumpLogIsClean(there);
  const back = await dumpOfSamsa([there]);
  return { samsa, kafka, back };
}

/**
 * Starts Apache Kafka on the directories, dumps what clients see, and stops it. Fails on unexpected warnings in its
 * log.
 */
export async function dumpOfKafka(logDirs: string[], mayWarn = usual) {
  // Postpone the removal of deleted partitions. By default, Apache Kafka removes them after a minute and logs a warning
  // for each missing index.
  const settings = [...still, 'log.segment.delete.delay.ms=3600000'];
  const kafka = await startBroker({ kind: 'kafka', logDirs, settings, java: loggingJvm });
  let seen: unknown;
  try {
    seen = await dump(kafka.address);
  } finally {
    await kafka.stop();
  }
  const warnings = kafka.log
    .replaceAll(earlyRegistration, '')
    .split('\n')
    .filter((line) => /^(WARN|ERROR|FATAL)/.test(line));
  const unexpected = warnings.filter((line) => !mayWarn.some((each) => each.test(line)));
  assert.ok(unexpected.length === 0, `warnings in Kafka's log: ${unexpected.slice(0, 20).join(' | ')}`);
  return seen;
}

/** Asserts that `kafka-dump-log` finds no errors in a directory's log files. Returns the file count. */
export async function dumpLogIsClean(data: string) {
  const files = readdirSync(data, { recursive: true })
    .map((name) => join(data, String(name)))
    .filter((name) => /\/\d{20}\.(log|index|timeindex|txnindex|snapshot)$/.test(name))
    // Skip the metadata log's indexes. Apache Kafka 4.4 leaves them preallocated, which makes `kafka-dump-log` abort.
    .filter((name) => !/__cluster_metadata-0\/\d+\.(index|timeindex)$/.test(name));
  const args = ['--deep-iteration', '--index-sanity-check', '--files', files.join(',')];
  const { out, err } = await java('org.apache.kafka.tools.DumpLogSegments', args);
  assert.doesNotMatch(out, /isvalid: false/);
  const indexes = files.filter((name) => /\.(index|timeindex)$/.test(name));
  const settled = indexes.filter(
    (name) => out.includes(`${name} passed sanity check.`) || out.includes(`${name} is empty.`),
  );
  assert.deepEqual(settled, indexes, 'indexes that passed the sanity check');
  assert.deepEqual(faults(err, data), [], 'what kafka-dump-log found');
  return files.length;
}

/**
 * Returns the errors that `kafka-dump-log` reports, by file. Omits the false alarms that it raises for every compacted
 * log and for every log with a nonzero start offset.
 */
function faults(errors: string, data: string) {
  const found = [];
  let file = '';
  for (const line of errors.split('\n')) {
    const [, named] = /^Non-consecutive offsets in (.*)$/.exec(line) ?? [];
    if (named !== undefined) file = named;
    else if (/^ {2}-?\d+ is followed by \d+$/.test(line)) {
      const isCompacted = /^(compacted|__)/.test(relative(data, file));
      if (!isCompacted && !line.startsWith('  -1 ')) found.push(`${file}:${line}`);
    } else if (line !== '') found.push(line);
  }
  return found;
}
