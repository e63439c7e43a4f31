/**
 * Tests ShareFetch and ShareAcknowledge on one broker, in virtual time. The expected values come from KIP-932 and
 * Apache Kafka.
 */
import { assert, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import { ClusterPersister } from '../../../src/broker/coordinator/share/cluster-persister.ts';
import { shareMetrics } from '../../../src/broker/metrics/share-metrics.ts';
import { SharePartitions } from '../../../src/broker/share/share-partitions.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import { TransactionalProducer } from '../../simulation/transactions/transactional-producer.ts';
import * as api from '../../support/apis.ts';
import {
  ACCEPT,
  deliveredBy,
  GAP,
  partitionsOf,
  type RawShareMember,
  REJECT,
  RELEASE,
  RENEW,
} from '../../support/share-member.ts';
import { GROUP, LOCK_MS, Scene, TOPIC } from './scene.ts';

const STRICT = { shareAcquireMode: 1 };
const LONG = { maxWaitMs: 300_000 };
/** An upper bound for an immediate response: the duration of a few round trips over the simulated network. */
const AT_ONCE_MS = 15;

describe('when each iteration of the event loop has time for only one operation', () => {
  /** Runs `play` with 8 partitions whose only record `member` holds. Each turn takes 10 ms of virtual time. */
  const overloaded = (play: (scene: Scene, member: RawShareMember) => Promise<void>) =>
    Scene.of({ partitions: 8 }, async (scene) => {
      const open = vi.spyOn(SharePartitions.prototype, 'open');
      onTestFinished(() => open.mockRestore());
      await scene.send(Array.from({ length: 8 }, (_, partition) => ({ partition, value: 'job' })));
      const member = await scene.member('first');
      for (let held = 0; held < 8;) held += deliveredBy(await member.fetch()).length;
      let nowMs = 0;
      const clock = {
        monotonic: () => (nowMs += 10),
        nextIteration: (run) => void scene.world.time.after(10, run),
      } as Clock;
      Object.assign((open.mock.contexts[0] as SharePartitions).ports, { timeBudget: new TimeBudget(clock) });
      await play(scene, member);
    });

  it.each<[string, (member: RawShareMember, scene: Scene) => unknown]>([
    ['a disconnect', (member) => member.link.close()],
    ['expiring locks', (_, scene) => scene.world.sleep(LOCK_MS)],
    ['an acknowledgement', (member) => member.acknowledge(Array(8).fill([[0, 0, RELEASE]]))],
  ])('%s changes one partition per event loop iteration', (_, release) =>
    overloaded(async (scene, member) => {
      const times: number[] = [];
      const write = ClusterPersister.prototype.write;
      const spy = vi.spyOn(ClusterPersister.prototype, 'write');
      spy.mockImplementation(function (this: ClusterPersister, ...args) {
        times.push(scene.nowMs);
        return write.apply(this, args);
      });
      onTestFinished(() => spy.mockRestore());
      await release(member, scene);
      await scene.world.sleep(1000);
      expect(times).toHaveLength(8);
      expect(times.at(-1)! - times[0]!).toBeGreaterThan(69);
    }),
  );

  it('a member that reconnects keeps the records that it acquires while its old session is being released', () =>
    overloaded(async (scene, member) => {
      await scene.send([{ partition: 7, value: 'job' }]);
      const again = await scene.member('first');
      member.link.close();
      await scene.world.sleep(AT_ONCE_MS);
      const delivered = deliveredBy(await again.fetch({ maxWaitMs: 1000 }));
      expect(delivered).toContainEqual(expect.objectContaining({ partition: 7, offset: 1 }));
      await scene.world.sleep(1000);
      const { responses } = await again.acknowledge({ 7: [[0, 1, ACCEPT]] });
      expect(responses[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE);
    }));
});

it('a request cannot make a leader describe a partition many times', () =>
  Scene.of({}, async (scene) => {
    const link = await scene.client.any();
    const group = (count: number) => ({
      groupId: GROUP,
      topics: [{ topicName: TOPIC, partitions: Array(count).fill(0) }],
    });
    const describe = async (...groups: ReturnType<typeof group>[]) =>
      (await link.send(DESCRIBE_SHARE_GROUP_OFFSETS, { groups, asksLeader: true, asksStates: true })).groups[0]!;
    expect((await describe(group(900))).topics[0]!.partitions).toHaveLength(1);
    expect((await describe(group(1), group(1))).errorCode).toBe(ErrorCode.INVALID_REQUEST);
    expect((await describe(group(3000))).errorCode).toBe(ErrorCode.INVALID_REQUEST);
  }));

/** Makes each read of share state take a second. Returns a function that counts the reads that have started. */
function slowStateReads(scene: Scene): () => number {
  const { read, readSummary } = ClusterPersister.prototype;
  const reads = vi.spyOn(ClusterPersister.prototype, 'read');
  reads.mockImplementation(async function (this: ClusterPersister, ...args) {
    await scene.world.sleep(1000);
    return read.apply(this, args);
  });
  onTestFinished(() => reads.mockRestore());
  const summaries = vi.spyOn(ClusterPersister.prototype, 'readSummary');
  summaries.mockImplementation(async function (this: ClusterPersister, ...args) {
    await scene.world.sleep(1000);
    return readSummary.apply(this, args);
  });
  onTestFinished(() => summaries.mockRestore());
  return () => reads.mock.calls.length + summaries.mock.calls.length;
}

it.each([true, false])('a client describes offsets one at a time, and only while connected (asksLeader=%s)', (asks) =>
  Scene.of({}, async (scene) => {
    const first = await scene.member();
    const gone = await scene.member();
    const last = await scene.member();
    const readCount = slowStateReads(scene);
    const groups = [{ groupId: GROUP, topics: [{ topicName: TOPIC, partitions: [0] }] }];
    const errorCodes: Promise<number | null>[] = [];
    for (const { link } of [first, gone, last]) {
      const response = link.send(DESCRIBE_SHARE_GROUP_OFFSETS, { groups, asksLeader: asks });
      errorCodes.push(response.then((each) => each.groups[0]!.topics[0]!.partitions[0]!.errorCode).catch(() => null));
      await scene.world.sleep(100);
    }
    expect(readCount()).toBe(1);
    gone.link.close();
    expect(await Promise.all(errorCodes)).toEqual([ErrorCode.NONE, null, ErrorCode.NONE]);
    expect(readCount()).toBe(2);
  }),
);

describe('record acquisition', () => {
  it('delivers each record to only one member, and acquires whole batches except in record_limit mode', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(4, 4, 4, 4, 4);
      const a = await scene.member();
      const b = await scene.member();
      expect(await a.take({ maxRecords: 5 })).toBe('0-7#1');
      const response = await b.fetch({ maxRecords: 2, ...STRICT });
      expect(response.acquisitionLockTimeoutMs).toBe(LOCK_MS);
      expect(deliveredBy(response).map(({ offset, value }) => [offset, value])).toEqual([
        [8, 'job'],
        [9, 'job'],
      ]);
      expect(await a.take({ batchSize: 4 })).toBe('10-11#1 12-15#1 16-19#1');
      expect(await b.take()).toBe('');
    }));

  it('pauses when share.partition.max.record.locks is reached, and resumes when the oldest record is completed', () =>
    Scene.of({ group: { 'share.partition.max.record.locks': '100' } }, async (scene) => {
      await scene.produce(50, 50, 50, 50);
      const a = await scene.member();
      const b = await scene.member();
      expect(await a.take()).toBe('0-99#1');
      expect(await a.take({}, { 0: [[1, 99, ACCEPT]] })).toBe('');
      const waiting = b.take(LONG);
      await scene.world.sleep(100);
      await a.say([0, 0, ACCEPT]);
      expect(await waiting).toBe('100-199#1');
    }));

  it('serves partitions round-robin', () =>
    Scene.of({ partitions: 2 }, async (scene) => {
      const a = await scene.member();
      await a.fetch();
      for (const partition of [0, 0, 1, 1]) await scene.send([{ partition, value: 'job' }]);
      const next = async () => deliveredBy(await a.fetch({ maxRecords: 1 })).map(({ partition }) => partition);
      expect([await next(), await next(), await next(), await next()].flat()).toEqual([0, 1, 0, 1]);
    }));

  it('waits for MinBytes, and returns whatever is available at the deadline', () =>
    Scene.of({}, async (scene) => {
      const a = await scene.member();
      await scene.produce(1);
      const startedMs = scene.nowMs;
      expect(await a.take({ minBytes: 1000, maxWaitMs: 2000 })).toBe('0-0#1');
      expect(scene.nowMs - startedMs).toBeGreaterThanOrEqual(2000);
      const waiting = a.take({ minBytes: 1000, ...LONG });
      await scene.produce(1, 1, 200);
      expect(await waiting).toBe('1-202#1');
    }));

  it('is cut short by samsa.fetch.max.wait.ms only if it asks for one byte', () =>
    Scene.of({ broker: { 'samsa.fetch.max.wait.ms': '50' } }, async (scene) => {
      const a = await scene.member();
      const startedMs = scene.nowMs;
      await a.take({ minBytes: 1, maxWaitMs: 2000 });
      expect(scene.nowMs - startedMs).toBeLessThan(2000);
      await a.take({ minBytes: 2, maxWaitMs: 2000 });
      expect(scene.nowMs - startedMs).toBeGreaterThanOrEqual(2000);
    }));

  it.each([
    ['latest', '3-3#1'],
    ['earliest', '0-3#1'],
    ['by_duration:PT1M30S', '2-3#1'],
  ])(
    'starts at the offset selected by share.auto.offset.reset=%s, even if the broker crashes before the first delivery',
    (reset, expected) =>
      Scene.of({ group: { 'share.auto.offset.reset': reset } }, async (scene) => {
        const nowMs = scene.world.time.now();
        for (const ageMs of [200_000, 100_000, 80_000]) {
          await scene.send([{ value: 'job', timestamp: Math.round(nowMs - ageMs) }]);
        }
        await (await scene.member()).fetch();
        await scene.crash();
        await scene.produce(1);
        expect(await (await scene.member()).take(LONG)).toBe(expected);
      }),
  );

  it('skips records deleted by retention, regardless of their state', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(3, 3, 3);
      const a = await scene.member();
      await a.take({ maxRecords: 6 });
      await a.say([0, 1, RELEASE], [4, 4, RELEASE]);
      const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 4 }] }];
      await a.link.send(api.deleteRecords, { topics, timeoutMs: 1000 });
      expect(await a.take()).toBe('4-4#2 6-8#1');
      expect(await a.say([2, 8, ACCEPT])).toBe('NONE');
      expect(await scene.completed()).toBe(9);
    }));

  it('skips the gaps in a compacted log', () =>
    Scene.of(
      { topic: { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' } },
      async (scene) => {
        const a = await scene.member();
        for (const key of ['a', 'b', 'a', 'a']) await scene.send([{ key, value: key }]);
        await a.take({ maxRecords: 2 });
        await a.say([0, 1, RELEASE]);
        await scene.world.sleep(2000);
        await scene.send([{ key: 'c', value: 'c' }]);
        await scene.world.sleep(40_000);
        // Two fetches are needed, because a read does not cross a segment boundary.
        expect([await a.take(), await a.take()]).toEqual(['1-1#2 3-3#1', '4-4#1']);
        await a.say([1, 1, ACCEPT], [3, 4, ACCEPT]);
        expect(await scene.completed()).toBe(5);
      },
    ));

  it('waits for open transactions and skips aborted ones if the isolation level is read_committed', () =>
    Scene.of({ group: { 'share.isolation.level': 'read_committed' } }, async (scene) => {
      const options = {
        transactionalId: 't',
        transactionVersion: 2,
        transactionTimeoutMs: 60_000,
        retryTimeoutMs: 10_000,
      } as const;
      const producer = new TransactionalProducer(scene.client, options);
      await producer.init();
      await producer.send({ topic: TOPIC, partition: 0 }, ['aborted', 'aborted']);
      await scene.produce(1);
      const a = await scene.member();
      expect(await a.take()).toBe('');
      await producer.abort();
      await producer.send({ topic: TOPIC, partition: 0 }, ['committed']);
      await producer.commit();
      await scene.world.sleep(100);
      const values = deliveredBy(await a.fetch()).map(({ offset, value }) => [offset, value]);
      expect(values).toEqual([
        [2, 'job'],
        [3, undefined],
        [4, 'committed'],
        [5, undefined],
      ]);
      await a.say([2, 5, ACCEPT, GAP, ACCEPT, GAP]);
      expect(await scene.completed()).toBe(6);
    }));
});

