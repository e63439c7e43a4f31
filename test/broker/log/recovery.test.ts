import { describe, expect, it } from 'vitest';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { isTried } from '../../support/long.ts';
import { append, batch, DIRECTORY, marker, openLog, produced, readAll, salvagePath, values } from './fixture.ts';

const LAST = `${DIRECTORY}/00000000000000000000.log`;

function changed(bytes: Buffer, at: number): Buffer {
  bytes[at]! ^= 0x41;
  return bytes;
}

describe('recovery', () => {
  it('truncates a log to its last complete batch, wherever the file is cut off', { tags: 'both' }, async () => {
    const { log, fs, reopen } = await openLog({ indexIntervalBytes: 0 });
    const ends: number[] = [0];
    for (const [at, value] of values('v', 4).entries()) {
      const bytes = produced(9, at * 2, [value, `${value}+`]);
      ends.push(ends.at(-1)! + bytes.length);
      await append(log, bytes, 'client', at);
    }
    await log.abandon();
    const whole = await fs.readFile(LAST);
    for (let length = 0; length <= whole.length; length++) {
      if (!isTried(length, 7)) continue;
      await fs.writeFile(LAST, whole.subarray(0, length));
      const again = await reopen();
      const batches = ends.filter((end) => end > 0 && end <= length).length;
      expect(again.logEndOffset, `of ${length} bytes`).toBe(batches * 2);
      expect(again.latestEpoch()).toBe(batches === 0 ? undefined : batches - 1);
      expect((await readAll(again)).length).toBe(batches * 2);
      // The producer resumes at the log end offset.
      expect(await append(again, produced(9, batches * 2, ['next']))).toMatchObject({ baseOffset: batches * 2 });
      expect((await readAll(again)).at(-1)).toEqual([batches * 2, 'next']);
      await again.abandon();
    }
  });

  it('truncates the log at a corrupt batch, whichever byte is corrupt, and drops the later segments', async () => {
    const size = batch(['v0']).length;
    const { log, fs, reopen } = await openLog({ segmentBytes: size * 2 });
    for (const value of values('v', 5)) await append(log, batch([value]));
    await log.abandon();
    const whole = await fs.readFile(LAST);
    const files = await Promise.all(
      (await fs.list(DIRECTORY)).map(async ({ name }) => [name, await fs.readFile(`${DIRECTORY}/${name}`)] as const),
    );
    // Corrupt each byte of the second batch, except the base offset and the epoch, which the CRC does not cover.
    for (let at = size + 16; at < size * 2; at++) {
      await fs.remove(DIRECTORY);
      await fs.makeDirectory(DIRECTORY);
      for (const [name, bytes] of files) await fs.writeFile(`${DIRECTORY}/${name}`, bytes);
      const corrupt = Buffer.from(whole);
      corrupt[at]! ^= 0x55;
      await fs.writeFile(LAST, corrupt);
      const again = await reopen();
      expect(again.logEndOffset, `byte ${at}`).toBe(1);
      expect((await fs.list(DIRECTORY)).filter(({ name }) => name.endsWith('.log')).length).toBe(1);
      await append(again, batch(['w']));
      expect(await readAll(again)).toEqual([
        [0, 'v0'],
        [1, 'w'],
      ]);
      await again.abandon();
    }
  });

  it('truncates the trailing zeros that a file system may leave in a segment after a crash', async () => {
    const { log, fs, reopen } = await openLog();
    await append(log, batch(['a']));
    await log.abandon();
    await fs.writeFile(LAST, Buffer.concat([await fs.readFile(LAST), Buffer.alloc(10_000)]));
    const again = await reopen();
    expect(again.logEndOffset).toBe(1);
    expect((await fs.stat(LAST)).size).toBe(batch(['a']).length);
  });

  it('skips the segments below the recovery point', async () => {
    const size = batch(['v0']).length;
    const { log, fs, reopen } = await openLog({ segmentBytes: size * 2 });
    for (const value of values('v', 5)) await append(log, batch([value]));
    await log.flush();
    expect(log.recoveryPoint).toBe(5);
    await log.abandon();
    const corrupt = await fs.readFile(LAST);
    corrupt[size + 30]! ^= 1;
    await fs.writeFile(LAST, corrupt);
    expect((await reopen({ recoveryPoint: log.recoveryPoint })).logEndOffset).toBe(5);
    expect((await reopen({ recoveryPoint: 1 })).logEndOffset).toBe(1);
  });

  it('with flush.messages=1 flushes the records of a killed process before serving them', async () => {
    const { log, fs, reopen } = await openLog({}, { fs: new MemoryFileSystem({ tracksDurability: true }) });
    for (const value of values('v', 20)) await append(log, batch([value]));
    await log.abandon();
    const recovered = await reopen({ config: { ...log.config, flushMessages: 1 } });
    expect(recovered.recoveryPoint).toBe(20);
    await recovered.abandon();
    fs.crash();
    expect(await readAll(await reopen())).toHaveLength(20);
  });

  it('does not scan any segment after a clean shutdown', async () => {
    const { log, fs, reopen } = await openLog({ segmentBytes: 2000, indexIntervalBytes: 100 });
    for (const value of values('v', 100)) await append(log, batch([value]));
    await log.close();
    // Startup reads only a log's last batches, so a log that is corrupt in the middle still loads.
    await fs.writeFile(LAST, Buffer.alloc((await fs.stat(LAST)).size, 0xff));
    const again = await reopen({ wasCleanlyClosed: true });
    expect([again.logStartOffset, again.logEndOffset, again.recoveryPoint]).toEqual([0, 100, 100]);
    await append(again, batch(['next']));
    expect((await readAll(again, 90)).length).toBe(11);
  });

  it.each([0, 1])(
    'does not cause a flush at the next shutdown if the log is not modified afterwards (log with %i records)',
    async (count) => {
      const { log, fs, reopen } = await openLog();
      for (const value of values('v', count)) await append(log, batch([value]));
      await log.close();
      const again = await reopen({ wasCleanlyClosed: true });
      // A leader starts a new epoch at startup.
      again.beginEpoch(7, 'leader');
      const flushes: string[] = [];
      for (const operation of ['sync', 'syncDirectory'] as const) {
        fs.inject({ operation, code: 'EIO', onStruck: () => void flushes.push(operation) });
      }
      await again.close();
      expect(flushes).toEqual([]);
    },
  );

  it('runs even after a clean shutdown if the files are inconsistent', async () => {
    for (const spoil of ['tail', 'index']) {
      const { log, fs, reopen } = await openLog({ indexIntervalBytes: 0 });
      for (const value of values('v', 10)) await append(log, batch([value]));
      await log.close();
      if (spoil === 'tail') await fs.writeFile(LAST, (await fs.readFile(LAST)).subarray(0, -1));
      else await fs.remove(LAST.replace('.log', '.index'));
      const again = await reopen({ wasCleanlyClosed: true });
      expect(again.logEndOffset).toBe(spoil === 'tail' ? 9 : 10);
      expect((await readAll(again)).length).toBe(again.logEndOffset);
    }
  });

  it('rebuilds a torn transaction index, even after a clean shutdown', async () => {
    const { log, fs, reopen } = await openLog();
    await append(log, produced(1, 0, ['aborted'], { isTransactional: true }));
    await append(log, marker('abort', 1), 'coordinator');
    await append(log, batch(['after']));
    log.updateHighWatermark(3);
    await log.close();
    const path = `${DIRECTORY}/00000000000000000000.txnindex`;
    const whole = await fs.readFile(path);
    const unknownVersion = Buffer.from(whole);
    unknownVersion.writeInt16BE(7, 0);
    for (const torn of [whole.subarray(0, whole.length - 1), unknownVersion]) {
      await fs.writeFile(path, torn);
      const again = await reopen({ wasCleanlyClosed: true });
      again.updateHighWatermark(3);
      const options = { maxBytes: 1024, minOneMessage: true, isolation: 'lastStable' } as const;
      expect((await again.read(0, options)).abortedTransactions).toEqual([{ producerId: 1, firstOffset: 0 }]);
      await again.close();
      expect(await fs.readFile(path)).toEqual(whole);
    }
  });

  it('rebuilds the transaction index across segments', async () => {
    const { log, reopen } = await openLog({ segmentBytes: 400 });
    await append(log, produced(1, 0, ['aborted'], { isTransactional: true }));
    for (let at = 0; at < 10; at++) await append(log, produced(2, at, ['kept'], { isTransactional: true }));
    await append(log, marker('abort', 1), 'coordinator');
    await append(log, marker('commit', 2), 'coordinator');
    const end = log.logEndOffset;
    await log.abandon();
    const again = await reopen();
    again.updateHighWatermark(end);
    expect(again.lastStableOffset).toBe(end);
    const options = { maxBytes: 1024 ** 2, minOneMessage: true, isolation: 'lastStable' } as const;
    expect((await again.read(0, options)).abortedTransactions).toEqual([{ producerId: 1, firstOffset: 0 }]);
    expect((await again.read(end - 1, options)).abortedTransactions).toEqual([]);
  });

  it('resets the log to its checkpointed start offset if that offset is beyond the end of the log', async () => {
    const { log, reopen } = await openLog();
    await append(log, batch(['a']));
    await log.abandon();
    const again = await reopen({ logStartOffset: 50 });
    expect([again.logStartOffset, again.logEndOffset]).toEqual([50, 50]);
    expect((await append(again, batch(['b']))).baseOffset).toBe(50);
  });

  it('removes the leftovers of an interrupted deletion', async () => {
    const { log, fs, reopen } = await openLog();
    await append(log, batch(['a']));
    await log.abandon();
    const left = `${DIRECTORY}/00000000000000000000.log.deleted`;
    await fs.writeFile(left, 'x');
    await reopen();
    expect(await fs.exists(left)).toBe(false);
  });

  it('rejects reads of an older segment that has a corrupt batch size, and still serves the other segments', async () => {
    const size = batch(['v0']).length;
    const { log, fs, reopen } = await openLog({ segmentBytes: size * 2 });
    for (const value of values('v', 5)) await append(log, batch([value]));
    await log.close();
    const bytes = await fs.readFile(LAST);
    // The length field excludes a 12-byte header, so a length of -12 gives a batch size of 0, at which a scan would
    // never advance.
    for (const length of [-12, -400, 0]) {
      bytes.writeInt32BE(length, 8);
      await fs.writeFile(LAST, bytes);
      const again = await reopen({ wasCleanlyClosed: true });
      const limits = { maxBytes: 1000, minOneMessage: true, isolation: 'logEnd' } as const;
      await expect(again.read(1, limits), `${length}`).rejects.toMatchObject({ error: 'CORRUPT_MESSAGE' });
      expect(await readAll(again, 2)).toEqual([2, 3, 4].map((at) => [at, `v${at}`]));
      await again.abandon();
    }
  });

  it.each(['a corrupt size', 'a truncated segment file'])(
    'rejects reads of a batch that extends past the end of its segment because of %s, and still serves other batches',
    async (by) => {
      const size = batch(['v0']).length;
      const { log, fs, reopen } = await openLog({ segmentBytes: size * 2 });
      for (const value of values('v', 5)) await append(log, batch([value]));
      await log.close();
      const bytes = await fs.readFile(LAST);
      if (by === 'a corrupt size') bytes.writeInt32BE(size * 2, size + 8);
      const end = by === 'a corrupt size' ? bytes.length : bytes.length - 1;
      await fs.writeFile(LAST, bytes.subarray(0, end));
      const again = await reopen({ wasCleanlyClosed: true });
      const limits = { maxBytes: 1000, minOneMessage: true, isolation: 'logEnd' } as const;
      await expect(again.read(1, limits)).rejects.toMatchObject({ error: 'CORRUPT_MESSAGE' });
      expect(Buffer.concat((await again.read(0, limits)).records).length).toBe(size);
      expect(await readAll(again, 2)).toEqual([2, 3, 4].map((at) => [at, `v${at}`]));
      // Reads must also fail if the file is truncated while the log is open.
      await fs.writeFile(LAST, bytes.subarray(0, size + 40));
      await expect(again.read(1, limits)).rejects.toMatchObject({ error: 'CORRUPT_MESSAGE' });
      await again.abandon();
    },
  );

  it('fails each append exactly once if neither the segment’s batches nor its index can be read', async () => {
    const { log, fs, reopen } = await openLog({ indexIntervalBytes: 1 });
    for (const value of values('v', 5)) await append(log, batch([value]));
    await log.close();
    const bytes = await fs.readFile(LAST);
    const magic = 16;
    bytes[magic] = 9;
    await fs.writeFile(LAST, bytes);
    await fs.writeFile(LAST.replace('.log', '.timeindex'), Buffer.alloc(5));
    const again = await reopen({ wasCleanlyClosed: true });
    for (const value of ['x', 'y']) {
      await expect(append(again, batch([value]))).rejects.toMatchObject({ error: 'CORRUPT_MESSAGE' });
    }
    expect(again.logEndOffset).toBe(5);
  });

  describe('of a log whose corruption was not caused by writes lost in a crash', () => {
    const RECORDS = 6;
    const size = batch(['v0']).length;

    /** Writes six batches, two per segment, corrupts them with `damage`, and returns the recovered log. */
    async function recovered(damage: (file: Buffer) => void, segment = 0) {
      const { log, fs, reopen } = await openLog({ segmentBytes: size * 2 });
      for (const value of values('v', RECORDS)) await append(log, batch([value]));
      await log.abandon();
      const path = `${DIRECTORY}/${String(segment).padStart(20, '0')}.log`;
      const bytes = await fs.readFile(path);
      damage(bytes);
      await fs.writeFile(path, bytes);
      const again = await reopen({ keptWrites: true });
      return { log: again, fs, reopen, damaged: bytes };
    }

    it.each([...Array(size).keys()].filter((at) => isTried(at, 7)))(
      'moves a batch to a separate file if its byte %i is corrupt, and keeps all other batches',
      { tags: 'both' },
      async (at) => {
        for (const index of [0, 1]) {
          const { log, fs, reopen, damaged } = await recovered((file) => {
            file[index * size + at]! ^= 0x41;
          }, 2);
          const lost = 2 + index;
          const all = values('v', RECORDS).map((value, offset): [number, string] => [offset, value]);
          const left = all.filter(([offset]) => offset !== lost);
          expect(await readAll(log)).toEqual(left);
          expect(log.logEndOffset).toBe(RECORDS);
          expect(log.damagedFrom).toBe(lost);
          const kept = await fs.readFile(salvagePath(lost));
          expect(kept).toEqual(damaged.subarray(index * size, (index + 1) * size));
          // The repaired log behaves normally, even when it is reopened after a power failure.
          await append(log, batch(['next']));
          await log.abandon();
          const third = await reopen();
          expect(await readAll(third)).toEqual([...left, [RECORDS, 'next']]);
          expect(third.damagedFrom).toBe(log.damagedFrom);
          await third.close();
        }
      },
    );

    it('removes a run of several corrupt batches at the end of a segment', async () => {
      const { log } = await recovered((file) => file.fill(0xee, 10, size * 2));
      expect(await readAll(log)).toEqual([2, 3, 4, 5].map((offset) => [offset, `v${offset}`]));
      expect(log.damagedFrom).toBe(0);
    });

    it.each([
      ['truncates a partial batch', (bytes: Buffer) => bytes.subarray(0, size + 30), []],
      [
        'truncates and saves a batch with a corrupt byte',
        (bytes: Buffer) => changed(bytes, size + 40),
        ['5.log.damaged'],
      ],
      [
        'truncates and saves a batch with a corrupt length',
        (bytes: Buffer) => changed(bytes, size + 10),
        ['5.log.damaged'],
      ],
    ])('%s at the end of the log', async (_, spoil, kept) => {
      const { log, fs, reopen } = await openLog({ segmentBytes: size * 2 });
      for (const value of values('v', RECORDS)) await append(log, batch([value]));
      await log.abandon();
      const path = `${DIRECTORY}/00000000000000000004.log`;
      const bytes = spoil(await fs.readFile(path));
      await fs.writeFile(path, bytes);
      if (kept.length > 0) await expect(reopen({ keptWrites: true, refusesDamage: true })).rejects.toThrow('damaged');
      expect((await reopen({ keptWrites: true })).logEndOffset).toBe(5);
      const names = (await fs.list(DIRECTORY)).map(({ name }) => name.replace(/^0+/, ''));
      expect(names.filter((name) => /damaged/.test(name))).toEqual(kept);
    });

    it('removes the .damaged file once the log is truncated, so that the lost records can be refetched from the leader', async () => {
      const { log, fs, reopen } = await recovered((file) => file.fill(0xee, 10, size));
      await log.truncateTo(0);
      expect(log.damagedFrom).toBeUndefined();
      await append(log, batch(['from the leader']));
      await log.close();
      expect((await fs.list(DIRECTORY)).filter(({ name }) => name.endsWith('.damaged'))).toEqual([]);
      expect((await reopen({ wasCleanlyClosed: true })).damagedFrom).toBeUndefined();
    });

    describe('after a reboot, if refusesDamage is set and a segment follows an unflushed batch', () => {
      async function reopenAfter(spoil: (bytes: Buffer) => Buffer, options = {}) {
        const written = [batch(['first']), batch(['v'.repeat(2000)])];
        const { log, fs, reopen } = await openLog();
        for (const each of written) await append(log, each);
        await log.abandon();
        await fs.writeFile(LAST, spoil(await fs.readFile(LAST)));
        await fs.writeFile(`${DIRECTORY}/00000000000000000002.log`, batch(['last'], { baseOffset: 2 }));
        return reopen({ refusesDamage: true, ...options });
      }
      const tear = (bytes: Buffer) => bytes.subarray(0, 1024);

      it('truncates the log if the power failed before all of the batch was written', async () => {
        expect(await readAll(await reopenAfter(tear))).toEqual([[0, 'first']]);
      });

      it('fails if that batch was committed', async () => {
        await expect(reopenAfter(tear, { committedOffset: 1 })).rejects.toThrow('damaged at offset 1');
      });

      it('fails if a flipped bit in its length only makes it look incomplete', async () => {
        const lengthen = (bytes: Buffer) => changed(bytes, batch(['first']).length + 10);
        await expect(reopenAfter(lengthen)).rejects.toThrow('damaged at offset 1');
      });
    });

    describe('after a reboot, if refusesDamage is set and intact batches follow an unflushed one', () => {
      async function reopenAfter(spoil: (bytes: Buffer, start: number, end: number) => unknown) {
        const { log, fs, reopen } = await openLog();
        const written = [batch(['first']), batch(['v'.repeat(2000)]), batch(['last'])];
        const start = written[0]!.length;
        const end = start + written[1]!.length;
        for (const each of written) await append(log, each);
        await log.abandon();
        const bytes = await fs.readFile(LAST);
        spoil(bytes, start, end);
        await fs.writeFile(LAST, bytes);
        return reopen({ refusesDamage: true });
      }

      it.each([8, 11, 16, 20, 30, 1000])('fails if a bit has flipped in byte %i of it', async (at) => {
        const flip = (bytes: Buffer, start: number) => bytes.writeUInt8(bytes[start + at]! ^ 8, start + at);
        await expect(reopenAfter(flip)).rejects.toThrow('damaged at offset 1');
      });

      it.each<[string, Parameters<typeof reopenAfter>[0]]>([
        ['all', (bytes, start, end) => bytes.fill(0, start, end)],
        ['the start', (bytes, start) => bytes.fill(0, start, 512)],
        ['a sector', (bytes) => bytes.fill(0, 1024, 1536)],
        ['the end', (bytes, _, end) => bytes.fill(0, 2048, end)],
      ])('truncates the log if %s of it was never written', async (_, spoil) => {
        expect((await reopenAfter(spoil)).logEndOffset).toBe(1);
      });
    });

    it('fails instead of repairing the log if refusesDamage is set', async () => {
      const { log, fs, reopen } = await openLog();
      for (const value of values('v', 3)) await append(log, batch([value]));
      await log.abandon();
      const bytes = await fs.readFile(LAST);
      bytes[size + 30]! ^= 1;
      await fs.writeFile(LAST, bytes);
      await expect(reopen({ keptWrites: true, refusesDamage: true })).rejects.toThrow('damaged at offset 1');
      expect(await fs.readFile(LAST)).toEqual(bytes);
    });
  });

  it('moves any records that follow a gap of lost writes into a separate file', async () => {
    const size = batch(['v0']).length;
    const { log, fs, reopen } = await openLog({ segmentBytes: size * 3 });
    for (const value of values('v', 5)) await append(log, batch([value]));
    await log.abandon();
    const bytes = await fs.readFile(LAST);
    const next = await fs.readFile(`${DIRECTORY}/00000000000000000003.log`);
    bytes.fill(0, size, size * 2);
    await fs.writeFile(LAST, bytes);
    expect((await reopen()).logEndOffset).toBe(1);
    expect(await fs.readFile(salvagePath(1))).toEqual(bytes.subarray(size, size * 2));
    expect(await fs.readFile(salvagePath(2))).toEqual(bytes.subarray(size * 2));
    expect(await fs.readFile(salvagePath(3))).toEqual(next);
  });
});

