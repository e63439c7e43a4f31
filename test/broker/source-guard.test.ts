import { expect, test } from 'vitest';
import { codec } from '../../protocol/codec.ts';
import { encodeResponseHeader } from '../../protocol/headers.ts';
import { metadataResponse } from '../../protocol/schema/03-metadata.ts';
import { listGroupsResponse } from '../../protocol/schema/16-list-groups.ts';
import { Writer } from '../../protocol/wire/writer.ts';
import { SourceGuard } from '../../src/broker/mirroring/source-guard.ts';
import { Scheduler } from '../../src/common/async/scheduler.ts';
import { TimerDrivenClock } from '../support/clocks.ts';

const VERSION = 9;

test('the leaders of all responses in a round count together with those that are still in use', async () => {
  const clock = new TimerDrivenClock();
  const guard = new SourceGuard({ clock, scheduler: new Scheduler(clock) });
  const claim = (firstId: number, length: number) => {
    const partitions = Array.from({ length }, (_, index) => ({ partitionIndex: index, leaderId: firstId + index }));
    const writer = new Writer();
    encodeResponseHeader(metadataResponse, VERSION, 0, writer);
    codec(metadataResponse, VERSION).encode({ topics: [{ name: 't', partitions }] }, writer);
    return guard.decode(metadataResponse, VERSION, writer.toBuffer(), { topics: [{ name: 't' }] });
  };
  await claim(-1, 200);
  await claim(50, 200);
  await expect(claim(250, 1)).rejects.toThrow('more than 250 partition leaders');
  guard.startRound([1000]);
  await claim(250, 249);
  await expect(claim(0, 1)).rejects.toThrow('more than 250 partition leaders');
});

test('a response with too many entries is refused before they are decoded', async () => {
  const clock = new TimerDrivenClock();
  const guard = new SourceGuard({ clock, scheduler: new Scheduler(clock) });
  const writer = new Writer();
  encodeResponseHeader(metadataResponse, VERSION, 0, writer);
  const topics = [{ name: 't', partitions: Array(150_000).fill({ partitionIndex: 0 }) }];
  codec(metadataResponse, VERSION).encode({ topics }, writer);
  // A decoder that reached the end of this frame would fail with another error.
  const truncated = writer.toBuffer().subarray(0, -2);
  await expect(guard.decode(metadataResponse, VERSION, truncated, { topics: null })).rejects.toThrow(
    'the source has sent more than 150000 entries',
  );
});

test('the partitions that a broker coordinates count as entries', async () => {
  const clock = new TimerDrivenClock();
  const guard = new SourceGuard({ clock, scheduler: new Scheduler(clock) });
  const cover = (numPartitions: number) => {
    const writer = new Writer();
    encodeResponseHeader(listGroupsResponse, 5, 0, writer);
    const partitions = Array.from({ length: numPartitions }, (_, index) => index);
    codec(listGroupsResponse, 5).encode({ coverage: { numPartitions, partitions } }, writer);
    return guard.decode(listGroupsResponse, 5, writer.toBuffer(), {});
  };
  expect((await cover(2000)).coverage?.partitions).toHaveLength(2000);
  await expect(cover(150_001)).rejects.toThrow('more than 150000 entries');
});
