import { describe, expect, it } from 'vitest';
import type { MetadataImage } from '../../../src/broker/metadata/image/image.ts';
import { metadataRecord } from '../../../src/broker/metadata/image/records.ts';
import { MetadataLoader } from '../../../src/broker/metadata/metadata-loader.ts';
import type { LoggedBatch } from '../../../src/broker/raft/logged-batch.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';

const UUID = 'Q1UIpZscRr62diCh2hCYZw';

function loader(failures: Error[] = []): MetadataLoader {
  return new MetadataLoader({ clusterId: 'c', logger: silentLogger, onFailure: (failure) => failures.push(failure) });
}

function batch(baseOffset: number, ...records: { readonly frame: Buffer }[]): LoggedBatch {
  const frames = records.map(({ frame }) => frame);
  return { baseOffset, lastOffset: baseOffset + frames.length - 1, epoch: 1, timestamp: 0, controls: [], frames };
}

const upTo =
  (last: number) =>
  ({ offset }: MetadataImage): boolean =>
    offset >= last;
const topic = (name: string, topicId = UUID) => metadataRecord('TopicRecord', 0, { name, topicId });
const feature = (name: string, featureLevel: number) => metadataRecord('FeatureLevelRecord', 0, { name, featureLevel });

describe('metadata listeners', () => {
  it('receive each image in order, one listener at a time', async () => {
    const loading = loader();
    const seen: string[] = [];
    await loading.addListener(async (image) => {
      seen.push(`a begins ${image.offset}`);
      await new Promise((resolve) => setImmediate(resolve));
      seen.push(`a ends ${image.offset}`);
    });
    await loading.addListener((image) => void seen.push(`b ${image.offset}`));
    loading.commit(batch(0, feature('x', 1)), 1);
    loading.commit(batch(1, feature('x', 2)), 1);
    loading.commit(batch(2, feature('x', 3)), 1);
    await loading.until(upTo(2));
    expect(seen.slice(3)).toEqual(['a begins 0', 'a ends 0', 'b 0', 'a begins 2', 'a ends 2', 'b 2'].slice(0, 6));
  });

  it('that are added late receive the complete image as their first delta', async () => {
    const loading = loader();
    loading.commit(batch(0, topic('t'), feature('x', 1)), 1);
    await loading.until(upTo(1));
    let names: (string | undefined)[] = [];
    await loading.addListener((_image, delta) => {
      names = [...delta.topics.values()].map(({ before, after }) => (before === null ? after?.name : 'not new'));
    });
    expect(names).toEqual(['t']);
  });

  it('receive a snapshot that replaces the image once it is published', async () => {
    const loading = loader();
    loading.commit(batch(0, topic('deleted')), 1);
    const seen: string[][] = [];
    await loading.addListener((image) => void seen.push([...image.topicsByName.keys()]));
    loading.loadSnapshot([batch(0, topic('created', 'iYoa2hTtRsGZ0XrC9bBtJQ'))], { endOffset: 10, epoch: 1 });
    loading.publish();
    await loading.until(upTo(9));
    expect(seen).toEqual([['deleted'], ['created']]);
  });

  it('cause the metadata loader to stop if they throw', async () => {
    const failures: Error[] = [];
    const loading = loader(failures);
    const failure = new Error('no');
    const joined: unknown[] = [];
    await loading.addListener(() => {
      if (joined.push(0) > 1) throw failure;
    });
    loading.commit(batch(0, feature('x', 1)), 1);
    await expect(loading.until(upTo(0))).rejects.toThrow('a metadata listener failed');
    expect(failures[0]?.cause).toBe(failure);
  });

  it('are rejected if the loader fails before they have joined, so that startup does not hang', async () => {
    const loading = loader();
    const failing = loading.addListener(() => Promise.reject(new Error('no')));
    const queued = loading.addListener(() => {});
    await expect(failing).rejects.toThrow('a metadata listener failed');
    await expect(queued).rejects.toThrow('a metadata listener failed');
    await expect(loading.addListener(() => {})).rejects.toThrow('a metadata listener failed');
  });
});

describe('a metadata transaction', () => {
  const begin = metadataRecord('BeginTransactionRecord', 0, { name: 'n' });

  it('takes effect only when it ends', async () => {
    const loading = loader();
    loading.commit(batch(0, feature('x', 1)), 1);
    loading.commit(batch(1, begin, feature('x', 2)), 1);
    await loading.until(upTo(0));
    expect(loading.isInTransaction).toBe(true);
    expect(loading.image.offset).toBe(0);
    expect(loading.image.features.get('x')).toBe(1);
    loading.commit(batch(3, feature('y', 1), metadataRecord('EndTransactionRecord', 0, {})), 1);
    await loading.until(upTo(4));
    expect(loading.image.features).toEqual(
      new Map([
        ['x', 2],
        ['y', 1],
      ]),
    );
  });

  it('has no effect if it is aborted', async () => {
    const loading = loader();
    loading.commit(batch(0, begin, feature('x', 2), metadataRecord('AbortTransactionRecord', 0, { reason: 'r' })), 1);
    await loading.until(upTo(2));
    expect(loading.image.features.size).toBe(0);
  });
});

