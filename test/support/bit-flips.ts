/** Yields one copy of `bytes` for each bit in the byte range `[start, end)`, with that bit flipped. */
export function* bitFlips(bytes: Buffer, start: number, end: number): Generator<{ where: string; flipped: Buffer }> {
  for (let at = start; at < end; at++) {
    for (let bit = 0; bit < 8; bit++) {
      const flipped = Buffer.from(bytes);
      flipped[at]! ^= 1 << bit;
      yield { where: `bit ${bit} of byte ${at - start} of the batch at byte ${start}`, flipped };
    }
  }
}
