/**
 * Moves a running Kafka Streams application from Apache Kafka to Samsa with `samsa mirror`, while both brokers are
 * killed. The application supplies transactions, a compacted changelog and a Java consumer group.
 * `npm run test:compat -- mirror --full`; KAFKA3=3.9.1 uses that release as the source.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ensureBuilt, ensureInstalled, root } from '../../scripts/bootstrap.mjs';
import { startSamsa } from '../support/broker.mjs';
import { startJavaProcess } from '../support/java-process.mjs';
import { startJavaService } from '../support/java-service.mjs';
import { startKafka } from '../support/kafka.mjs';
import { leave, step, until } from '../support/scenarios.mjs';
import { folder, pythonWith, streamsClassPath } from '../support/tools.mjs';

ensureInstalled();
await ensureBuilt();
// Imported dynamically, after the build that they depend on.
const { Raw } = await import('../support/raw.mjs');
const { committedValues } = await import('../support/read-committed.mjs');
const { batches, records } = await import('../../dist/protocol/index.js');

const [classPath, python] = [streamsClassPath(), pythonWith('librdkafka')];
const home = mkdtempSync(join(tmpdir(), 'mirror-'));
const settings = [
  'group.min.session.timeout.ms=1000',
  'offsets.topic.num.partitions=1',
  'transaction.state.log.num.partitions=1',
];
const sourceOptions = { settings, logDirs: [join(home, 'source')], kafka3: process.env.KAFKA3 };
const exec = async (program, ...args) => (await promisify(execFile)(program, args)).stdout;
const samsa = (at, line) =>
  exec(process.execPath, join(root, 'dist', 'cli', 'main.js'), ...line.split(' '), '-b', at.address);
const read = async (at, count) =>
  (await exec(python, folder('mirror', 'read.py'), at.address, 'readers', 'lines', `${count}`)).trim().split('\n');
const startApp = (at, state) =>
  startJavaProcess(classPath, 'WordCount', [at.address, 'count', join(home, state), 'lines', 'counts', 'classic']);

let source, destination, app, words;
try {
  source = await startKafka(sourceOptions);
  destination = await startSamsa({ settings, under: home, startLimitMs: 60_000 });
  let firstRead;
  await step('the mirror copies under load, while both brokers are killed', async () => {
    for (const topic of ['lines', 'counts']) await samsa(source, `topic create ${topic} -p 3`);
    app = startApp(source, 'before');
    words = startJavaService(classPath, 'Words', [], [source.address, 'lines', 'counts']);
    await samsa(destination, `mirror start old --from ${source.address}`);
    await words.ask('write 1 300 1');
    await words.ask('complete 120');
    const written = words.ask('write 2 1200 8');
    await destination.kill();
    destination = await startSamsa({ settings, home: destination.home, startLimitMs: 60_000 });
    await source.kill();
    source = await startKafka({ ...sourceOptions, port: source.home.port });
    await written;
    await words.ask('complete 120');
    firstRead = await read(source, 500);
    await app.stop();
    const partitions = [{ partitionIndex: 0, offset: 7 }];
    const topics = [{ name: 'count-KSTREAM-AGGREGATE-STATE-STORE-0000000003-repartition', partitions }];
    const deleted = await ask(source, 'DeleteRecords', 2, { topics, timeoutMs: 30_000 });
    assert.ok(deleted.topics[0].partitions[0].lowWatermark >= 7);
  });
  let expected;
  await step('the promoted topics have the same records at the same offsets', async () => {
    await samsa(destination, 'mirror promote old --timeout 120');
    expected = await contents(source);
    assert.ok(Object.values(expected).flat().length > 10_000);
    assert.deepEqual(await contents(destination), expected);
    await source.kill();
  });
  await step('a librdkafka group continues with nothing skipped or repeated', async () => {
    assert.equal(new Set([...firstRead, ...(await read(destination, 1000))]).size, 1500);
  });
  await step('Kafka Streams continues exactly once, from its mirrored changelog', async () => {
    words.kill();
    app = startApp(destination, 'after');
    words = startJavaService(classPath, 'Words', [], [destination.address, 'lines', 'counts']);
    await words.ask('write 3 100 1');
    const all = async (topic) =>
      (await Promise.all([0, 1, 2].map((p) => committedValues((...r) => ask(destination, ...r), topic, p)))).flat();
    await until('all words to be counted', async () => (await all('counts')).length >= 4800, 120_000);
    await app.stop();
    const counts = await samsa(
      destination,
      'consume counts -o earliest -e --isolation read_committed --json --values base64',
    );
    const last = new Map();
    for (const { key, value } of counts
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))) {
      const word = JSON.stringify(key);
      const count = Number(Buffer.from(value.base64, 'base64').readBigInt64BE());
      assert.equal(count, (last.get(word) ?? 0) + 1);
      last.set(word, count);
    }
    assert.equal(
      [...last.values()].reduce((sum, count) => sum + count),
      4800,
    );
  });
  await step('Apache Kafka opens the promoted directory', async () => {
    expected = await contents(destination);
    await destination.stop({ keepData: true });
    source = await startKafka({ settings, logDirs: [destination.home.data] });
    assert.deepEqual(await until('the logs', () => contents(source).catch(() => undefined), 60_000), expected);
  });
} finally {
  words?.kill();
  await Promise.all([app, source, destination].map((each) => each?.kill()));
  rmSync(home, { recursive: true, force: true });
}
leave();

async function ask({ address }, ...request) {
  const raw = await Raw.connect(address, { responseTimeoutMs: 30_000 });
  return raw.request(...request).finally(() => raw.close());
}

/** All records and markers from the log start offset, by partition. */
async function contents(broker) {
  const found = {};
  const { topics } = await ask(broker, 'Metadata', 9, { topics: null });
  for (const { name: topic, partitions } of topics.filter(({ isInternal }) => !isInternal)) {
    for (const { partitionIndex: partition } of partitions) {
      const wanted = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: -2n }] }];
      const listed = await ask(broker, 'ListOffsets', 6, { replicaId: -1, topics: wanted });
      let fetchOffset = listed.topics[0].partitions[0].offset;
      const lines = [`start ${fetchOffset}`];
      for (;;) {
        const fetched = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 24 }] }];
        const { responses } = await ask(broker, 'Fetch', 12, { maxWaitMs: 0, minBytes: 0, topics: fetched });
        const { errorCode, records: bytes } = responses[0].partitions[0];
        assert.equal(errorCode, 0);
        if (!(bytes?.length > 0)) break;
        for (const batch of batches(bytes)) {
          for (const { offset, timestamp, key, value } of records(batch)) {
            if (offset >= fetchOffset)
              lines.push(`${offset} ${timestamp} ${key?.toString('hex')} ${value?.toString('hex')}`);
          }
          fetchOffset = batch.nextOffset;
        }
      }
      found[`${topic}-${partition}`] = lines;
    }
  }
  return found;
}