describe("a member's waiting fetch returns immediately", () => {
  it('when a record is appended or released, a connection closes, or a lock expires', () =>
    Scene.of({ group: { 'share.delivery.count.limit': '10' } }, async (scene) => {
      const a = await scene.member();
      const b = await scene.member();
      const c = await scene.member();
      const woken = async (waiting: Promise<string>, event: () => unknown) => {
        await scene.world.sleep(1000);
        const startedMs = scene.nowMs;
        await event();
        const ranges = await waiting;
        return scene.nowMs - startedMs < AT_ONCE_MS ? ranges : 'late';
      };
      await scene.produce(1);
      await a.take();
      await a.say([0, 0, ACCEPT]);
      expect(await woken(a.take(LONG), () => scene.produce(1))).toBe('1-1#1');
      expect(await woken(b.take(LONG), () => a.say([1, 1, RELEASE]))).toBe('1-1#2');
      expect(await woken(c.take(LONG), () => b.link.close())).toBe('1-1#3');
      const lockedMs = scene.nowMs;
      expect(await a.take(LONG)).toBe('1-1#4');
      expect(Math.abs(scene.nowMs - lockedMs - LOCK_MS)).toBeLessThan(5);
      expect(await c.say([1, 1, ACCEPT])).toBe('INVALID_RECORD_STATE');
    }));

  it('when the member sends another request, whose response would otherwise be queued behind the fetch', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(1);
      const a = await scene.member();
      await a.take();
      const startedMs = scene.nowMs;
      expect(await Promise.all([a.take(LONG), a.say([0, 0, ACCEPT])])).toEqual(['', 'NONE']);
      expect(scene.nowMs - startedMs).toBeLessThan(AT_ONCE_MS);
    }));
});

