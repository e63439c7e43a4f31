import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { batches } from '../../../protocol/records/batch.ts';
import { decodeRecord } from '../../../src/broker/metadata/image/records.ts';
import { readBatch } from '../../../src/broker/raft/logged-batch.ts';
import { openRaftLog } from '../../../src/broker/raft/open-raft-log.ts';
import { NO_DIRECTORY } from '../../../src/broker/raft/replica-key.ts';
import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { requestsTo } from '../../support/controller.ts';
import { TestNode } from './test-node.ts';

const topic = (name: string) => ({
  topics: [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
  validateOnly: false,
});

describe('a single-voter quorum', () => {
  let test: TestNode;
  beforeEach(() => {
    test = new TestNode();
  });
  afterEach(() => test.remove());

  it.each<[string, () => FileSystem]>([
    ['on disk', () => test.fs],
    ['in memory, so the quorum state is written first', () => new MemoryFileSystem()],
  ])('keeps in-flight writes when its leader is re-elected (the log is %s)', async (_where, fileSystem) => {
    await test.startBroker({ openLog: openRaftLog, fs: fileSystem() });
    const { controller, quorum } = test.node;
    const asked = requestsTo(controller).createTopics(topic('on-its-way'));
    const vote = quorum.vote({
      clusterId: null,
      voter: { id: -1, directoryId: NO_DIRECTORY },
      replica: { id: 7, directoryId: NO_DIRECTORY },
      replicaEpoch: quorum.epoch + 1,
      lastOffset: 1,
      lastOffsetEpoch: 0,
      preVote: false,
    });
    await expect(asked).rejects.toMatchObject({ error: 'NOT_CONTROLLER' });
    expect(await vote).toMatchObject({ error: 'NONE', voteGranted: false });
    await expect.poll(() => quorum.isLeader).toBe(true);
    // A response from the controller shows that the new epoch has started.
    await expect
      .poll(() =>
        requestsTo(controller)
          .createTopics(topic('after'))
          .catch(() => null),
      )
      .toMatchObject([{ error: null }]);
    expect(test.failures).toEqual([]);
    expect([...test.node.image().topicsByName.keys()]).toEqual(['on-its-way', 'after']);
    await test.node.close();
  });

  it('starts new epochs and responds to requests while a metadata listener is still busy', async () => {
    await test.startBroker();
    const { controller, quorum } = test.node;
    let goOn = (): void => {};
    const held = new Promise<void>((resolve) => {
      goOn = resolve;
    });
    await test.node.addListener((image) => (image.topicsByName.has('slow') ? held : undefined));
    expect(await requestsTo(controller).createTopics(topic('slow'))).toMatchObject([{ error: null }]);
    const first = quorum.epoch;
    for (const replicaEpoch of [first + 1, first + 3]) {
      await quorum.vote({
        clusterId: null,
        voter: { id: -1, directoryId: NO_DIRECTORY },
        replica: { id: 7, directoryId: NO_DIRECTORY },
        replicaEpoch,
        lastOffset: 1,
        lastOffsetEpoch: 0,
        preVote: false,
      });
      await expect.poll(() => quorum.isLeader && quorum.epoch === replicaEpoch + 1).toBe(true);
    }
    await expect
      .poll(() =>
        requestsTo(controller)
          .createTopics(topic('after'))
          .catch(() => null),
      )
      .toMatchObject([{ error: null }]);
    expect(test.node.image().topicsByName.has('after')).toBe(false);
    goOn();
    await test.node.caughtUp();
    expect(test.node.image().topicsByName.has('after')).toBe(true);
    const registrations = Array.from(batches(test.disk.bytes), (batch) => readBatch(batch)).flatMap(
      ({ epoch, frames }) =>
        frames.flatMap((frame) => (decodeRecord(frame).type === 'RegisterControllerRecord' ? [epoch] : [])),
    );
    expect(registrations).toEqual([first]);
    await test.node.close();
  });

  it('rejects the highest possible epoch', async () => {
    await test.startBroker();
    const { controller, quorum } = test.node;
    const { epoch } = quorum;
    const last = 2 ** 31 - 1;
    const vote = await quorum.vote({
      clusterId: null,
      voter: { id: -1, directoryId: NO_DIRECTORY },
      replica: { id: 7, directoryId: NO_DIRECTORY },
      replicaEpoch: last,
      lastOffset: 1,
      lastOffsetEpoch: 0,
      preVote: false,
    });
    expect(vote).toMatchObject({ error: 'INVALID_REQUEST', voteGranted: false, leaderEpoch: epoch });
    const request = { clusterId: null, leaderId: 7, leaderEpoch: last, leaderEndpoints: [] };
    const begun = await quorum.beginQuorumEpoch({ ...request, voter: { id: -1, directoryId: NO_DIRECTORY } });
    expect(begun.error).toBe('INVALID_REQUEST');
    expect((await quorum.endQuorumEpoch({ ...request, preferredCandidates: [] })).error).toBe('INVALID_REQUEST');
    expect(await requestsTo(controller).createTopics(topic('after'))).toMatchObject([{ error: null }]);
    await test.node.close();
  });

  it('fails all pending requests when its log fails', async () => {
    await test.startBroker();
    const { controller, quorum } = test.node;
    let failFlush = (_failure: Error): void => {};
    test.log.flush = () =>
      new Promise((_, reject) => {
        failFlush = reject;
      });
    const created = requestsTo(controller).createTopics(topic('lost'));
    await new Promise(setImmediate);
    let finish = (): void => {};
    const underWay = quorum.alone(
      () =>
        new Promise<void>((resolve) => {
          finish = resolve;
        }),
    );
    const behind = quorum.alone(() => 'never run');
    failFlush(new Error('EIO'));
    await expect(created).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    finish();
    await expect(underWay).rejects.toMatchObject({ error: 'BROKER_NOT_AVAILABLE' });
    await expect(behind).rejects.toMatchObject({ error: 'BROKER_NOT_AVAILABLE' });
  });
});
