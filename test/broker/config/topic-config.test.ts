import { describe, expect, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { logConfigFor, validateTopicConfigs } from '../../../src/broker/config/topic-config.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';

const HOUR_MS = 3_600_000;
const none: ReadonlyMap<string, string> = new Map();

function broker(...set: string[]) {
  return loadBrokerConfig({ set }).config;
}

describe('logConfigFor', () => {
  test("returns Kafka's defaults when nothing is set, except that every append is flushed", () => {
    expect(logConfigFor(broker(), none)).toEqual({ ...defaultLogConfig, flushMessages: 1 });
    expect(logConfigFor(broker('samsa.durable=false'), none)).toEqual(defaultLogConfig);
  });

  test.each([
    [['log.flush.interval.messages=500'], {}, 1],
    [['log.flush.interval.ms=1000'], {}, 1],
    [['log.flush.scheduler.interval.ms=1000'], {}, 1],
    [[], { 'flush.messages': '7' }, 1],
    [[], { 'flush.ms': '0' }, 1],
    [['samsa.durable=false', 'log.flush.interval.messages=1'], {}, 1],
    [['samsa.durable=false', 'log.flush.interval.messages=500'], {}, 500],
    [['samsa.durable=false', 'log.flush.interval.messages=1'], { 'flush.ms': '1000' }, 1],
    [['samsa.durable=false'], { 'flush.messages': '1' }, 1],
    [['samsa.durable=false'], { 'flush.ms': '1000' }, 2 ** 63],
  ])('lets the flush configs %j and %j only add flushes', (set, overrides, expected) => {
    expect(logConfigFor(broker(...set), new Map(Object.entries(overrides))).flushMessages).toBe(expected);
  });

  test.each([
    [['log.retention.hours=2'], { retentionMs: 2 * HOUR_MS }],
    [['log.retention.hours=2', 'log.retention.minutes=3'], { retentionMs: 180_000 }],
    [['log.retention.hours=2', 'log.retention.minutes=3', 'log.retention.ms=4'], { retentionMs: 4 }],
    [['log.retention.hours=-1'], { retentionMs: -1 }],
    [['log.roll.hours=1', 'log.roll.jitter.hours=1'], { segmentMs: HOUR_MS, segmentJitterMs: HOUR_MS }],
    [['log.roll.hours=1', 'log.roll.ms=5'], { segmentMs: 5 }],
    [['log.flush.scheduler.interval.ms=7'], { flushMs: 7 }],
    [['log.flush.scheduler.interval.ms=7', 'log.flush.interval.ms=6'], { flushMs: 6 }],
    [['message.max.bytes=10', 'log.segment.bytes=2097152'], { maxMessageBytes: 10, segmentBytes: 2_097_152 }],
    [['compression.type=zstd', 'log.preallocate=true'], { compressionType: 'zstd', preallocate: true }],
  ])('derives topic defaults from the broker configs %j', (set, expected) => {
    expect(logConfigFor(broker(...set), none)).toMatchObject(expected);
  });

  test('prefers topic overrides to broker defaults', () => {
    const overrides = new Map([
      ['retention.ms', '9223372036854775807'],
      ['cleanup.policy', 'compact,delete'],
      ['message.timestamp.type', 'LogAppendTime'],
      ['internal.segment.bytes', '1000'],
    ]);
    expect(logConfigFor(broker('log.retention.ms=4'), overrides)).toMatchObject({
      retentionMs: 2 ** 63,
      cleanupPolicy: new Set(['compact', 'delete']),
      messageTimestampType: 'LogAppendTime',
      segmentBytes: 1000,
    });
  });
});

test('validateTopicConfigs rejects a minimum compaction lag above the maximum, taking broker defaults into account', () => {
  const strict = broker('log.cleaner.max.compaction.lag.ms=50');
  expect(() => validateTopicConfigs(strict, new Map([['min.compaction.lag.ms', '50']]))).not.toThrow();
  expect(() => validateTopicConfigs(strict, new Map([['min.compaction.lag.ms', '51']]))).toThrow(
    expect.objectContaining({ error: 'INVALID_CONFIG' }),
  );
});
