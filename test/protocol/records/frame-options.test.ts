/** Samsa must not acknowledge a batch that Java consumers cannot read (ADR 0032). `FrameOptions.java` wrote the cases. */
import { readFileSync } from 'node:fs';
import { crc32, gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type CompressionType, decompress } from '../../../protocol/records/compression.ts';

interface Case {
  readonly codec: CompressionType;
  readonly option: string;
  readonly frame: string;
  /** The checksum of what Apache Kafka reads, or null if it rejects the frame. */
  readonly crc: number | null;
}

const lines = gunzipSync(readFileSync(new URL('../../golden/frame-options.jsonl.gz', import.meta.url))).toString();
const cases: Case[] = lines
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line));
/** Java tolerates these violations of the formats, which Samsa may reject. */
const MALFORMED = /^gzip reserved flags|^(gzip|snappy) trailing/;

type Read = (frame: Buffer) => Buffer;

function crcOf({ frame }: Case, read: Read): number | null {
  try {
    return crc32(read(Buffer.from(frame, 'hex')));
  } catch (failure) {
    expect(failure).toMatchObject({ error: 'INVALID_RECORD' });
    return null;
  }
}

function differencesOf(codec: CompressionType, read: Read): string[] {
  const own = cases.filter((each) => each.codec === codec);
  expect(own.length).toBeGreaterThan(50);
  return own.flatMap((each) => {
    const crc = crcOf(each, read);
    const isExpected = crc === each.crc || (crc === null && MALFORMED.test(`${codec} ${each.option}`));
    return isExpected ? [] : `${each.option}: ${crc} instead of ${each.crc}`;
  });
}

test.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)(
  'every %s frame option is read or rejected as by Apache Kafka',
  (codec) => {
    expect(differencesOf(codec, (frame) => decompress(codec, frame))).toEqual([]);
  },
);

test('every lz4 frame option is read or rejected as by Apache Kafka without WebAssembly', async () => {
  // Import a separate instance of the module, because the shared one has loaded its decoder already.
  const path = '../../../protocol/records/compression/lz4.ts?without-webassembly';
  const { decompressLz4 } = await import(/* @vite-ignore */ path);
  vi.stubGlobal('WebAssembly', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(differencesOf('lz4', (frame) => decompressLz4(frame, 2 ** 20))).toEqual([]);
});
