import { KafkaError } from '../../../../protocol/errors.ts';
import { CoordinatorRuntime } from '../../../../src/broker/coordinator/runtime/coordinator-runtime.ts';
import type { Decision } from '../../../../src/broker/coordinator/runtime/decision.ts';
import type { RecordSerde, Shard, ShardPorts } from '../../../../src/broker/coordinator/runtime/shard.ts';
import { TimelineMap } from '../../../../src/broker/coordinator/runtime/timeline.ts';
import { emptyImage } from '../../../../src/broker/metadata/image/image.ts';
import { TimeBudget } from '../../../../src/common/async/time-budget.ts';
import { linesLogger } from '../../../support/lines-logger.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';
import { FakePartitionWriter } from './fake-partition-writer.ts';

/** A minimal coordinator state: named counters. A record sets a counter, and a tombstone deletes it. */
export interface CounterRecord {
  readonly name: string;
  readonly value: number | null;
}

const serde: RecordSerde<CounterRecord> = {
  encode: ({ name, value }) => ({ key: Buffer.from(name), value: value === null ? null : Buffer.from(String(value)) }),
  decode(key, value) {
    const name = key!.toString();
    if (name.startsWith('?')) return null;
    if (name === 'damaged') throw new Error('damaged');
    return { name, value: value === null ? null : Number(value.toString()) };
  },
};

export class CounterShard implements Shard<CounterRecord> {
  readonly counters: TimelineMap<string, number>;
  readonly ports: ShardPorts<CounterRecord>;
  readonly events: string[] = [];

  constructor(ports: ShardPorts<CounterRecord>) {
    this.ports = ports;
    this.counters = new TimelineMap(ports.registry);
  }

  replay(_offset: number, _producerId: number, { name, value }: CounterRecord): void {
    if (name === 'poison') throw new KafkaError('INVALID_RECORD', 'poison');
    if (value === null) this.counters.delete(name);
    else this.counters.set(name, value);
  }

  replayEndTransaction(): void {}

  onLoaded(): void {
    this.events.push('loaded');
  }

  onReverted(): void {
    this.events.push('reverted');
  }

  onStopping(): void {}

  onUnloaded(): void {
    this.events.push('unloaded');
  }
}

export function add(name: string, by = 1) {
  return ({ counters }: CounterShard): Decision<CounterRecord, number> => {
    const value = (counters.get(name) ?? 0) + by;
    return { records: [{ name, value }], response: value };
  };
}

export interface CounterOptions {
  readonly appendLingerMs?: number;
  readonly maxBatchBytes?: number;
}

export function counters({ appendLingerMs = 0, maxBatchBytes = 1000 }: CounterOptions = {}) {
  const writer = new FakePartitionWriter();
  writer.largestBatchBytes = maxBatchBytes;
  const clock = new SimulatedClock();
  const shards: CounterShard[] = [];
  const lines: string[] = [];
  const runtime = new CoordinatorRuntime<CounterShard, CounterRecord>({
    topic: 'counters',
    writer,
    serde,
    clock,
    timeBudget: new TimeBudget(clock),
    image: () => emptyImage('cluster'),
    logger: linesLogger(lines),
    buildShard(ports) {
      const shard = new CounterShard(ports);
      shards.push(shard);
      return shard;
    },
    appendLingerMs,
    writeTimeoutMs: 5000,
    compression: 'none',
    loadBufferBytes: 200,
    afterQueuedWork: queueMicrotask,
  });
  const read = (name: string) => runtime.read(0, (shard, committed) => shard.counters.get(name, committed));
  return { writer, clock, runtime, shards, read, lines };
}

/** Resolves once pending microtasks have run. */
export function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/**
 * Returns a promise's current outcome: its value if it has resolved, its Kafka error if it has rejected, and 'pending'
 * otherwise.
 */
export async function outcome(promise: Promise<unknown>): Promise<unknown> {
  let result: unknown = 'pending';
  promise.then(
    (value) => {
      result = value;
    },
    (failure) => {
      result = failure instanceof KafkaError ? failure.error : failure;
    },
  );
  await settled();
  return result;
}

/**
 * Marks a promise's rejection as handled, so that a test can check its outcome later without causing an unhandled
 * rejection.
 */
export function later<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}
