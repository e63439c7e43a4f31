/**
 * Converts remote segments between two storage layouts: that of Aiven's tiered storage plugin, which Samsa also uses,
 * and that of Kafka's LocalTieredStorage.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * Maps the index names of Aiven's plugin to the file suffixes that LocalTieredStorage uses. The entries are in the
 * order in which the plugin stores the indexes.
 */
const INDEXES = {
  offset: 'index',
  timestamp: 'timeindex',
  producerSnapshot: 'snapshot',
  leaderEpoch: 'leader_epoch_checkpoint',
  transaction: 'txnindex',
};
const CHUNK_BYTES = 4 * 1024 ** 2;

interface Manifest {
  chunkIndex: object;
  segmentIndexes: Record<string, { position: number; size: number } | null>;
}

export function toLocalTieredStorage(from: string, to: string) {
  for (const name of logsIn(from)) {
    const [, topic, topicId, partition, segment = ''] = /^(.+)-(.{22})\/(\d+)\/(.+)$/.exec(name)!;
    const read = (suffix: string) => readFileSync(join(from, `${name}.${suffix}`));
    const target = join(to, `${topic}-${partition}-${topicId}`, segment);
    const { chunkIndex, segmentIndexes }: Manifest = JSON.parse(read('rsm-manifest').toString());
    assert.deepEqual(chunkIndex, chunkIndexOf(read('log').length));
    write(`${target}.log`, read('log'));
    for (const [type, suffix] of Object.entries(INDEXES)) {
      if (segmentIndexes[type] === null) continue;
      const { position, size } = segmentIndexes[type]!;
      write(`${target}.${suffix}`, read('indexes').subarray(position, position + size));
    }
  }
  rmSync(from, { recursive: true, force: true });
}

export function fromLocalTieredStorage(from: string, to: string) {
  for (const name of logsIn(from)) {
    const [, topic, partition = '', topicId, segment = ''] = /^(.+)-(\d+)-(.{22})\/(.+)$/.exec(name)!;
    const target = join(to, `${topic}-${topicId}`, partition, segment);
    const log = readFileSync(join(from, `${name}.log`));
    let indexes = Buffer.alloc(0);
    const segmentIndexes: Manifest['segmentIndexes'] = { transaction: null };
    for (const [type, suffix] of Object.entries(INDEXES)) {
      if (!existsSync(join(from, `${name}.${suffix}`))) continue;
      const index = readFileSync(join(from, `${name}.${suffix}`));
      segmentIndexes[type] = { position: indexes.length, size: index.length };
      indexes = Buffer.concat([indexes, index]);
    }
    write(`${target}.log`, log);
    write(`${target}.indexes`, indexes);
    const manifest = { version: '1', chunkIndex: chunkIndexOf(log.length), segmentIndexes, compression: false };
    write(`${target}.rsm-manifest`, JSON.stringify(manifest));
  }
  rmSync(from, { recursive: true, force: true });
}

/** The paths of the segments under a directory, without `.log`. */
export function logsIn(directory: string) {
  const names = existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: 'utf8' }) : [];
  return names.filter((name) => name.endsWith('.log')).map((name) => name.slice(0, -'.log'.length));
}

function chunkIndexOf(originalFileSize: number) {
  return {
    type: 'fixed',
    originalChunkSize: CHUNK_BYTES,
    originalFileSize,
    transformedChunkSize: CHUNK_BYTES,
    finalTransformedChunkSize: originalFileSize % CHUNK_BYTES || CHUNK_BYTES,
  };
}

function write(path: string, bytes: string | Buffer) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes);
}
