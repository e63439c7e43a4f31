/** Flips each bit of a batch header that startup does not validate. Nothing may then be skipped or cut silently. */
import { describe, expect, it } from 'vitest';
import { batches } from '../../../protocol/records/batch.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { append, batch, DIRECTORY, NOW, openLog, readAll, searcher, values, valuesIn } from './fixture.ts';

const RECORDS = 12;
const PER_SEGMENT = 4;
const BATCH_BYTES = batch(['v0']).length;
/** The bytes of the base offset, length, leader epoch, magic, last offset delta, max timestamp and producer ID. */
const HEADER_BYTES = [0, 5, 7, 8, 10, 11, 12, 15, 16, 23, 24, 26, 40, 42, 43];

/** Calls `check` for each flipped bit in the batch at `offset`. Returns the faults that it reports. */
async function withEachFlip(offset: number, check: (log: Log) => Promise<string | undefined>): Promise<string[]> {
  const path = `${DIRECTORY}/${String(offset - (offset % PER_SEGMENT)).padStart(20, '0')}.log`;
  const faults: string[] = [];
  for (const at of HEADER_BYTES) {
    for (let bit = 0; bit < 8; bit++) {
      const { log, fs, reopen } = await openLog({ segmentBytes: BATCH_BYTES * PER_SEGMENT });
      for (const index of values('', RECORDS).keys()) {
        await append(log, batch([`v${index.toString(16)}`], { timestamp: NOW + 100 * index }));
      }
      await log.close();
      const bytes = await fs.readFile(path);
      bytes[(offset % PER_SEGMENT) * BATCH_BYTES + at]! ^= 1 << bit;
      await fs.writeFile(path, bytes);
      const again = await reopen({ wasCleanlyClosed: true });
      const fault = await check(again).catch((error) => {
        if (!['CORRUPT_MESSAGE', 'KAFKA_STORAGE_ERROR'].includes(error.error)) throw error;
      });
      if (fault !== undefined) faults.push(`byte ${at}, bit ${bit}: ${fault}`);
      await again.abandon();
    }
  }
  return faults;
}

/** Reads like a client that verifies nothing, and describes the first offset that it skips or stalls at. */
async function consume(log: Log, from: number, to: number, maxBytes: number): Promise<string | undefined> {
  for (let offset = from; offset < to;) {
    const { records } = await log.read(offset, {
      maxBytes,
      minOneMessage: true,
      isolation: 'logEnd',
      verifies: true,
      stopsAtHoles: true,
    });
    if (records.length === 0) return `stalls at ${offset}`;
    for (const each of batches(Buffer.concat(records))) {
      if (!each.isValid()) return `gets a corrupt batch at ${offset}`;
      if (each.partitionLeaderEpoch !== 0) return `gets a wrong leader epoch at ${offset}`;
      if (each.baseOffset !== offset || !each.bytes().includes(`v${offset.toString(16)}`)) return `skips ${offset}`;
      offset = each.nextOffset;
    }
  }
  return undefined;
}

describe.each([4, 5, 7])('a corrupt header at offset %i', (offset) => {
  it.each([1, 1000])('causes an error for a reader of up to %i bytes', async (maxBytes) => {
    expect(await withEachFlip(offset, (log) => consume(log, 0, RECORDS, maxBytes))).toEqual([]);
  });

  it('causes an error in a lookup by timestamp, or does not affect it', async () => {
    const faults = await withEachFlip(offset, async (log) => {
      const found = await log.offsetForTimestamp(NOW + 100 * offset, searcher);
      return found?.timestamp === NOW + 100 * offset ? undefined : `finds ${found?.offset}`;
    });
    expect(faults).toEqual([]);
  });
});

it.each([4, 5, 6])(
  'a corrupt header at offset %i does not make a truncation remove earlier records',
  async (offset) => {
    const faults = await withEachFlip(offset, async (log) => {
      await log.truncateTo(7);
      return log.sizeInBytes === 7 * BATCH_BYTES ? undefined : `leaves ${log.sizeInBytes / BATCH_BYTES} batches`;
    });
    expect(faults).toEqual([]);
  },
);

