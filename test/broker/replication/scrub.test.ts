/** The scrub of a single replica. `test/simulation/tier/bit-rot.test.ts` tests repairs in a cluster (ADR 0087). */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Incidents } from '../../../src/broker/log/incidents.ts';
import { Scrub } from '../../../src/broker/replication/scrub.ts';
import { type RepairSource, SegmentRepair } from '../../../src/broker/replication/segment-repair.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { batch, DIRECTORY, drain, openLog } from '../log/fixture.ts';
import { Replicas } from './replicas.ts';

const MINUTE_MS = 60_000;

const batchAt = (baseOffset: number): Buffer => batch(['v'], { baseOffset, partitionLeaderEpoch: 1 });

/** Starts the scrub of an uncompacted log with one segment for each offset. `read` reads from the other replica. */
async function scrubbing(offsets: readonly number[], read: RepairSource['read'] = vi.fn()) {
  const { fs, clock, log, reopen } = await openLog();
  await log.close();
  for (const offset of offsets) {
    const path = `${DIRECTORY}/${String(offset).padStart(20, '0')}`;
    await fs.writeFile(`${path}.log`, batchAt(offset));
    await fs.writeFile(`${path}.index`, '');
    await fs.writeFile(`${path}.timeindex`, '');
  }
  const { leader } = await Replicas.open(1);
  leader.replaceLog(await reopen({ wasCleanlyClosed: true }));

  const lines: string[] = [];
  const logger = linesLogger(lines);
  const sourcesOf = () => [{ name: 'broker 2', read }];
  const repair = new SegmentRepair({
    nodeId: 1,
    incidents: new Incidents(clock),
    logger,
    logs: { reload: vi.fn() },
    sourcesOf,
  });
  const replicas = {
    *all() {
      yield leader;
    },
    find: () => leader,
  };
  const scrub = new Scrub({ clock, logger, replicas, repair, intervalMs: 60 * MINUTE_MS, bytesPerSecond: 1e9 });
  scrub.start();
  onTestFinished(() => scrub.stop());

  const runMinutes = async (minutes: number): Promise<void> => {
    for (let minute = 0; minute < minutes; minute++) {
      await clock.advance(MINUTE_MS);
      await drain();
    }
  };
  return { fs, lines, repair, scrub, runMinutes };
}

describe('the scrub of a replica', () => {
  it.each<[string, RepairSource['read'], number]>([
    ['accepts a gap after a segment if the other replica has the same gap', async () => batchAt(2), 0],
    ['reports a gap after a segment if the other replica is unreachable', () => Promise.reject(new Error('down')), 1],
    ['reports a gap after a segment if the other replica returns nothing', async () => Buffer.alloc(0), 1],
  ])('%s', async (_, respond, corruptSegments) => {
    const read = vi.fn(respond);
    const { repair, runMinutes } = await scrubbing([0, 2], read);
    await runMinutes(11);
    expect(read).toHaveBeenCalledWith(1);
    expect(repair.corruptSegments).toBe(corruptSegments);
  });

  it('logs a segment that it cannot verify, and continues with the others', async () => {
    const { fs, lines, scrub, runMinutes } = await scrubbing([0, 1, 2]);
    fs.inject({ operation: 'read', path: /0\.log$/, code: 'EACCES' });
    await runMinutes(13);
    expect(lines).toEqual(['failed to scrub a segment']);
    expect(scrub.scrubbedBytes).toBe(2 * batchAt(0).length);
  });

  it('logs a failed retry of its repairs, unless the shutdown has interrupted it', async () => {
    const { lines, repair, scrub, runMinutes } = await scrubbing([0]);
    const retry = vi.spyOn(repair, 'retry');
    retry.mockRejectedValueOnce(new Error('unexpected'));
    retry.mockImplementationOnce(
      (signal) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
    );
    await runMinutes(2);
    expect(retry).toHaveBeenCalledTimes(2);
    expect(lines).toEqual(['the repair of corrupt segments failed']);

    await scrub.stop();
    expect(lines).toHaveLength(1);
  });
});
