/** Each roll needs a snapshot of all producers, so rolls must not multiply them in memory, or on disk for a copy. */
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { allBatches } from '../../../protocol/records/batch.ts';
import { type MirrorOperation, mirrorAppends, RESTORE_MIRROR } from '../../../protocol/samsa/mirror.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { append, type Bench, batch, DIRECTORY, NOW, openLog, produced } from './fixture.ts';

const PRODUCERS = 2000;
/** Kafka's format has a header of 10 bytes, and 46 bytes per producer. */
const SNAPSHOT_BYTES = 10 + 46 * PRODUCERS;

function openCopy(mirror: string): Promise<Bench> {
  return openLog({ segmentMs: 1, mirror: { mirror, source: 'x', isStopping: false, error: null } });
}

function operate(log: Log, operation: MirrorOperation, records: Buffer): Promise<unknown> {
  return new Promise((appended, refused) => log.startMirrorOperation(operation, records, 0, { appended, refused }));
}

async function copy(log: Log, batches: Buffer[], skipTo = 0): Promise<void> {
  for (const { records } of mirrorAppends(allBatches(Buffer.concat(batches)), log.logEndOffset, skipTo)) {
    await operate(log, 'append', records);
  }
}

function copyProducers(log: Log): Promise<void> {
  return copy(
    log,
    Array.from({ length: PRODUCERS }, (_, id) => produced(id, 0, ['a'], { baseOffset: id, isTransactional: true })),
  );
}

/** Each batch is late enough to roll a segment of an ordinary topic. */
async function copyLate(log: Log, count: number, value = 'a'): Promise<void> {
  for (let at = 1; at <= count; at++) {
    await copy(log, [batch([value], { baseOffset: log.logEndOffset, timestamp: NOW + 10 * at })]);
  }
}

async function snapshotCount({ fs }: Bench): Promise<number> {
  return (await fs.list(DIRECTORY)).filter(({ name }) => name.endsWith('.snapshot')).length;
}

describe('a copy', () => {
  it('rolls only segments that are as large as their snapshots', async () => {
    const { log } = await openCopy('old');
    await copyProducers(log);
    await copyLate(log, 20);
    expect(log.segmentCount).toBe(2);
    await copyLate(log, 3, 'a'.repeat(SNAPSHOT_BYTES / 2));
    expect(log.segmentCount).toBe(4);
  });

  it('writes no snapshots for gaps in its offsets, and recovers its producers without them', async () => {
    const bench = await openCopy('old');
    await copyProducers(bench.log);
    await copy(bench.log, [], 20 * 2 ** 31);
    await bench.log.flush();
    expect(bench.log.segmentCount).toBeGreaterThan(20);
    expect(await snapshotCount(bench)).toBe(1);
    await bench.log.abandon();
    const log = await bench.reopen();
    expect([log.logEndOffset, log.producers.ongoingCount]).toEqual([20 * 2 ** 31, PRODUCERS]);
  });

  it('from an archive gets no small segments', async () => {
    const { log } = await openCopy(RESTORE_MIRROR);
    await copyLate(log, 20);
    expect(log.segmentCount).toBe(1);
    await copyLate(log, 3, 'a'.repeat(300_000));
    expect(log.segmentCount).toBe(3);
  });
});

it('an ordinary log takes a snapshot at each roll, but writes one large snapshot at a time', async () => {
  const { fs, log } = await openLog({ segmentMs: 1 });
  await Promise.all(Array.from({ length: PRODUCERS }, (_, id) => append(log, produced(id, 0, ['a']))));
  const writeFile = fs.writeFile.bind(fs);
  const writes = { started: 0, running: 0, peak: 0 };
  vi.spyOn(fs, 'writeFile').mockImplementation(async (path, ...rest) => {
    if (!path.endsWith('.snapshot')) return writeFile(path, ...rest);
    writes.started++;
    writes.peak = Math.max(writes.peak, ++writes.running);
    for (let turn = 0; turn < 20; turn++) await setImmediate();
    await writeFile(path, ...rest);
    writes.running--;
  });
  for (let at = 1; at <= 5; at++) await append(log, batch(['a'], { timestamp: NOW + 10 * at }));
  expect(writes).toMatchObject({ started: 5, peak: 1 });
});
