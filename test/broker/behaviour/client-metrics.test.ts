import { describe, expect, it } from 'vitest';
import { ClientMetricTotals } from '../../../src/broker/metrics/client-metric-totals.ts';
import { decodeMetrics, type MetricPoint } from '../../../src/broker/metrics/otlp-metrics.ts';

/**
 * A `MetricsData` message serialized by the OpenTelemetry classes in Apache Kafka's client jar. It contains gauges,
 * sums and a histogram.
 */
const GOLDEN = Buffer.from(
  '0a90030a2a0a130a0b636c69656e745f7261636b12040a0272310a130a0567726f7570120a0a087265736f7572636512e1020a070a056b61666b61128d010a2b6f72672e6170616368652e6b61666b612e636f6e73756d65722e66657463682e6c6174656e63792e6176671201641a026d732a570a551900002a36fe9c97172100000000000029403a100a0567726f757012070a05706f696e743a110a026964120b18f9ffffffffffffffff013a080a026f6b120210013a120a05726174696f120921000000000000d03f126a0a336f72672e6170616368652e6b61666b612e70726f64756365722e636f6e6e656374696f6e2e6372656174696f6e2e746f74616c3a330a121101000000000000002100000000000008400a19310000000000ffffff3a0e0a076e6f64652e696412030a013110011801121b0a0a63756d756c61746976653a0d0a09312a000000000000001002123d0a09686973746f6772616d4a300a2e2102000000000000002900000000000008403210010000000000000001000000000000003a08000000000000f83f',
  'hex',
);

/** Encodes a length-delimited protobuf field: a message or a string. */
function field(number: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const body = Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));
  const size = [];
  for (let left = body.length; ; left >>>= 7) {
    size.push(left > 0x7f ? (left & 0x7f) | 0x80 : left);
    if (left <= 0x7f) break;
  }
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...size]), body]);
}

/** MetricsData with the given resource attributes and one gauge, whose only data point is the double 1. */
function pushWith(attributes: readonly (readonly [key: string, value: string])[]): Buffer {
  const resource = attributes.map(([key, value]) => field(1, field(1, key), field(2, field(1, value))));
  const point = field(1, Buffer.from('21000000000000f03f', 'hex'));
  return field(1, field(1, ...resource), field(2, field(2, field(1, 'm'), field(5, point))));
}

const plain = (measured: MetricPoint) => ({ ...measured, attributes: Object.fromEntries(measured.attributes) });

describe('a client metrics payload', () => {
  it('is decoded into its gauges and sums', () => {
    const resource = { client_rack: 'r1', group: 'resource' };
    const total = 'org.apache.kafka.producer.connection.creation.total';
    expect(decodeMetrics(GOLDEN).map(plain)).toEqual([
      {
        name: 'org.apache.kafka.consumer.fetch.latency.avg',
        kind: 'gauge',
        isDelta: false,
        attributes: { ...resource, group: 'point', id: '-7', ok: 'true', ratio: '0.25' },
        value: 12.5,
      },
      { name: total, kind: 'counter', isDelta: true, attributes: resource, value: 3 },
      { name: total, kind: 'counter', isDelta: true, attributes: { ...resource, 'node.id': '1' }, value: -(2 ** 40) },
      { name: 'cumulative', kind: 'gauge', isDelta: false, attributes: resource, value: 42 },
    ]);
  });

  it('does not make the parser hang, even if it is truncated or corrupt', () => {
    const read = (bytes: Buffer) => {
      try {
        return decodeMetrics(bytes).length;
      } catch (failure) {
        return failure instanceof Error;
      }
    };
    for (let end = 0; end < GOLDEN.length; end++) expect(read(GOLDEN.subarray(0, end))).not.toBe(false);
    for (let at = 0; at < GOLDEN.length; at++) {
      for (const bits of [0x01, 0x80, 0xff]) {
        const damaged = Buffer.from(GOLDEN);
        damaged[at]! ^= bits;
        expect(read(damaged)).not.toBe(false);
      }
    }
  });

  it('is rejected if it has too many metrics', () => {
    const metrics = Buffer.alloc(2 * 30_000, Buffer.from([0x12, 0x00]));
    expect(() => decodeMetrics(field(1, field(2, metrics)))).toThrow('more than 20000');
  });

  it('is rejected if it has too many resource attributes or if they are too long', () => {
    const many = (count: number) => pushWith(Array.from({ length: count }, (_, i) => [`key ${i}`, 'x']));
    expect(decodeMetrics(many(32))[0]?.attributes.size).toBe(32);
    expect(() => decodeMetrics(many(33))).toThrow('more than 32 attributes');
    // The metric name and the attribute key each count as one character toward the length limit.
    expect(decodeMetrics(pushWith([['k', 'x'.repeat(2046)]]))).toMatchObject([{ name: 'm', value: 1 }]);
    expect(() => decodeMetrics(pushWith([['k', 'x'.repeat(2047)]]))).toThrow('2049 characters');
  });
});

describe('client metric totals', () => {
  const sample = (change: Partial<MetricPoint>): MetricPoint => ({
    name: 'm',
    kind: 'counter',
    isDelta: true,
    attributes: new Map([['node.id', '1']]),
    value: 1,
    ...change,
  });
  const values = (totals: ClientMetricTotals) =>
    Array.from(totals.samples(), ({ clientInstanceId, name, value }) => [clientInstanceId, name, value]);

  it('add up the values of counters, and keep only the latest value of other metrics', () => {
    const totals = new ClientMetricTotals();
    totals.add('a', 'User:alice', [
      sample({ value: 3 }),
      sample({ name: 'g', kind: 'gauge', isDelta: false, value: 5 }),
    ]);
    totals.add('a', 'User:alice', [
      sample({ value: 4 }),
      sample({ name: 'g', kind: 'gauge', isDelta: false, value: 2 }),
    ]);
    totals.add('b', 'User:alice', [sample({ attributes: new Map() })]);
    expect(values(totals)).toEqual([
      ['a', 'm', 7],
      ['a', 'g', 2],
      ['b', 'm', 1],
    ]);
    totals.forget('a', 'User:alice');
    expect(values(totals)).toEqual([['b', 'm', 1]]);
  });

  it('are kept for a limited number of metrics per client, so that one client cannot crowd out the others', () => {
    const totals = new ClientMetricTotals();
    totals.add(
      'a',
      'User:mallory',
      Array.from({ length: 100_000 }, (_, i) => sample({ name: `m${i}` })),
    );
    totals.add('b', 'User:alice', [sample({})]);
    expect(values(totals).at(-1)).toEqual(['b', 'm', 1]);
  });
});
