/**
 * Checks the metadata of 100,000 partitions: the image's memory use, and that neither a start from a snapshot nor the
 * creation of one more topic stalls.
 */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { beforeAll, test } from 'vitest';
import type { MetadataNodeOptions } from '../../src/broker/metadata/metadata-node.ts';
import { defaultSnapshotConfig } from '../../src/broker/metadata/snapshot-generator.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { NodeFileSystem } from '../../src/common/platform/files/node-file-system.ts';
import { silentLogger } from '../../src/common/platform/logging/logger.ts';
import { systemRandom } from '../../src/common/platform/random.ts';
import { config, startLife, startNode } from '../../test/broker/metadata/test-node.ts';
import { requestsTo } from '../../test/support/controller.ts';
import { temporaryDirectory } from '../harness/cleanup.ts';
import { HANG_MS, STALL_MS } from '../harness/wait.ts';

const TOPICS = 1000;
const PARTITIONS = 100;

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

const directory = temporaryDirectory('metadata-limits');
const clock = new SystemClock();
const options: MetadataNodeOptions = {
  nodeId: 1,
  logDirs: [directory],
  metadataLogDir: directory,
  config,
  fs: new NodeFileSystem(),
  clock,
  random: systemRandom,
  logger: silentLogger,
  snapshotConfig: { ...defaultSnapshotConfig, maxBytes: 1024 * 1024 },
  onFatal: (failure) => {
    throw failure;
  },
};
const topic = (name: string, numPartitions: number) => ({
  name,
  numPartitions,
  replicationFactor: 1,
  assignments: [],
  configs: [],
});

function heapMb(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed / 2 ** 20;
}

function snapshots(): string[] {
  return readdirSync(join(directory, '__cluster_metadata-0')).filter((name) =>
    /^0{10}.*[1-9].*\.checkpoint$/.test(name),
  );
}

let found: { imageMb: number; startMs: number; medianCreateMs: number };

beforeAll(async () => {
  const first = await startNode(options);
  const life = await startLife(first, options);
  for (let at = 0; at < TOPICS; at += 50) {
    const topics = Array.from({ length: 50 }, (_, i) => topic(`topic-${at + i}`, PARTITIONS));
    const created = await requestsTo(first.controller).createTopics({ topics, validateOnly: false });
    const failed = created.find(({ error }) => error !== null);
    if (failed !== undefined) throw failed.error;
  }
  const tookMs: number[] = [];
  for (let i = 0; i < 21; i++) {
    const startedMs = clock.monotonic();
    await requestsTo(first.controller).createTopics({ topics: [topic(`one-${i}`, 1)], validateOnly: false });
    tookMs.push(clock.monotonic() - startedMs);
  }
  life.close();
  await first.close();
  if (snapshots().length === 0) throw new Error('no snapshot was written');

  const beforeMb = heapMb();
  const startedMs = clock.monotonic();
  const second = await startNode(options);
  const startMs = clock.monotonic() - startedMs;
  const imageMb = heapMb() - beforeMb;
  if (second.image().topicsByName.size !== TOPICS + 21) throw new Error('topics are missing');
  await second.close();

  found = { imageMb, startMs, medianCreateMs: tookMs.sort((a, b) => a - b)[10]! };
  console.log(found);
});

test('the image takes at most 250 MB', () => assert.ok(found.imageMb <= 250));

test('a start from a snapshot does not hang', () => assert.ok(found.startMs <= HANG_MS));

test('the creation of one more topic does not stall', () => assert.ok(found.medianCreateMs <= STALL_MS));
