/**
 * Tests data directory compatibility in both directions: Samsa on Apache Kafka's data, Apache Kafka on Samsa's data,
 * and back. `--seed N` changes the history.
 *
 * Fill.java writes random data of all kinds, and Dump.java prints everything that a Java client can see. The dumps of
 * both brokers must be equal after a graceful shutdown or a kill, also with several log directories, unfinished
 * transactions, and groups in a rebalance. On Samsa's directory, Apache Kafka may warn only about recovery after a
 * kill, and `kafka-dump-log` must find no error.
 *
 * Ignored: `kafka-dump-log` calls every segment non-consecutive that is compacted or does not begin at 0. Apache Kafka
 * can miss a timestamp behind a segment that compaction has emptied (`kafkasOwn`). Samsa appends to the coordinators'
 * topics when it takes over (`afterTakeover`).
 */
import assert from 'node:assert/strict';
import { beforeEach, test } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { fullTest, isShort, keepOnFailure, suiteOptions } from '../../harness/suite.ts';
import { compare, type KnownDifference, settle } from './compare.ts';
import { thereAndBack } from './kafka-on-samsa.ts';
import { variant, variants } from './kafka-variants.ts';
import { runningGroups } from './running-groups.ts';
import { afterTakeover, goldenDirectory, kafkasOwn } from './samsa-on-kafka.ts';
import { staleJournal } from './stale-journal.ts';
import { streamsGroupsThereAndBack } from './streams-groups.ts';
import { unfinished } from './unfinished.ts';

const seed = Number(suiteOptions({ seed: { type: 'string', default: '1' } }).seed);

let home: string;
beforeEach(() => {
  home = temporaryDirectory('data-directory');
  keepOnFailure(home);
});

test.each(['4.3.1', '4.4.0'])('Samsa opens a Kafka %s directory: clients see the same data', async (release) => {
  assertSame(await goldenDirectory(home, release), []);
});

const ends: NodeJS.Signals[] = isShort ? ['SIGKILL'] : ['SIGTERM', 'SIGKILL'];
for (const end of ends) {
  test(`Kafka opens Samsa's directory after ${end}, then Samsa reopens it: clients see the same data`, async () => {
    const { samsa, kafka, back } = await thereAndBack(home, seed, end);
    assertSame(compare(samsa, kafka), kafkasOwn);
    assertSame(compare(kafka, back), afterTakeover);
  });
}

for (const [maker, heir] of [
  ['samsa', 'kafka'],
  ['kafka', 'samsa'],
] as const) {
  fullTest(`${heir} recovers the open, prepared and finished transactions left when ${maker} is killed`, () =>
    unfinished(home, maker, heir),
  );
  fullTest(`active groups of all types migrate from ${maker} to ${heir} and back`, () =>
    runningGroups(home, maker, heir),
  );
}

fullTest("Samsa's journal does not overwrite what Kafka wrote after a kill", () => staleJournal(home));

fullTest('streams groups migrate from Kafka to Samsa and back, byte for byte', () => streamsGroupsThereAndBack(home));

for (const [name, how] of Object.entries(variants)) {
  fullTest(`Samsa opens a Kafka directory ${name}: clients see the same data`, async () => {
    assertSame(await variant(home, how, seed), afterTakeover);
  });
}

function assertSame({ compared, differences }: ReturnType<typeof compare>, known: KnownDifference[]) {
  const { left, unused } = settle(differences, known);
  assert.deepEqual(left, []);
  assert.deepEqual(unused, [], 'known differences no longer occur: remove them from the list');
  console.log(`${compared} values compared`);
}