describe('an acknowledgement', () => {
  it('persists the outcome, including the delivery counts of released records, before responding', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(6);
      const a = await scene.member();
      await a.take();
      expect(await a.say([1, 4, ACCEPT, RELEASE, REJECT, GAP])).toBe('NONE');
      await scene.crash();
      expect(await (await scene.member()).take(LONG)).toBe('0-0#1 2-2#2 5-5#1');
    }));

  it('is atomic per partition', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(2, 2);
      const a = await scene.member();
      const b = await scene.member();
      await a.take({ maxRecords: 2 });
      await b.take();
      expect(await a.say([0, 2, ACCEPT])).toBe('INVALID_RECORD_STATE');
      expect(await a.say([0, 1, ACCEPT], [4, 4, ACCEPT])).toBe('INVALID_REQUEST');
      expect(await a.say([0, 1, RELEASE])).toBe('NONE');
      expect(await a.take()).toBe('0-1#2');
    }));

  it('leaves the records acquired if it cannot be persisted, unless their locks have expired in the meantime', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(2);
      const a = await scene.member();
      const b = await scene.member();
      await a.take();
      const write = vi.spyOn(ClusterPersister.prototype, 'write');
      onTestFinished(() => write.mockRestore());
      const failAfter = (ms: number) =>
        write.mockImplementationOnce(async () => {
          await scene.world.sleep(ms);
          throw new KafkaError('COORDINATOR_NOT_AVAILABLE', 'planted');
        });
      failAfter(10);
      expect(await a.say([0, 1, ACCEPT])).toBe('COORDINATOR_NOT_AVAILABLE');
      expect(await a.say([0, 0, ACCEPT])).toBe('NONE');
      failAfter(LOCK_MS + 5000);
      const failing = a.say([1, 1, ACCEPT]);
      expect(await b.take({ maxWaitMs: LOCK_MS + 1000 })).toBe('');
      expect([await b.take(LONG), await failing]).toEqual(['1-1#2', 'COORDINATOR_NOT_AVAILABLE']);
    }));

  it('is rejected if its batches are malformed', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(5);
      const a = await scene.member();
      await a.take();
      expect(await a.say([1, 0, ACCEPT])).toBe('INVALID_REQUEST');
      expect(await a.say([0, 1])).toBe('INVALID_REQUEST');
      expect(await a.say([0, 2, ACCEPT, ACCEPT])).toBe('INVALID_REQUEST');
      expect(await a.say([0, 0, 5])).toBe('INVALID_REQUEST');
      expect(await a.say([2, 3, ACCEPT], [0, 1, ACCEPT])).toBe('INVALID_REQUEST');
      expect(await a.say([0, 1, ACCEPT], [1, 2, ACCEPT])).toBe('INVALID_RECORD_STATE');
      expect(await a.say([0, 2 ** 53 - 1, ACCEPT])).toBe('INVALID_REQUEST');
      const { responses } = await a.acknowledge({ 0: [[0, 0, RENEW]] }, { isRenewAck: false });
      expect(responses[0]!.partitions[0]!.errorCode).toBe(ErrorCode.INVALID_REQUEST);
    }));

  it('of type RENEW extends only the specified locks, unless the group has disabled renewal', () =>
    Scene.of({}, async (scene) => {
      await scene.produce(2);
      const a = await scene.member();
      const b = await scene.member();
      await a.take();
      await scene.world.sleep(LOCK_MS - 1000);
      expect(await a.say([1, 1, RENEW])).toBe('NONE');
      expect(await b.take(LONG)).toBe('0-0#2');
      await scene.configure({ 'share.renew.acknowledge.enable': 'false' });
      expect(await a.say([1, 1, RENEW])).toBe('INVALID_RECORD_STATE');
      expect(await a.say([1, 1, ACCEPT])).toBe('NONE');
    }));

  it('causes failing records to be redelivered in progressively smaller groups, then one at a time, and finally to be archived', () =>
    Scene.of({ group: { 'share.delivery.count.limit': '6' } }, async (scene) => {
      await scene.produce(8);
      const a = await scene.member();
      const deliveries: string[] = [];
      for (let ranges = await a.take(); ranges !== ''; ranges = await a.take()) {
        deliveries.push(ranges);
        const [first, last] = ranges.split(/[-#]/).map(Number);
        await a.say([first!, last!, first === 0 ? RELEASE : ACCEPT]);
      }
      expect(deliveries.join(' ')).toBe('0-7#1 0-7#2 0-7#3 0-3#4 0-1#5 0-0#6 1-1#6 2-3#5 4-7#4');
      expect(await scene.completed()).toBe(8);
    }));

  it("is fenced if the group's offsets have been altered, and the next fetch starts at the new offset", () =>
    Scene.of({}, async (scene) => {
      await scene.produce(2, 2);
      const a = await scene.member();
      await a.take();
      await scene.initialize(2, 3);
      expect(await a.say([0, 3, ACCEPT])).toBe('NOT_LEADER_OR_FOLLOWER');
      expect(await a.take()).toBe('3-3#1');
    }));
});

