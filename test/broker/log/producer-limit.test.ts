/** A broker's producer state is bounded, and a producer that may still retry is the last to be forgotten (ADR 0078). */
import { describe, expect, it, vi } from 'vitest';
import { errorName } from '../../../protocol/errors.ts';
import { ProducerLimit } from '../../../src/broker/log/appends/producer-limit.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { Follower } from '../../../src/broker/replication/follower.ts';
import * as api from '../../support/apis.ts';
import { StoppedClock } from '../../support/clocks.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { append, batch, NOW, openLog, produced } from './fixture.ts';

const MAX = 100;
const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, at) => from + at);
}

function idsIn(log: Log): number[] {
  return Array.from(log.producers.entries(), ({ producerId }) => producerId);
}

function limited() {
  const clock = new SimulatedClock(NOW);
  const logger = { warn: vi.fn() };
  const limit = new ProducerLimit({ clock, logger, maxBytes: () => MAX * 1024, expirationMs: () => DAY_MS });
  return { clock, logger, limit, options: { clock, producerLimit: limit } };
}

async function write(log: Log, ids: readonly number[], timestamp = NOW): Promise<void> {
  for (const producerId of ids) {
    await append(log, batch(['a'], { producerId, producerEpoch: 0, baseSequence: 0, timestamp }));
  }
}

async function replicate(log: Log, ids: readonly number[], timestamp = NOW): Promise<void> {
  for (const producerId of ids) {
    const records = batch(['a'], { producerId, producerEpoch: 0, baseSequence: 0, timestamp });
    records.writeBigInt64BE(BigInt(log.logEndOffset));
    await log.appendAsFollower(records, 0);
  }
}

describe('under pressure', () => {
  it('the producers that have been idle longest go first, in whichever log they are', async () => {
    const { clock, limit, options } = limited();
    const { log: quiet } = await openLog({}, options);
    const { log: busy } = await openLog({}, options);
    await append(quiet, produced(0, 0, ['a'], { isTransactional: true }));
    await write(quiet, range(1, 20));
    await clock.advance(120 * MINUTE_MS);
    await write(busy, range(20, 60));
    await clock.advance(20 * MINUTE_MS);
    limit.enforce();
    expect(limit.usage).toEqual({ used: 60, max: MAX });

    await write(busy, range(60, 80));

    expect(idsIn(quiet)).toEqual([0]);
    expect(idsIn(busy)).toEqual(range(20, 80));
  });

  it('a leader keeps each producer for 15 minutes, however old its timestamps are', async () => {
    const { clock, limit, options } = limited();
    const { log } = await openLog({}, options);
    await write(log, range(0, MAX), NOW - 7 * DAY_MS);

    await clock.advance(15 * MINUTE_MS - 1);
    limit.enforce();
    expect(idsIn(log)).toEqual(range(0, MAX));

    await clock.advance(1);
    limit.enforce();
    expect(idsIn(log)).toEqual([]);
  });

  it('a closed log no longer counts', async () => {
    const { limit, options } = limited();
    const { log } = await openLog({}, options);
    await write(log, range(0, MAX));
    expect(() => limit.checkCapacity(false)).toThrow('can remember only');
    await log.close();

    expect(limit.usage.used).toBe(0);
    expect(() => limit.checkCapacity(false)).not.toThrow();
  });
});

describe('a follower', () => {
  it('that is in sync keeps each producer for 15 minutes, however old its timestamps are', async () => {
    const { limit, options } = limited();
    const { log } = await openLog({}, options);
    const follower = new Follower({ log, mayBeElected: true, leaderId: 1 }, 0, () => {});
    for (const id of range(0, MAX)) {
      const records = batch(['a'], { producerId: id, producerEpoch: 0, baseSequence: 0, timestamp: NOW - DAY_MS });
      records.writeBigInt64BE(BigInt(id));
      await follower.take({ fetchOffset: id, records, highWatermark: id, logStartOffset: 0 });
    }

    limit.enforce();

    expect(idsIn(log)).toEqual(range(0, MAX));
  });

  it('that catches up keeps a producer with old timestamps that has written after a recent one', async () => {
    const { limit, options } = limited();
    const { log } = await openLog({}, options);
    await replicate(log, [0], NOW - DAY_MS);
    await replicate(log, [1]);
    await replicate(log, [2], NOW - DAY_MS);
    await replicate(log, range(3, MAX));

    limit.enforce();

    expect(idsIn(log)).toEqual(range(1, MAX));
  });

  it('with too many recent producers keeps the latest of each log, and warns', async () => {
    const { logger, limit, options } = limited();
    const { log: quiet } = await openLog({}, options);
    const { log: busy } = await openLog({}, options);
    await replicate(quiet, [1000, 1001], NOW - 7 * DAY_MS);

    await replicate(busy, range(0, 10 * MAX));

    expect(limit.usage.used).toBeLessThan(1.3 * MAX);
    expect(idsIn(busy).slice(-MAX)).toEqual(range(9 * MAX, 10 * MAX));
    expect(idsIn(quiet)).toEqual([1000, 1001]);
    expect(logger.warn).toHaveBeenCalled();
  });

  it('whose log has many recent producers keeps no old ones at their cost', async () => {
    const { limit, options } = limited();
    const { log } = await openLog({}, options);
    await replicate(log, range(0, 60), NOW - 60 * MINUTE_MS);

    await replicate(log, range(60, 140));

    expect(idsIn(log)).toEqual(range(60, 140));
    expect(() => limit.checkCapacity(false)).not.toThrow();
  });

  it('that catches up on old producers forgets no recent one, and has capacity for new ones', async () => {
    const { logger, limit, options } = limited();
    const { log: current } = await openLog({}, options);
    const { log: behind } = await openLog({}, options);
    await replicate(current, range(1000, 1060));

    await replicate(behind, range(0, 10 * MAX), NOW - 60 * MINUTE_MS);

    expect(idsIn(current)).toEqual(range(1000, 1060));
    expect(() => limit.checkCapacity(false)).not.toThrow();
    expect(logger.warn).not.toHaveBeenCalled();
  });
});

