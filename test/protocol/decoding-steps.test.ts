import { expect, it } from 'vitest';
import { codec, decodeWhole, encodeWhole } from '../../protocol/codec.ts';
import { fetchRequest, fetchResponse } from '../../protocol/schema/01-fetch.ts';
import { offsetCommitRequest } from '../../protocol/schema/08-offset-commit.ts';
import { apiVersionsResponse } from '../../protocol/schema/18-api-versions.ts';
import { BROKER_HEARTBEAT } from '../../protocol/schema/63-broker-heartbeat.ts';
import type { Message } from '../../protocol/schema/table.ts';
import { Reader } from '../../protocol/wire/reader.ts';

const many = (entry: unknown, count = 10_000) => Array(count).fill(entry);
const commit = { committedMetadata: 'x'.repeat(1000) };

it.each<[string, Message, number, object]>([
  ['a tagged array of structs', apiVersionsResponse, 3, { supportedFeatures: many({ name: 'a' }) }],
  ['a tagged array of scalars', BROKER_HEARTBEAT[0], 1, { offlineLogDirs: many('AAAAAAAAAAAAAAAAAAAAAQ') }],
  ['a tagged array after other arrays', fetchResponse, 16, { nodeEndpoints: many({ host: 'a' }) }],
  ['short arrays of large entries', offsetCommitRequest, 8, { topics: many({ partitions: many(commit, 20) }, 20) }],
])('incremental decoding reads only a few kilobytes per step of %s', (_, message, version, value) => {
  const bytes = encodeWhole(message, version, value);
  const reader = new Reader(bytes);
  const steps = codec(message, version).decodeInSteps(reader);
  for (;;) {
    const { position } = reader;
    const step = steps.next();
    expect(reader.position - position).toBeLessThan(8192);
    if (step.done) return expect(step.value).toEqual(decodeWhole(message, version, bytes));
  }
});

it('rejects a struct that repeats a known tagged field', () => {
  // The encoder writes these as they are. Tag 0 is the replica's directory ID, and tag 1 is its high watermark.
  const fields = [Buffer.alloc(16), Buffer.alloc(8)].map((data, tag) => ({ tag, data }));
  const decode = (tags: number[]) => () => {
    const partitions = many({ unknownTaggedFields: tags.map((tag) => fields[tag]) }, 2);
    return decodeWhole(fetchRequest, 18, encodeWhole(fetchRequest, 18, { topics: [{ partitions }] }));
  };
  expect(decode([0, 1])).not.toThrow();
  expect(decode([0, 0])).toThrow('FetchRequest.topics.partitions: tagged field 0 is repeated');
  expect(decode([0, 1, 1])).toThrow('tagged field 1 is repeated');
});