describe('the redelivery delay', () => {
  const backoff = { 'share.release.backoff.ms': '1000', 'share.release.backoff.max.ms': '3000' };

  it.each([
    [
      'fixed',
      [
        [1000, 1000],
        [1000, 1000],
        [1000, 1000],
      ],
    ],
    [
      'exponential',
      [
        [800, 1200],
        [1600, 2400],
        [2400, 3000],
      ],
    ],
  ])('follows the %s backoff mode and does not block later records', (mode, expected) =>
    Scene.of({ group: { ...backoff, 'share.release.backoff.mode': mode } }, async (scene) => {
      await scene.produce(1);
      const a = await scene.member();
      await a.take();
      for (const [round, [leastMs, mostMs]] of expected.entries()) {
        await scene.produce(1);
        const startedMs = scene.nowMs;
        expect(await a.take({}, { 0: [[0, 0, RELEASE]] })).toBe(`${round + 1}-${round + 1}#1`);
        expect(await a.take(LONG)).toBe(`0-0#${round + 2}`);
        expect(scene.nowMs - startedMs).toBeGreaterThanOrEqual(leastMs!);
        expect(scene.nowMs - startedMs).toBeLessThan(mostMs! + AT_ONCE_MS);
      }
    }),
  );

  it("still applies after the last session closes, but is reset when the group's offsets are altered", () =>
    Scene.of(
      { group: { 'share.release.backoff.mode': 'fixed', 'share.release.backoff.ms': '60000' } },
      async (scene) => {
        await scene.produce(1);
        const a = await scene.member();
        await a.take();
        a.link.close();
        await scene.world.sleep(100);
        const b = await scene.member();
        expect(await b.take({ maxWaitMs: 1000 })).toBe('');
        await b.acknowledge({}, { shareSessionEpoch: -1 });
        await scene.initialize(2, 0);
        expect(await (await scene.member()).take()).toBe('0-0#1');
      },
    ));

  it('is capped by the broker config', () =>
    Scene.of({}, async (scene) => {
      const tooLong = scene.configure({ 'share.release.backoff.max.ms': '60001' });
      await expect(tooLong).rejects.toThrow(/share\.release\.backoff\.max\.ms=\d+ .*at most 60000/);
    }));
});