describe('the base offset of the last batch, which has no checksum,', () => {
  it.each([
    ['too high after a graceful shutdown', 66, { wasCleanlyClosed: true, recoveryPoint: 3 }],
    ['too low after a graceful shutdown', 0, { wasCleanlyClosed: true, recoveryPoint: 3 }],
  ])('is detected as corrupt if it is %s', async (_, baseOffset, options) => {
    const { log, fs, reopen } = await openLog();
    await append(log, batch(['a', 'b']));
    const position = log.sizeInBytes;
    await append(log, batch(['c']));
    await log.close();
    const bytes = await fs.readFile(LAST);
    bytes.writeBigInt64BE(BigInt(baseOffset), position);
    await fs.writeFile(LAST, bytes);
    const again = await reopen(options);
    expect([again.logEndOffset, again.hasLostRecords]).toEqual([2, true]);
    expect(await fs.readFile(salvagePath(2))).toEqual(bytes.subarray(position));
  });

  it.each([
    ['starts a leader epoch', 0, 1, {}],
    ['is in a segment with an earlier gap', 5, 0, {}],
    ['is in a compacted log', 5, 0, { cleanupPolicy: new Set(['compact'] as const) }],
  ])('is detected as too high after a graceful shutdown if the batch %s', async (_, baseOffset, epoch, config) => {
    const { log, fs, reopen } = await openLog(config);
    await log.appendAsFollower(batch(['a'], { baseOffset }));
    await append(log, batch(['b']));
    const position = log.sizeInBytes;
    await append(log, batch(['c']), 'client', epoch);
    await log.close();
    const bytes = await fs.readFile(LAST);
    bytes.writeBigInt64BE(66n, position);
    await fs.writeFile(LAST, bytes);
    const again = await reopen({ wasCleanlyClosed: true, recoveryPoint: baseOffset + 3 });
    expect([again.logEndOffset, again.hasLostRecords]).toEqual([baseOffset + 2, true]);
  });

  it.each([
    [[0, 66], { keptWrites: true }],
    [[0, 66], { wasCleanlyClosed: true, recoveryPoint: 67 }],
    [[0, 30, 66], {}],
  ])('may follow a gap left by compaction or truncation (offsets %j, %j)', async (offsets, options) => {
    const { log, reopen } = await openLog();
    for (const baseOffset of offsets) await log.appendAsFollower(batch(['a'], { baseOffset }));
    await log.abandon();
    expect((await reopen(options)).logEndOffset).toBe(67);
  });
});

it('a graceful restart after a truncation into a gap keeps the segments that follow an earlier gap', async () => {
  const { log, reopen } = await openLog();
  // A gap that does not fit in a relative offset lies between two segments.
  const far = 2 ** 32;
  for (const baseOffset of [0, far, far + 9]) await log.appendAsFollower(batch(['a'], { baseOffset }));
  await log.truncateTo(far + 5);
  await log.close();
  const again = await reopen({ wasCleanlyClosed: true, recoveryPoint: log.recoveryPointCheckpoint });
  expect((await readAll(again)).map(([offset]) => offset)).toEqual([0, far]);
  expect(again.hasLostRecords).toBe(false);
});