describe('a metadata image', () => {
  it('is immutable', async () => {
    const loading = loader();
    loading.commit(batch(0, topic('t')), 1);
    await loading.until(upTo(0));
    const before = loading.image;
    loading.commit(batch(1, metadataRecord('RemoveTopicRecord', 0, { topicId: UUID })), 1);
    await loading.until(upTo(1));
    expect(before.topicsByName.has('t')).toBe(true);
    expect(loading.image.topicsByName.has('t')).toBe(false);
  });

  it('ignores metadata records of an unknown type', async () => {
    const loading = loader();
    loading.commit(batch(0, { frame: Buffer.from([1, 0x7f, 0, 0]) }, feature('x', 1)), 1);
    await loading.until(upTo(1));
    expect(loading.image.features.get('x')).toBe(1);
  });

  it('is invalidated by an inconsistent record', () => {
    const failures: Error[] = [];
    const loading = loader(failures);
    loading.commit(batch(0, metadataRecord('RemoveTopicRecord', 0, { topicId: UUID })), 1);
    expect(failures[0]?.message).toContain('replaying the batch at offset 0 failed');
  });
});

describe('an unclean election', () => {
  const place = { topicId: UUID, partitionId: 0 };
  const created = [
    topic('t'),
    metadataRecord('PartitionRecord', 0, { ...place, replicas: [1, 2], isr: [1], leader: 1, leaderEpoch: 4 }),
  ];

  function elected(): MetadataLoader {
    const loading = loader();
    const change = metadataRecord('PartitionChangeRecord', 0, {
      ...place,
      isr: [2],
      leader: 2,
      leaderRecoveryState: 1,
    });
    loading.replay(batch(0, ...created, change));
    expect(loading.uncleanElection(UUID, 0, 1)?.epoch).toBe(5);
    return loading;
  }

  /** The partition loses its leader, and then `leader` is elected. */
  function electAfter(lastLeader: number, leader: number) {
    const changes = [
      { isr: [], leader: -1, lastKnownElr: [lastLeader] },
      { isr: [leader], leader, leaderRecoveryState: 1, lastKnownElr: [] },
      { leaderRecoveryState: 0 },
    ];
    return changes.map((change) => metadataRecord('PartitionChangeRecord', 2, { ...place, ...change }));
  }

  const rejoined = metadataRecord('PartitionChangeRecord', 0, { ...place, isr: [1, 2] });

  it.each([
    ['the last leader', 1, electAfter(1, 1)],
    ['the last leader twice', 1, [...electAfter(1, 1), ...electAfter(1, 1)]],
    ['another replica', undefined, electAfter(1, 2)],
    ['a leader that was elected without all records before', undefined, [...electAfter(1, 2), ...electAfter(2, 2)]],
    ['such a leader after all replicas have rejoined', 2, [...electAfter(1, 2), rejoined, ...electAfter(2, 2)]],
  ])('of %s counts as a re-election of %s', (_, reelected, changes) => {
    const loading = loader();
    loading.replay(batch(0, ...created, ...changes));
    expect(loading.uncleanElection(UUID, 0, 3)).toMatchObject({ reelected });
  });

  it('names the epoch of the last leader, unless a replica has yet to rejoin after an earlier election', () => {
    const cleanEpochBefore = (changes: ReturnType<typeof electAfter>) => {
      const loading = loader();
      loading.replay(batch(0, ...created, ...changes));
      const { epoch, cleanEpoch } = loading.uncleanElection(UUID, 0, 3)!;
      return cleanEpoch === undefined ? undefined : epoch - cleanEpoch;
    };
    expect(cleanEpochBefore(electAfter(1, 2))).toBe(2);
    expect(cleanEpochBefore([...electAfter(1, 1), ...electAfter(1, 1)])).toBeUndefined();
    expect(cleanEpochBefore([...electAfter(1, 2), rejoined, ...electAfter(2, 2)])).toBe(2);
  });

  it('is forgotten when its topic is deleted', () => {
    const loading = elected();
    loading.replay(batch(3, metadataRecord('RemoveTopicRecord', 0, { topicId: UUID })));
    expect(loading.uncleanElection(UUID, 0, 1)).toBeUndefined();
  });

  it('outlasts a snapshot only if its topic does', () => {
    const loading = elected();
    loading.loadSnapshot([batch(0, ...created)], { endOffset: 10, epoch: 1 });
    expect(loading.uncleanElection(UUID, 0, 1)?.epoch).toBe(5);
    loading.loadSnapshot([], { endOffset: 20, epoch: 1 });
    expect(loading.uncleanElection(UUID, 0, 1)).toBeUndefined();
  });
});