describe.each(['a snapshot', 'its batches'])('a log with too many producers opens from %s', (source) => {
  async function reopened(timestamp: number) {
    const { log, reopen } = await openLog();
    await append(log, produced(5000, 0, ['open'], { isTransactional: true }));
    await write(log, range(0, 10 * MAX), timestamp);
    // The steady producer is among the first in the snapshot, and the last in the log.
    await append(log, batch(['b'], { producerId: 0, producerEpoch: 0, baseSequence: 1, timestamp }));
    const wasCleanlyClosed = source === 'a snapshot';
    await (wasCleanlyClosed ? log.close() : log.abandon());

    const { limit, options } = limited();
    const add = limit.add.bind(limit);
    let peak = 0;
    vi.spyOn(limit, 'add').mockImplementation((producers) => {
      add(producers);
      peak = Math.max(peak, producers.size);
    });
    return { log: await reopen({ ...options, wasCleanlyClosed }), limit, peak };
  }

  it('within the limit, with its open transaction and its latest producers', async () => {
    const { log, peak } = await reopened(NOW);

    expect(peak).toBeLessThan(1.3 * MAX);
    expect(log.producers.transactionFirstOffset(5000)).toBe(0);
    expect(await append(log, produced(0, 1, ['b']))).toMatchObject({ isDuplicate: true });
    expect(await append(log, produced(9 * MAX, 0, ['a']))).toMatchObject({ isDuplicate: true });
  });

  it('without making new producers wait for those that wrote long ago', async () => {
    const { log, limit } = await reopened(NOW - 60 * MINUTE_MS);

    expect(() => limit.checkCapacity(false)).not.toThrow();
    expect(await append(log, produced(0, 1, ['b']))).toMatchObject({ isDuplicate: true });
  });
});

it('at the limit, new producers wait, existing ones continue, and a forgotten one can return', async () => {
  const clock = new StoppedClock(NOW);
  const settings = { 'samsa.producer.max.state.bytes': String(MAX * 1024), 'samsa.durable': 'false' };
  const { broker, connect } = await startTestBroker(settings, undefined, undefined, { clock });
  const steady = await connect();
  const others = await connect();
  await steady.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 20, replicationFactor: 1 }] });
  const send = async (client: RawClient, producerId: number, sequence: number, index = 0) => {
    const topicData = [{ name: 'orders', partitionData: [{ index, records: produced(producerId, sequence, ['a']) }] }];
    const { responses } = await client.request(api.produce, 11, { acks: -1, timeoutMs: NEVER_MS, topicData });
    const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!;
    return errorCode === 0 ? baseOffset : errorName(errorCode);
  };
  for (const id of range(0, MAX)) expect(await send(id === 0 ? steady : others, id, 0)).toBe(id);

  expect(await send(others, MAX, 0)).toBe('NOT_ENOUGH_REPLICAS');
  expect(broker.problems()).toEqual([expect.stringContaining('100 of at most 100 idempotent producers')]);
  expect(await send(others, 1, 0)).toBe(1);
  expect(await send(steady, 0, 1)).toBe(MAX);
  const further = [];
  for (const index of range(1, 13)) further.push(await send(steady, 0, 0, index));
  expect(further.slice(0, 10)).toEqual(Array(10).fill(0));
  expect(further.at(-1)).toBe('NOT_ENOUGH_REPLICAS');

  await clock.advance(15 * MINUTE_MS + 10_000);
  expect(broker.problems()).toEqual([]);
  const later = await connect();
  await expect.poll(() => send(later, MAX, 0)).toBe(MAX + 1);
  expect(await send(later, 0, 2)).toBe(MAX + 2);
});
