import { describe, expect, it } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { crc32c } from '../../../protocol/records/crc32c.ts';
import { batch, DIRECTORY, openLog, readAll } from './fixture.ts';

const PATH = `${DIRECTORY}/00000000000000000000.log`;
const FIRST = batch(['first']);
const LATER = [2, 3].map((baseOffset) => batch(['later'], { baseOffset }));

/** The batch at offset 1. It only claims to be compressed, like content that a codec stores as it is. */
function outer(content: Buffer, isCompressed = false): Buffer {
  const value = Buffer.concat([content, Buffer.alloc(2000, 'x')]);
  const bytes = buildBatch([{ timestamp: 1, key: null, value }], { baseOffset: 1 });
  if (isCompressed) bytes[22]! |= 3;
  bytes.writeUInt32BE(crc32c(bytes, 21), 17);
  return bytes;
}

function flipped(bytes: Buffer, at: number, bits = 0x10): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! ^= bits;
  return copy;
}

async function recover(...parts: Buffer[]) {
  const { log, fs, reopen } = await openLog();
  await log.abandon();
  await fs.writeFile(PATH, Buffer.concat([FIRST, ...parts]));
  const again = await reopen({ keptWrites: true });
  const offsets = (await readAll(again)).map(([offset]) => offset);
  const holes = (await fs.list(DIRECTORY)).flatMap(({ name }) => /[1-9]\d*\.log\.\w+$/.exec(name) ?? []);
  const kept = [...holes, ...again.salvageFiles.map(({ offset }) => `${offset}.log.salvage`)].sort();
  await again.abandon();
  return { offsets, end: again.logEndOffset, kept };
}

const TORN = { offsets: [0], end: 1, kept: [] };
const BAD_TAIL = { ...TORN, kept: ['1.log.damaged', '1.log.salvage'] };
const HOLE = { offsets: [0, 2, 3], end: 4, kept: ['1.log.damaged', '1.log.salvage'] };

describe.each([false, true])('recovery of a batch whose value contains batches (compressed: %s)', (isCompressed) => {
  const inner = Buffer.concat([2, 1000].map((baseOffset) => batch(['never produced'], { baseOffset })));
  const bytes = outer(inner, isCompressed);
  const torn = Buffer.from(bytes.subarray(0, 1024));
  torn.writeBigInt64BE(2n);
  const lostSector = Buffer.from(bytes).fill(0, 512, 1024);

  it.each([
    ['a torn write that ends the file', [bytes.subarray(0, 1024)], TORN],
    ['a torn write in a preallocated file', [bytes.subarray(0, 1024), Buffer.alloc(8192)], TORN],
    ['a lost sector in the last batch', [lostSector], BAD_TAIL],
    ['a lost sector in an earlier batch', [lostSector, ...LATER], HOLE],
    ['a flipped bit in the last batch', [flipped(bytes, 1500)], BAD_TAIL],
    ['a flipped magic in the last batch', [flipped(bytes, 16)], BAD_TAIL],
    ['a flipped length in the last batch', [flipped(bytes, 9)], BAD_TAIL],
    ['a flipped bit before a torn write', [flipped(batch(['a'], { baseOffset: 1 }), 65), torn], BAD_TAIL],
    ['a length past the end of the file', [flipped(bytes, 9), ...LATER], HOLE],
    ['a length that ends in a later batch', [flipped(bytes, 11, 1), ...LATER], HOLE],
  ])('handles %s', async (_, parts, expected) => {
    expect(await recover(...parts)).toEqual(expected);
  });

  it('keeps the later batches whichever bit of the length is flipped', async () => {
    // A batch whose length has shrunk may reveal its content. Corruption of crafted records is outside the fault model.
    const intact = outer(Buffer.alloc(0), isCompressed);
    for (let bit = 0; bit < 32; bit++) {
      expect(await recover(flipped(intact, 8 + (bit >> 3), 1 << (bit % 8)), ...LATER), `bit ${bit}`).toEqual(HOLE);
    }
  });
});