it.each([0, 1, 2, 3])(
  'a batch of several records is not served if bit %i of its base offset is cleared',
  async (bit) => {
    const { log, fs, reopen } = await openLog();
    for (const prefix of 'abcde') await append(log, batch(values(prefix, 5)));
    await log.close();
    const path = `${DIRECTORY}/${'0'.repeat(20)}.log`;
    const bytes = await fs.readFile(path);
    // The fourth batch starts at offset 15.
    bytes[(3 * bytes.length) / 5 + 7]! ^= 1 << bit;
    await fs.writeFile(path, bytes);
    await expect(readAll(await reopen({ wasCleanlyClosed: true }))).rejects.toMatchObject({ error: 'CORRUPT_MESSAGE' });
  },
);

describe('a flipped bit outside the checksum', () => {
  const SEGMENT = `${DIRECTORY}/${'0'.repeat(20)}.log`;
  const FOLLOWER = { maxBytes: 1024 ** 2, minOneMessage: true, isolation: 'logEnd', stopsAtHoles: true } as const;

  /** Writes one batch for each of the leader epochs, and flips a bit in the batch at `offset`. */
  async function flipped(epochs: readonly number[], offset: number, at: number, mask = 1) {
    const bench = await openLog({ flushMessages: 1 });
    for (const [index, epoch] of epochs.entries()) await append(bench.log, batch([`v${index}`]), 'client', epoch);
    await bench.log.close();
    const bytes = await bench.fs.readFile(SEGMENT);
    bytes[offset * BATCH_BYTES + at]! ^= mask;
    await bench.fs.writeFile(SEGMENT, bytes);
    return bench;
  }

  it('does not move the last batch after a crash', async () => {
    const { reopen } = await flipped([0, 0, 0], 2, 5);
    expect(await reopen({ highWatermark: 3 })).toMatchObject({ logEndOffset: 2, holeFrom: 2 });
  });

  it('is not suspected in a last batch that follows a real gap', async () => {
    const { log, reopen } = await openLog();
    await log.appendAsFollower(Buffer.concat([batch(['a']), batch(['b'], { baseOffset: 3 })]));
    for (const highWatermark of [0, 1, 4]) {
      expect(await reopen({ highWatermark, keptWrites: true })).toMatchObject({ logEndOffset: 4, holeFrom: undefined });
    }
  });

  it('does not give a reader a batch that has moved to the offset that it wants', async () => {
    const log = await (await flipped([0, 0, 0, 0, 0, 0], 1, 7, 2)).reopen({ wasCleanlyClosed: true });
    await expect(log.read(3, FOLLOWER)).rejects.toMatchObject({ error: 'CORRUPT_MESSAGE' });
  });

  it.each([
    ['raises an epoch', 13, 1],
    ['lowers an epoch', 15, 2],
  ])('that %s stops a follower, and is a hole after a crash', async (_, at, mask) => {
    const { reopen } = await flipped([2, 2, 2, 2], 1, at, mask);
    const reported: number[] = [];
    const log = await reopen({ wasCleanlyClosed: true, onCorruption: (from) => void reported.push(from) });
    expect([(await log.read(0, FOLLOWER)).nextOffset, reported]).toEqual([1, [1]]);
    await expect(log.read(1, FOLLOWER)).rejects.toThrow('invalid leader epoch');

    const recovered = await reopen();
    expect([recovered.holeFrom, await valuesIn(recovered)]).toEqual([1, ['v0', 'v2', 'v3']]);
  });

  it('is not taken for a lost write in a durable log, although the batch contains zeros', async () => {
    const { log, fs, reopen } = await openLog({ flushMessages: 1 });
    for (const value of ['\0'.repeat(600), 'b']) await append(log, batch([value]));
    await fs.writeFile(SEGMENT, (await fs.readFile(SEGMENT)).fill(1, 13, 14));
    expect(await reopen()).toMatchObject({ holeFrom: 0, logEndOffset: 2 });
  });

  it('is not blamed on the batches if it is in the epoch checkpoint', async () => {
    const { fs, reopen } = await flipped([2, 2, 4, 4], 0, 0, 0);
    await fs.writeFile(`${DIRECTORY}/leader-epoch-checkpoint`, '0\n2\n3 0\n4 2\n');
    const log = await reopen({ wasCleanlyClosed: true });
    for (const offset of [0, 1, 2]) expect((await log.read(offset, FOLLOWER)).nextOffset).toBe(4);
  });

  it('is not suspected in epochs that a crash has kept out of the checkpoint', async () => {
    const { fs, reopen } = await flipped([1, 2, 3, 4], 0, 0, 0);
    await fs.writeFile(`${DIRECTORY}/leader-epoch-checkpoint`, '0\n1\n1 0\n');
    const log = await reopen({ recoveryPoint: 4 });
    expect([log.holeFrom, (await log.read(0, FOLLOWER)).nextOffset]).toEqual([undefined, 4]);
  });
});

