import { describe, expect, test } from 'vitest';
import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import {
  decodeRemoteRecord,
  encodeRemoteRecord,
  metadataPartition,
  type RemoteRecord,
  type SegmentState,
} from '../../../src/broker/tier/metadata/records.ts';
import { RemoteMetadata } from '../../../src/broker/tier/metadata/remote-metadata.ts';
import { remoteMetadataText } from '../../../src/cli/dump-log/decoders.ts';
import { golden, PARTITION, SEGMENT } from './golden.ts';

describe('remote log metadata records', () => {
  const event = { ...PARTITION, brokerId: 4, eventTimestampMs: 1_700_000_000_600 };
  const update = { ...event, id: SEGMENT.id, customMetadata: null };
  const records: RemoteRecord[] = [
    { type: 'segment', value: SEGMENT },
    { type: 'segment', value: { ...SEGMENT, txnIndexEmpty: false } },
    { type: 'update', value: { ...update, state: 'copyFinished', customMetadata: Buffer.of(1, 2, 3) } },
    { type: 'update', value: { ...update, state: 'deleteStarted' } },
    { type: 'update', value: { ...update, state: 'deleteFinished' } },
    { type: 'partitionDeletion', value: { ...event, state: 'marked' } },
    { type: 'partitionDeletion', value: { ...event, state: 'started' } },
    { type: 'partitionDeletion', value: { ...event, state: 'finished' } },
  ];

  test('encode to the same bytes as in Apache Kafka', () => {
    expect(records.map((each) => encodeRemoteRecord(each).toString('hex'))).toEqual(
      golden.records.map(({ hex }) => hex),
    );
  });

  test('do not keep a reference to the fetched buffer after they are decoded', () => {
    const buffers = golden.records.map(({ hex }) => Buffer.from(hex, 'hex'));
    const decoded = buffers.map(decodeRemoteRecord);
    for (const buffer of buffers) buffer.fill(0);
    expect(decoded).toEqual(records);
  });

  test("are printed as Kafka's dump tool prints them", () => {
    expect(records.map(remoteMetadataText)).toEqual(golden.records.map(({ text }) => text));
  });

  test('map to the same metadata partitions as in Apache Kafka', () => {
    const found = golden.partitions.map((each) => metadataPartition(each, each.count));
    expect(found).toEqual(golden.partitions.map(({ result }) => result));
  });

  test('are rejected if they are truncated, or have an unknown type or state', () => {
    const { hex } = golden.records[3]!;
    for (const wrong of [hex.slice(0, -8), `0109${hex.slice(4)}`, `${hex.slice(0, -4)}0700`, '']) {
      expect(() => decodeRemoteRecord(Buffer.from(wrong, 'hex'))).toThrow(DecodeError);
    }
  });
});

describe('the remote metadata state', () => {
  function partition() {
    const metadata = new RemoteMetadata();
    const start = (id: string, startOffset = 0) =>
      metadata.apply({ type: 'segment', value: { ...SEGMENT, id, startOffset } });
    const move = (id: string, state: SegmentState) =>
      metadata.apply({ type: 'update', value: { ...SEGMENT, id, state } });
    const states = () =>
      metadata
        .of(PARTITION)
        ?.all()
        .map(({ id, state }) => `${id} ${state}`);
    return { metadata, start, move, states };
  }

  test("lists segments in order of start offset, from the time a segment's copy starts until its deletion finishes", () => {
    const { start, move, states } = partition();
    for (const [id, startOffset] of Object.entries({ c: 100, a: 9, b: 20, d: 200 })) start(id, startOffset);
    for (const id of ['a', 'b']) move(id, 'copyFinished');
    for (const id of ['a', 'd']) move(id, 'deleteStarted');
    move('d', 'deleteFinished');
    expect(states()).toEqual(['a deleteStarted', 'b copyFinished', 'c copyStarted']);
  });

  test('accepts a duplicate metadata record, and ignores a record that is out of order', () => {
    const { start, move, states } = partition();
    expect(move('a', 'copyFinished')).toBe(false);
    expect([start('a'), start('a'), move('a', 'copyFinished'), move('a', 'copyFinished')]).not.toContain(false);
    expect([start('a'), move('a', 'copyStarted'), move('a', 'deleteFinished')]).not.toContain(true);
    expect(states()).toEqual(['a copyFinished']);
    move('a', 'deleteStarted');
    expect(move('a', 'copyFinished')).toBe(false);
  });

  test('forgets a partition when its deletion has finished', () => {
    const { metadata, start, states } = partition();
    start('a');
    metadata.apply({ type: 'partitionDeletion', value: { ...SEGMENT, state: 'marked' } });
    expect(states()).toEqual(['a copyStarted']);
    metadata.apply({ type: 'partitionDeletion', value: { ...SEGMENT, state: 'finished' } });
    expect(states()).toBeUndefined();
  });
});
