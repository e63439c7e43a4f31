/** Logs that look odd, but are intact. The checks of base offsets and leader epochs must not report or truncate them. */
import { expect, it } from 'vitest';
import { emptyBatch } from '../../../src/broker/log/recovery/damage.ts';
import { append, batch, DIRECTORY, openLog } from './fixture.ts';

type Bench = Awaited<ReturnType<typeof openLog>>;

const CHECKPOINT = `${DIRECTORY}/leader-epoch-checkpoint`;
const READER = { maxBytes: 1, minOneMessage: true, isolation: 'logEnd', stopsAtHoles: true, verifies: true } as const;
const BATCH_BYTES = batch(['v']).length;

const at = (baseOffset: number, partitionLeaderEpoch: number) => batch(['v'], { baseOffset, partitionLeaderEpoch });

async function copy({ log }: Bench, ...copied: Buffer[]): Promise<void> {
  for (const each of copied) await log.appendAsFollower(each);
}

async function lead({ log }: Bench, ...epochs: number[]): Promise<void> {
  for (const epoch of epochs) await append(log, batch(['v']), 'client', epoch);
}

const LOGS: Record<string, (bench: Bench) => Promise<unknown>> = {
  'one batch per epoch': (bench) => lead(bench, 0, 1, 4, 5, 9),
  'batches without an epoch between others': (bench) => copy(bench, at(0, 1), at(1, -1), at(2, 2), at(3, -1), at(4, 3)),
  'compacted or mirrored, with gaps': (bench) => copy(bench, at(3, 1), at(7, 4), at(8, 5), at(20, 9)),
  'an accepted hole across epochs': (bench) =>
    copy(bench, at(0, 1), ...emptyBatch({ offset: 1, nextOffset: 6, leaderEpoch: 3 }), at(6, 4)),
  'deleted records': async (bench) => {
    await lead(bench, 1, 2, 3, 4);
    bench.log.updateHighWatermark(4);
    await bench.log.incrementLogStartOffset(3);
  },
  'truncated, and continued in an earlier epoch': async (bench) => {
    await lead(bench, 1, 5, 6, 7);
    await bench.log.flush();
    await bench.log.truncateTo(1);
    await copy(bench, at(1, 2), at(2, 3), at(3, 8));
  },
  'truncated into a gap': async (bench) => {
    await copy(bench, at(0, 1), at(5, 4));
    await bench.log.truncateTo(3);
    await copy(bench, at(4, 2));
  },
  'restored into a new topic, whose epochs start again': async (bench) => {
    await lead(bench, 57, 57, 0);
    await bench.log.flush();
  },
  'restored with one batch in its last epoch': async (bench) => {
    await lead(bench, 0, 0, 57, 0, 0);
    await bench.log.flush();
  },
};

it.each(Object.keys(LOGS).flatMap((name) => [1, 2, 100].map((perSegment) => ({ name, perSegment }))))(
  'a log survives crashes and is readable: $name, $perSegment batches per segment',
  async ({ name, perSegment }) => {
    const bench = await openLog({ flushMessages: 1, segmentBytes: perSegment * BATCH_BYTES });
    await LOGS[name]!(bench);
    const { logEndOffset } = bench.log;
    for (const recoveryPoint of [0, logEndOffset, 0]) {
      const log = await bench.reopen({ recoveryPoint, highWatermark: logEndOffset });
      expect(log).toMatchObject({ logEndOffset, holeFrom: undefined, hasLostRecords: false });
      for (let offset = log.logStartOffset; offset < logEndOffset;) {
        offset = (await log.read(offset, READER)).nextOffset;
      }
      await log.flush();
    }
  },
);

it('an epoch without records in the checkpoint does not count against the first batch after a gap', async () => {
  const bench = await openLog({ segmentBytes: 2 * BATCH_BYTES });
  await copy(bench, at(0, 5), at(1, 5), at(4, 6));
  await bench.log.close();
  // Apache Kafka also stores the epoch in which this replica led without writing.
  await bench.fs.writeFile(CHECKPOINT, '0\n2\n5 0\n7 2\n');
  expect(await bench.reopen({ recoveryPoint: 2 })).toMatchObject({ logEndOffset: 5, hasLostRecords: false });
});

it("Apache Kafka's high watermark from before a truncation does not count against the last batch", async () => {
  const bench = await openLog();
  await copy(bench, at(0, 1), at(5, 2));
  const log = await bench.reopen({ hasManifest: true, wasUsedByKafka: true, highWatermark: 2, keptWrites: true });
  expect(log).toMatchObject({ logEndOffset: 6, hasLostRecords: false });
});