it('share fetches require READ on both the group and the topic', () =>
  Scene.of(
    {
      broker: {
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'allow.everyone.if.no.acl.found': 'true',
      },
    },
    async (scene) => {
      await scene.produce(2);
      const a = await scene.member();
      await a.take({ maxRecords: 1, ...STRICT });
      const deny = (resourceType: number, resourceName: string) => {
        const rule = { resourcePatternType: 3, principal: 'User:*', host: '*', operation: 3, permissionType: 2 };
        return a.link.send(api.createAcls, { creations: [{ resourceType, resourceName, ...rule }] });
      };
      await deny(2, TOPIC);
      const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
      expect(partitionsOf(await a.fetch({}, { 0: [[0, 0, ACCEPT]] }))).toMatchObject([
        { errorCode, acknowledgeErrorCode: errorCode, acquiredRecords: [] },
      ]);
      await deny(3, 'workers');
      expect((await a.fetch()).errorCode).toBe(ErrorCode.GROUP_AUTHORIZATION_FAILED);
      expect(await a.say([0, 0, ACCEPT])).toBe('GROUP_AUTHORIZATION_FAILED');
    },
  ));

it('metrics report in-flight records and delivery outcomes', () =>
  Scene.of({ group: { 'share.release.backoff.mode': 'fixed', 'share.release.backoff.ms': '60000' } }, async (scene) => {
    // Avoid `Broker.metrics`, because it loads modules and virtual time would keep advancing while they load.
    const open = vi.spyOn(SharePartitions.prototype, 'open');
    onTestFinished(() => open.mockRestore());
    const metrics = () => {
      const [shares] = open.mock.contexts;
      assert(shares instanceof SharePartitions);
      return shareMetrics({ shares, slices: scene.world.broker.timeBudget.slices() });
    };
    await scene.produce(10);
    const a = await scene.member();
    await a.take();
    await a.say([0, 1, ACCEPT], [2, 2, RELEASE], [3, 3, REJECT]);
    await scene.world.sleep(LOCK_MS / 2);
    await a.say([4, 7, RENEW]);
    await scene.world.sleep(LOCK_MS / 2);
    const families = await metrics();
    const of = (end: string) =>
      Array.from(families.find(({ name }) => name.endsWith(end))!.samples, ({ value }) => value);
    expect(of('_recordacknowledgements_total')).toEqual([2, 1, 1, 4]);
    expect(of('_inflightmessagecount')).toEqual([8]);
    expect(of('_acquisitionlocktimeout_total')).toEqual([2]);
    expect(of('_redeliverydelayedrecordcount')).toEqual([3]);
    expect(of('_acquired_records')).toEqual([4]);
    expect(of('_sharesessionscount')).toEqual([1]);
    a.link.close();
    await scene.world.sleep(61_000);
    const later = await metrics();
    expect([...later.find(({ name }) => name.endsWith('_inflightmessagecount'))!.samples]).toEqual([]);
  }));
