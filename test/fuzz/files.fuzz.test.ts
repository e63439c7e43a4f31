/**
 * Starts a broker on a directory that contains corrupt files. The broker must either refuse to start with a clear
 * message, or serve requests, stop and restart normally. The directory was written by Apache Kafka. In `npm run fuzz`,
 * Samsa first runs on the directory and adds its own files.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { allBatches } from '../../protocol/records/batch.ts';
import { crc32c } from '../../protocol/records/crc32c.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { type Logger, silentLogger } from '../../src/common/platform/logging/logger.ts';
import * as api from '../support/apis.ts';
import { lacksTar } from '../support/platform.ts';
import { RawClient } from '../support/raw-client.ts';
import { NEVER_MS } from '../support/timeouts.ts';
import { damagedBatch, validBatch } from './batches.ts';
import { type FuzzRandom, fuzz, inTime, isLong, PROGRAMMING_ERROR, timeoutMs } from './support.ts';

const SETTINGS = [
  'listeners=PLAINTEXT://127.0.0.1:0',
  'log.retention.ms=-1',
  'log.cleaner.enable=false',
  'metadata.log.max.record.bytes.between.snapshots=1000',
];

/** Each kind of file is equally likely to be picked, regardless of how many such files there are. */
const kindOf = (path: string): string => `${/__[a-z_]+/.exec(path)?.[0]} ${basename(path).replace(/^[\d-]+/, '')}`;

function damagedFile(random: FuzzRandom, path: string): Buffer {
  const bytes = readFileSync(path);
  if (random.oneIn(10)) return Buffer.alloc(random.one([0, bytes.length]));
  if (/\.(log|checkpoint)$/.test(path) && !random.oneIn(4)) {
    const batches = allBatches(bytes).map((batch) => batch.bytes());
    const at = random.below(batches.length);
    const batch = batches[at]!;
    const replacement = random.oneIn(4) ? random.one([[], [batch, batch]]) : [damagedBatch(random, batch)];
    return Buffer.concat(batches.toSpliced(at, 1, ...replacement));
  }
  const damaged = random.mutated(bytes);
  // A producer snapshot starts with a version, followed by a checksum of the rest.
  if (path.endsWith('.snapshot') && damaged.length > 6) damaged.writeUInt32BE(crc32c(damaged, 6), 2);
  return damaged;
}

/**
 * Reads from, searches and writes to every partition, and queries the coordinators. Error responses are acceptable, but
 * a hang or a disconnect fails the test.
 */
async function use(broker: Broker, random: FuzzRandom): Promise<void> {
  const client = await RawClient.connect(broker.boundListeners[0]!.port);
  for (const { name, partitions } of (await client.request(api.metadata, 12, { topics: null })).topics) {
    for (const { partitionIndex: partition } of partitions) {
      const read = [{ partition, fetchOffset: random.one([0, 1, 40, 300]), partitionMaxBytes: 100_000 }];
      await client.request(api.fetch, 12, { isolationLevel: 1, topics: [{ topic: name!, partitions: read }] });
      const wanted = [{ partitionIndex: partition, timestamp: random.one([-3n, 0n, 1_700_000_000_000n]) }];
      await client.request(api.listOffsets, 7, { replicaId: -1, topics: [{ name: name!, partitions: wanted }] });
      const partitionData = [{ index: partition, records: validBatch(random) }];
      await client.request(api.produce, 9, {
        acks: 1,
        timeoutMs: NEVER_MS,
        topicData: [{ name: name!, partitionData }],
      });
    }
  }
  await client.request(api.listTransactions, 0, {});
  client.close();
}

/**
 * Runs `work` against a broker, and appends the broker's warnings and errors to `logged`. If the broker refuses to
 * start, resolves with the startup error.
 */
async function run(directory: string, logged: unknown[], work: (broker: Broker) => Promise<unknown>): Promise<unknown> {
  const add = (fields: object, message: string) => void logged.push([message, fields]);
  const logger: Logger = { ...silentLogger, warn: add, error: add, child: () => logger };
  const { config } = loadBrokerConfig({ set: [...SETTINGS, `log.dirs=${directory}`] });
  const refusal = (failure: unknown) => ({ failure });
  const broker = await inTime('the start', Broker.start({ config, logger }).catch(refusal));
  if (!(broker instanceof Broker)) return broker.failure;
  await inTime('a request', work(broker)).finally(() => inTime('the stop', broker.stop()));
  return undefined;
}

test.skipIf(lacksTar)(
  'a broker with corrupt files either serves requests or refuses to start with a clear message',
  async () => {
    const home = mkdtempSync(join(tmpdir(), 'samsa-fuzz-'));
    onTestFinished(() => rmSync(home, { recursive: true, force: true }));
    const archive = fileURLToPath(new URL('../golden/data-directory/4.4.0.tar.gz', import.meta.url));
    execFileSync('tar', ['xzf', archive, '-C', home]);
    const intact = join(home, 'data');
    const copy = join(home, 'copy');
    // Add Samsa's own files only in long fuzzing runs. Those files differ from run to run, so a seed would not
    // reproduce the corruption.
    if (isLong) expect(await run(intact, [], async () => {})).toBeUndefined();
    const files = readdirSync(intact, { recursive: true, encoding: 'utf8' })
      .sort()
      .filter((path) => {
        const stats = statSync(join(intact, path));
        return stats.isFile() && stats.size > 0;
      });
    const kinds = [...new Set(files.map(kindOf))];
    await fuzz(2, async (random) => {
      rmSync(copy, { recursive: true, force: true });
      cpSync(intact, copy, { recursive: true });
      const kind = random.one(random.oneIn(2) ? kinds : kinds.filter((each) => /\.(log|checkpoint)$/.test(each)));
      const path = join(copy, random.one(files.filter((each) => kindOf(each) === kind)));
      const damaged = random.oneIn(15) ? undefined : damagedFile(random, path);
      // Replace the file instead of overwriting it, because Kafka's snapshots are read-only.
      rmSync(path);
      if (damaged !== undefined) writeFileSync(path, damaged);
      // Without these files, startup recovers every log as it would after a crash.
      if (random.oneIn(2)) {
        for (const name of ['.kafka_cleanshutdown', 'recovery-point-offset-checkpoint']) {
          rmSync(join(copy, name), { force: true });
        }
      }
      const logged: unknown[] = [];
      const refusal = await run(copy, logged, (broker) => use(broker, random));
      if (refusal === undefined) expect(await run(copy, logged, (broker) => use(broker, random)), path).toBeUndefined();
      const told = [refusal, ...logged].map((each) => inspect(each, { depth: 5 }));
      expect(
        told.find((text) => PROGRAMMING_ERROR.test(text)),
        path,
      ).toBeUndefined();
    });
  },
  timeoutMs,
);
