import { describe, expect, it } from 'vitest';
import { codec } from '../../../protocol/codec.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { responseHeader } from '../../../protocol/schema/response-header.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import { Reader } from '../../../protocol/wire/reader.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { TimerHeap } from '../../../src/common/collections/timer-heap.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import * as api from '../../support/apis.ts';
import { eventually } from '../../support/eventually.ts';
import { encodeFrame, type RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const COMMITS = 200;

/** Sends a request without waiting for earlier responses. The request version must be flexible. */
async function pipelined<Req extends Message, Res extends Message>(
  client: RawClient,
  [request, response]: readonly [Req, Res],
  version: number,
  body: Encodable<Req>,
): Promise<Decoded<Res>> {
  const reader = new Reader(await client.sendFrame(encodeFrame(request, version, 1, body)));
  codec(responseHeader, 1).decode(reader);
  return codec(response, version).decode(reader);
}

function join(client: RawClient, memberId: string) {
  return pipelined(client, api.joinGroup, 9, {
    groupId: 'workers',
    memberId,
    sessionTimeoutMs: NEVER_MS,
    rebalanceTimeoutMs: 60_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
  });
}

function commit(client: RawClient, committedOffset: number) {
  return pipelined(client, api.offsetCommit, 8, {
    groupId: 'readers',
    generationIdOrMemberEpoch: -1,
    memberId: '',
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset }] }],
  });
}

/** Returns helpers for starting a broker repeatedly on the same in-memory disk. */
function startsOn(takeTime: () => Promise<void>) {
  const fs = new MemoryFileSystem({ takeTime });
  const { config } = loadBrokerConfig({ set: ['listeners=PLAINTEXT://127.0.0.1:0', 'log.dirs=/data'] });
  return {
    start: (signal?: AbortSignal) => Broker.start({ config, logger: silentLogger, fs, signal }),
    /** Returns the broker epoch stored in the clean shutdown marker, or null if the last shutdown was unclean. */
    epochOfCleanStop: (): unknown => {
      const marker = fs.startup.readFile('/data/.kafka_cleanshutdown');
      return marker === null ? null : JSON.parse(marker.toString()).brokerEpoch;
    },
  };
}

describe('shutdown', () => {
  it('marks the log directory as cleanly shut down even if the broker is still starting', async () => {
    let untilAbort = Number.POSITIVE_INFINITY;
    let stopping = new AbortController();
    const { start, epochOfCleanStop } = startsOn(async () => {
      if (untilAbort-- === 0) stopping.abort(new Error('stopped'));
    });
    const first = await start();
    await first.localClient().produce('orders', [{ value: 'a' }]);
    await first.stop();
    let epoch = Number(epochOfCleanStop());
    expect(epoch).toBeGreaterThan(0);
    let aborted = 0;
    for (; ; aborted++) {
      untilAbort = aborted;
      stopping = new AbortController();
      const started = await start(stopping.signal).catch(() => undefined);
      if (started !== undefined) {
        await started.stop();
        break;
      }
      // The stored epoch increases only if the broker managed to register before it was stopped.
      expect(epochOfCleanStop()).toBeGreaterThanOrEqual(epoch);
      epoch = Number(epochOfCleanStop());
    }
    expect(aborted).toBeGreaterThan(10);
  });

  it('leaves no timers that would keep the process alive', async () => {
    const clock = new TimerHeap(new SystemClock());
    const { config } = loadBrokerConfig({ set: ['listeners=PLAINTEXT://127.0.0.1:0', 'log.dirs=/data'] });
    const broker = await Broker.start({ config, logger: silentLogger, fs: new MemoryFileSystem(), clock });
    // The timer heap may be briefly empty after one timer fires and before the next is scheduled.
    await eventually(() => expect(clock.size).toBeGreaterThan(0));
    await broker.stop();
    expect(clock.size).toBe(0);
  });

  it('completes offset commits that were already accepted, and responds to members that are waiting for a rebalance', async () => {
    const samsa = await startTestBroker();
    const [waiting, syncing, busy] = await Promise.all([samsa.connect(), samsa.connect(), samsa.connect()]);
    await busy.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
    await busy.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['workers', 'readers'] });
    const { memberId } = await join(syncing, '');
    const first = await join(syncing, memberId);
    expect(first).toMatchObject({ errorCode: ErrorCode.NONE, leader: memberId });
    await pipelined(syncing, api.syncGroup, 5, {
      groupId: 'workers',
      memberId,
      generationId: first.generationId,
      protocolType: first.protocolType,
      protocolName: first.protocolName,
      assignments: [],
    });
    // A second member joins, and its request waits for the existing member to rejoin.
    const other = await join(waiting, '');
    const parked = join(waiting, other.memberId);
    const isRebalancing = async () => {
      const { generationId } = first;
      const beat = await pipelined(syncing, api.heartbeat, 4, { groupId: 'workers', memberId, generationId });
      return beat.errorCode === ErrorCode.REBALANCE_IN_PROGRESS;
    };
    while (!(await isRebalancing()));
    const commits = Array.from({ length: COMMITS }, (_, offset) => commit(busy, offset));
    await commits[0];
    const stopped = samsa.broker.stop();
    expect(await parked).toMatchObject({ errorCode: ErrorCode.NOT_COORDINATOR });
    const responses = await Promise.allSettled(commits);
    await stopped;
    const errors = responses.map((response) =>
      response.status === 'fulfilled' ? response.value.topics[0]!.partitions[0]!.errorCode : 'closed',
    );
    const responded = errors.filter((error) => error !== 'closed');
    expect(new Set(responded)).toEqual(new Set([ErrorCode.NONE]));
    // Once one pipelined request has been rejected, all later ones must be rejected too.
    expect(errors.slice(0, responded.length)).toEqual(responded);

    const again = await (await samsa.restart()).connect();
    const { groups } = await again.request(api.offsetFetch, 8, {
      groups: [{ groupId: 'readers', topics: [{ name: 'orders', partitionIndexes: [0] }] }],
    });
    expect(groups[0]!.topics[0]!.partitions[0]!.committedOffset).toBe(responded.length - 1);
  });
});

describe('a second broker', () => {
  it('cannot start on the same directory until the first has stopped', async () => {
    const samsa = await startTestBroker();
    await expect(startTestBroker({}, samsa.directory)).rejects.toThrow(
      `${samsa.directory} is in use by another broker (process ${process.pid})`,
    );
    await (await samsa.connect()).request(api.metadata, 12, { topics: null });
    await samsa.restart();
  });
});