it('a truncation into a gap does not remove the batch before it if its last offset has risen', async () => {
  const { log, fs, reopen } = await openLog();
  await log.appendAsFollower(Buffer.concat([0, 20, 25].map((baseOffset) => batch(values('v', 5), { baseOffset }))));
  await log.close();
  const path = `${DIRECTORY}/${'0'.repeat(20)}.log`;
  await fs.writeFile(path, (await fs.readFile(path)).fill(5, 26, 27));
  await expect((await reopen({ wasCleanlyClosed: true })).truncateTo(5)).rejects.toThrow('invalid checksum');
});

describe('a read that starts after a large batch', () => {
  /** Returns the bytes that ten reads at `from` take from the file. The log has the offsets 0, 2 to 4, and 5. */
  async function bytesRead(from: number): Promise<number> {
    const { log, fs, reopen } = await openLog();
    const large = batch(['x'.repeat(400_000)]);
    const small = [batch(['a', 'b', 'c'], { baseOffset: 2 }), batch(['d'], { baseOffset: 5 })];
    await log.appendAsFollower(Buffer.concat([large, ...small]));
    await log.close();
    let bytes = 0;
    const open = fs.open.bind(fs);
    fs.open = async (...args) => {
      const file = await open(...args);
      const read = file.read.bind(file);
      file.readNow = () => 0;
      file.read = (buffer, at, length, position) => {
        bytes += length;
        return read(buffer, at, length, position);
      };
      return file;
    };
    const again = await reopen({ wasCleanlyClosed: true });
    const limits = { maxBytes: 200, minOneMessage: true, isolation: 'logEnd' } as const;
    for (const { nextOffset } of await Promise.all(values('', 10).map(() => again.read(from, limits)))) {
      expect(nextOffset).toBe(6);
    }
    return bytes;
  }

  it('does not read that batch if it starts inside the next one', async () => {
    expect(await bytesRead(3)).toBeLessThan(200_000);
  });

  it('reads that batch only once if it starts in a gap', async () => {
    expect(await bytesRead(1)).toBeLessThan(1_000_000);
  });
});

describe('a follower', () => {
  const stamped = (epochs: readonly number[]): Buffer[] =>
    epochs.map((partitionLeaderEpoch, baseOffset) => batch(['v'], { baseOffset, partitionLeaderEpoch }));

  it.each([
    { epochs: [2, 2, 2, 0, 2], starts: [0, 2, 3] },
    { epochs: [2, 2, 3, 2, 2], starts: [0, 2, 3] },
    { epochs: [1, 2, -1, 2, 3], starts: [0] },
  ])('fetches the epochs $epochs from $starts, so that the leader checks the odd one', async ({ epochs, starts }) => {
    const { log } = await openLog();
    const fetched: number[] = [];
    while (log.logEndOffset < epochs.length) {
      fetched.push(log.logEndOffset);
      await log.appendAsFollower(Buffer.concat(stamped(epochs).slice(log.logEndOffset)), 5);
    }
    expect(fetched).toEqual(starts);
  });
});
