/**
 * Compacts the same sequence of batches with Samsa's log and with Apache Kafka's. The resulting files must be
 * byte-identical, except for compressed data. Each implementation then continues from the other's files. No broker
 * runs: Kafka's classes work on one directory and Samsa's on a copy, both with a mock clock.
 *
 * Each round appends tombstones, records without a key, transactions, all codecs and messages of magic 0 and 1, reopens
 * the log as after a shutdown or a crash, and compacts it with memory for all keys or only a few. Segment names,
 * batches, indexes and producer state are compared. The active segment's `.index` may have one more entry in Samsa,
 * because Kafka restarts its count of bytes since the last entry when it opens a segment.
 *
 *   --seeds N   the number of histories (60)
 *   --seed N    the first one (1)
 */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, test } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../harness/cleanup.ts';
import { compileJava, startJavaService } from '../../harness/java/jvm.ts';
import type { Service } from '../../harness/service.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { compressedCount, describeBatches, RandomBatches, type Run, runSamsa } from './samsa-log.ts';

const options = suiteOptions({ seeds: { type: 'string', default: '60' }, seed: { type: 'string', default: '1' } });
const seeds = Array.from({ length: Number(options.seeds) }, (_, at) => Number(options.seed) + at);
const rounds = 6;
const startMs = 1_700_000_000_000;
/**
 * The error with which Kafka stops cleaning a log when the last message in the range being compacted has magic 0 or 1
 * and must be removed. Samsa leaves an empty batch of magic 2 at its offset. A random history ends there.
 */
const emptyLegacyBatch = 'Empty batches are only supported for magic v2';

type Setting = 'segmentBytes' | 'segmentIndexBytes' | 'indexIntervalBytes' | 'deleteRetentionMs' | 'minCompactionLagMs';
type Work = Omit<Run, 'directory' | 'config'> & { readonly settings: Record<Setting, number> };

let kafka: Service;
const home = temporaryDirectory('compaction');
const totals = { batches: 0, equal: 0, compressed: 0, givenUp: 0 };

beforeAll(() => {
  const classPath = compileJava('comparison/compaction', ['KafkaLog']);
  kafka = startJavaService(classPath, 'org.apache.kafka.storage.internals.log.KafkaLog');
});
afterEach(() => {
  for (const name of readdirSync(home)) removeDirectory(join(home, name));
});
afterAll(() => {
  kafka.end();
  console.log(
    `${totals.batches} batches compared, ${totals.equal} of them equal in every byte; ` +
      `${totals.compressed} files had compressed ones that differ in the codec's output alone; ` +
      `Kafka gave up ${totals.givenUp} histories`,
  );
});

test.each(seeds)('seed %i: both brokers produce the same logs', runSeed);

async function runSeed(seed: number) {
  const isCompressed = seed % 3 === 0;
  // When the cleaner has little memory, Kafka may start a pass in the middle of a segment. It then treats transactions
  // that were aborted earlier in that segment as still open, and misses their producers' later tombstones. Runs with
  // little memory therefore abort no transactions.
  const hasLittleMemory = seed % 4 === 1;
  const history = new RandomBatches(seed, {
    keys: 10 + (seed % 7) * 40,
    isCompressed,
    hasAborts: !hasLittleMemory,
  });
  const settings = {
    segmentBytes: 8000 + history.below(12_000),
    segmentIndexBytes: 65_536,
    indexIntervalBytes: 100 + history.below(1000),
    deleteRetentionMs: history.chance(0.2) ? 0 : 60_000,
    minCompactionLagMs: history.chance(0.3) ? 20_000 : 0,
  };
  let from = 0;
  let nowMs = startMs;
  for (let round = 0; round < rounds; round++) {
    nowMs += 30_000;
    const appended = Array.from({ length: 20 + history.below(80) }, () => history.next(nowMs)).flat();
    const mapBytes = 24 * (hasLittleMemory ? 20 + history.below(30) : 2000);
    // A simulated crash loses no data, but forces both implementations to recover the log.
    const wasCleanlyClosed = history.chance(0.7);
    // Samsa alternates between compacting in a worker thread, as a broker does, and on the event loop.
    const isInWorker = (seed + round) % 2 === 0;
    const work = { settings, nowMs, wasCleanlyClosed, appended, from, mapBytes, isInWorker };
    const before = join(home, 'log-0');
    mkdirSync(before, { recursive: true });
    const ours = copyOf(before, 'samsa');
    const theirs = copyOf(before, 'kafka');
    const response = await runOnKafka(theirs, work).catch((error) => {
      if (!String(error).includes(emptyLegacyBatch)) throw error;
    });
    if (response === undefined) {
      totals.givenUp += 1;
      return;
    }
    const responses = [await runOnSamsa(ours, work), response];
    assert.equal(responses[0], responses[1], `round ${round}: cleaner offset, log end offset and producer state`);
    const endOffset = Number(responses[0]!.split(' ')[0]);
    compare(ours, theirs, endOffset, `round ${round}`);
    if (endOffset >= 0) from = endOffset;
    rmSync(before, { recursive: true });
    cpSync(history.chance(0.5) ? ours : theirs, before, { recursive: true, preserveTimestamps: true });
  }
}

