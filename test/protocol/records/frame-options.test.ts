/** Samsa must not acknowledge a batch that Java consumers cannot read (ADR 0271). `FrameOptions.java` wrote the cases. */
import { readFileSync } from 'node:fs';
import { crc32, gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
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

function crcOf({ codec, frame }: Case): number | null {
  try {
    return crc32(decompress(codec, Buffer.from(frame, 'hex')));
  } catch (failure) {
    expect(failure).toMatchObject({ error: 'INVALID_RECORD' });
    return null;
  }
}

test.each(['gzip', 'snappy', 'lz4', 'zstd'])(
  'every %s frame option is read or rejected as by Apache Kafka',
  (codec) => {
    const own = cases.filter((each) => each.codec === codec);
    expect(own.length).toBeGreaterThan(50);
    const differences = own.flatMap((each) => {
      const crc = crcOf(each);
      const isExpected = crc === each.crc || (crc === null && MALFORMED.test(`${codec} ${each.option}`));
      return isExpected ? [] : `${each.option}: ${crc} instead of ${each.crc}`;
    });
    expect(differences).toEqual([]);
  },
);
