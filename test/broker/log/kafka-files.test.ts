import { appendFileSync, copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, it } from 'vitest';
import { decodeProducerSnapshot, encodeProducerSnapshot } from '../../../src/broker/log/appends/producer-snapshot.ts';
import { parsePartitionMetadata } from '../../../src/broker/log/directories/file-names.ts';
import { Log } from '../../../src/broker/log/log.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { append, batch, readAll } from './fixture.ts';

const GOLDEN = fileURLToPath(new URL('../../golden/kafka-log/', import.meta.url));
const directories: string[] = [];

/** Copies selected files of a log written by Kafka. */
function copyOf(log: string, wanted: (file: string) => boolean = () => true): string {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-'));
  directories.push(directory);
  for (const file of readdirSync(join(GOLDEN, log))) {
    if (wanted(file)) copyFileSync(join(GOLDEN, log, file), join(directory, file));
  }
  return directory;
}

function open(directory: string, wasCleanlyClosed: boolean): Promise<Log> {
  return Log.open({
    directory,
    topicPartition: { topic: 'codecs', partition: 0 },
    topicId: 'olpXZd9NRVySqQiP7hNl_g',
    config: defaultLogConfig,
    fs: new NodeFileSystem(),
    clock: new SystemClock(),
    logger: silentLogger,
    wasCleanlyClosed,
  });
}

afterEach(() => {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
});

describe('a log written by Kafka', () => {
  it.each(['codecs-0', 'txn-0'])(
    'gets the same indexes and other auxiliary files as Kafka wrote when they are rebuilt from its .log file (%s)',
    async (name) => {
      const directory = copyOf(name, (file) => file.endsWith('.log'));
      const log = await open(directory, false);
      await log.close();
      for (const file of readdirSync(join(GOLDEN, name))) {
        if (file === 'partition.metadata' || file.endsWith('.snapshot')) continue;
        expect(readFileSync(join(directory, file)), file).toEqual(readFileSync(join(GOLDEN, name, file)));
      }
      expect(snapshot(directory)).toEqual(snapshot(join(GOLDEN, name)));
    },
  );

  it.each([
    ['codecs-0', 500],
    ['txn-0', 132],
  ])('opens without a recovery scan after a clean shutdown, and accepts new appends (%s)', async (name, end) => {
    const directory = copyOf(name);
    const log = await open(directory, true);
    expect([log.logStartOffset, log.logEndOffset, log.latestEpoch()]).toEqual([0, end, 0]);
    const before = (await readAll(log)).length;
    await append(log, batch(['new']));
    expect((await readAll(log)).length).toBe(before + 1);
    await log.close();
  });

  it('can be opened even if its indexes end in preallocated zeros', async () => {
    const directory = copyOf('codecs-0');
    for (const suffix of ['index', 'timeindex']) {
      appendFileSync(join(directory, `00000000000000000000.${suffix}`), Buffer.alloc(24_000));
    }
    const log = await open(directory, true);
    await append(log, batch(['new']));
    expect((await readAll(log, 400)).length).toBe(101);
    await log.close();
    const index = '00000000000000000000.index';
    expect(readFileSync(join(directory, index))).toEqual(readFileSync(join(GOLDEN, 'codecs-0', index)));
  });

  it('has producer snapshots that can be decoded and re-encoded to exactly the same bytes', () => {
    for (const name of ['codecs-0', 'txn-0']) {
      const file = readdirSync(join(GOLDEN, name)).find((each) => each.endsWith('.snapshot'))!;
      const bytes = readFileSync(join(GOLDEN, name, file));
      expect(encodeProducerSnapshot(decodeProducerSnapshot(bytes)!)).toEqual(bytes);
    }
  });

  it('has no topic ID if a power failure left its partition.metadata zero-filled', () => {
    expect(parsePartitionMetadata('\0'.repeat(44), 'x')).toBeUndefined();
  });

  it('gets its topic ID from the partition.metadata file', () => {
    const text = readFileSync(join(GOLDEN, 'codecs-0/partition.metadata'), 'utf8');
    expect(parsePartitionMetadata(text, 'file')).toBe('olpXZd9NRVySqQiP7hNl_g');
  });
});

/** The producers in a directory's snapshot, sorted by ID because Kafka writes them in hash map order. */
function snapshot(directory: string) {
  const file = readdirSync(directory).find((each) => each.endsWith('.snapshot'))!;
  const entries = [...decodeProducerSnapshot(readFileSync(join(directory, file)))!];
  return { file, entries: entries.sort((a, b) => a.producerId - b.producerId) };
}
