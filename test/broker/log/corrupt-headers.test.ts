/** Flips each bit of a batch header that startup does not validate. Nothing may then be skipped or cut silently. */
import { describe, expect, it } from 'vitest';
import { batches } from '../../../protocol/records/batch.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { append, batch, DIRECTORY, NOW, openLog, readAll, searcher, values } from './fixture.ts';

const RECORDS = 12;
const PER_SEGMENT = 4;
const BATCH_BYTES = batch(['v0']).length;
/** The bytes of the base offset, length, magic, last offset delta, max timestamp and producer ID. */
const HEADER_BYTES = [0, 5, 7, 8, 10, 11, 16, 23, 24, 26, 40, 42, 43];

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
    const { records } = await log.read(offset, { maxBytes, minOneMessage: true, isolation: 'logEnd', verifies: true });
    if (records.length === 0) return `stalls at ${offset}`;
    for (const each of batches(Buffer.concat(records))) {
      if (!each.isValid()) return `gets a corrupt batch at ${offset}`;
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