function copyOf(directory: string, side: string) {
  const copy = join(home, side, 'log-0');
  rmSync(copy, { recursive: true, force: true });
  cpSync(directory, copy, { recursive: true, preserveTimestamps: true });
  return copy;
}

function runOnSamsa(directory: string, { settings, ...work }: Work) {
  const config = { ...settings, cleanupPolicy: new Set(['compact'] as const), fileDeleteDelayMs: 0 };
  return runSamsa({ directory, config, ...work });
}

async function runOnKafka(directory: string, { settings, nowMs, wasCleanlyClosed, appended, from, mapBytes }: Work) {
  const config = Object.entries({
    'cleanup.policy': 'compact',
    'internal.segment.bytes': settings.segmentBytes,
    'segment.index.bytes': settings.segmentIndexBytes,
    'index.interval.bytes': settings.indexIntervalBytes,
    'delete.retention.ms': settings.deleteRetentionMs,
    'min.compaction.lag.ms': settings.minCompactionLagMs,
  });
  const text = config.map(([key, value]) => `${key}=${value}`).join(';');
  const batches = join(home, 'batches');
  writeFileSync(batches, Buffer.concat(appended));
  const how = wasCleanlyClosed ? 'clean' : 'crashed';
  return kafka.ask(['run', directory, text, nowMs, how, batches, from, mapBytes].join('\t'));
}

/**
 * Compares the batches, the aborted transactions and the indexes of compacted segments. Index entries of the active
 * segment are not compared: in Kafka, unlike in Samsa, they depend on when the segment was opened.
 */
function compare(ours: string, theirs: string, endOffset: number, what: string) {
  const names = (directory: string) =>
    readdirSync(directory)
      .filter((name) => /\.(log|txnindex)$/.test(name))
      .filter((name) => !name.endsWith('.txnindex') || readFileSync(join(directory, name)).length > 0)
      .sort();
  assert.deepEqual(names(ours), names(theirs), `${what}: files`);
  for (const name of names(ours)) {
    const our = join(ours, name);
    const their = join(theirs, name);
    const areEqual = readFileSync(our).equals(readFileSync(their));
    if (name.endsWith('.txnindex')) {
      assert.ok(areEqual, `${what}: ${name}`);
      continue;
    }
    const batches = describeBatches(our);
    totals.batches += batches.length;
    if (areEqual) totals.equal += batches.length;
    else {
      assert.deepEqual(batches, describeBatches(their), `${what}: ${name}`);
      assert.ok(compressedCount(our) > 0, `${what}: ${name} differs without a compressed batch`);
      totals.compressed += 1;
      continue;
    }
    if (Number.parseInt(name, 10) >= endOffset) continue;
    for (const index of ['index', 'timeindex']) compareIndexes(our, their, index, what);
  }
}

function compareIndexes(ourLog: string, theirLog: string, suffix: string, what: string) {
  const our = ourLog.replace(/log$/, suffix);
  const their = theirLog.replace(/log$/, suffix);
  const bytes = existsSync(our) ? readFileSync(our) : Buffer.alloc(0);
  const kafkas = existsSync(their) ? readFileSync(their) : Buffer.alloc(0);
  assert.deepEqual(bytes.toString('hex'), kafkas.toString('hex'), `${what}: ${our}`);
}
