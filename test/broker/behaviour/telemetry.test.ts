import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { configKey, emptyImage, type MetadataImage, makeImage } from '../../../src/broker/metadata/image/image.ts';
import { ClientMetrics } from '../../../src/broker/metrics/client-metrics.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import * as api from '../../support/apis.ts';
import { matchJava } from '../../support/patterns.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA';
const GZIP = 1;
const client = {
  client_id: 'shop-1',
  client_software_name: 'apache-kafka-java',
  client_software_version: '4.3.1',
  client_source_address: '127.0.0.1',
  client_source_port: '40000',
  match: matchJava,
  poolClient: 'User:alice',
  onDisconnect: (_callback: () => void) => () => {},
};

type Subscriptions = Record<string, Record<string, string>>;

function withSubscriptions(subscriptions: Subscriptions): MetadataImage {
  const configsByResource = new Map(
    Object.entries(subscriptions).map(([name, configs]) => [
      configKey(ConfigResourceType.CLIENT_METRICS, name),
      new Map(Object.entries(configs)),
    ]),
  );
  return makeImage({ ...emptyImage('c'), configsByResource });
}

function fixture(subscriptions: Subscriptions) {
  let image = withSubscriptions(subscriptions);
  const clock = new SimulatedClock();
  const metrics = new ClientMetrics({
    image: () => image,
    maxBytes: 1000,
    clock,
    random: seededRandom(1),
    logger: silentLogger,
  });
  return {
    clock,
    metrics,
    alter: (changed: Subscriptions) => {
      image = withSubscriptions(changed);
    },
  };
}

async function refused(work: () => Promise<unknown>): Promise<unknown> {
  try {
    await work();
  } catch (failure) {
    return failure instanceof Error && 'error' in failure ? failure.error : failure;
  }
  return null;
}

describe('a telemetry client', () => {
  it('is asked for the metrics of all matching subscriptions, at the shortest of their push intervals', async () => {
    const { metrics } = fixture({
      all: { metrics: 'org.apache.kafka.', 'interval.ms': '60000' },
      shops: { metrics: 'shop.,org.apache.kafka.', 'interval.ms': '1000', match: 'client_id=shop-.*' },
      others: { metrics: 'other.', 'interval.ms': '100', match: 'client_id=shop,client_software_name=.*' },
    });
    const subscribed = await metrics.subscribe(ZERO, client);
    expect(subscribed).toMatchObject({ metrics: ['org.apache.kafka.', 'shop.'], pushIntervalMs: 1000 });
    expect(subscribed.clientInstanceId).not.toBe(ZERO);
    const unmatched = await metrics.subscribe(ZERO, { ...client, client_id: 'x' });
    expect(unmatched).toMatchObject({ metrics: ['org.apache.kafka.'], pushIntervalMs: 60_000 });
  });

  it('is asked only for "*" (all metrics) if any subscription covers all metrics, and gets a five-minute push interval if there is no subscription', async () => {
    const { metrics } = fixture({ all: { metrics: '*,a.' } });
    expect(await metrics.subscribe(ZERO, client)).toMatchObject({ metrics: ['*'], pushIntervalMs: 300_000 });
    const none = await fixture({}).metrics.subscribe(ZERO, client);
    expect(none).toMatchObject({ metrics: [], pushIntervalMs: 300_000 });
  });

  it('still gets the other subscriptions if one subscription has a regular expression that only Java supports', async () => {
    const { metrics } = fixture({ java: { metrics: 'a.', match: 'client_id=shop-1++' }, all: { metrics: 'b.' } });
    expect((await metrics.subscribe(ZERO, client)).metrics).toEqual(['b.']);
  });

  it('must respect the push interval, except for its first push and its terminating push', async () => {
    const { metrics, clock } = fixture({ all: { metrics: '*', 'interval.ms': '1000' } });
    const { clientInstanceId, subscriptionId } = await metrics.subscribe(ZERO, client);
    const push = (terminating = false) =>
      refused(() =>
        metrics.push(
          { clientInstanceId, subscriptionId, terminating, compressionType: 0, metrics: Buffer.from('m') },
          client,
        ),
      );
    expect(await refused(() => metrics.subscribe(clientInstanceId, client))).toBe('THROTTLING_QUOTA_EXCEEDED');
    expect([await push(), await push()]).toEqual([null, 'THROTTLING_QUOTA_EXCEEDED']);
    await clock.advance(1000);
    expect([await push(), await push(true), await push(true)]).toEqual([null, null, 'INVALID_REQUEST']);
  });

  it('gets an error if its push has an outdated subscription ID, uses an unknown compression codec, or is too large', async () => {
    const { metrics, clock, alter } = fixture({ all: { metrics: '*', 'interval.ms': '1000' } });
    const { clientInstanceId, subscriptionId } = await metrics.subscribe(ZERO, client);
    const push = async (change: object) => {
      await clock.advance(1000);
      const whole = { clientInstanceId, subscriptionId, terminating: false, compressionType: 0 };
      return refused(() => metrics.push({ ...whole, metrics: Buffer.from('m'), ...change }, client));
    };
    expect(await push({ compressionType: 9 })).toBe('UNSUPPORTED_COMPRESSION_TYPE');
    expect(await push({ metrics: Buffer.alloc(1001) })).toBe('TELEMETRY_TOO_LARGE');
    expect(await push({ compressionType: GZIP, metrics: Buffer.from('no gzip') })).toBe('INVALID_RECORD');
    // A push is rejected if it expands too much when decompressed.
    expect(await push({ compressionType: GZIP, metrics: gzipSync(Buffer.alloc(20_000)) })).toBe('TELEMETRY_TOO_LARGE');
    expect(await push({ clientInstanceId: ZERO })).toBe('INVALID_REQUEST');
    alter({ all: { metrics: 'a.', 'interval.ms': '1000' } });
    expect(await push({})).toBe('UNKNOWN_SUBSCRIPTION_ID');
    const again = await metrics.subscribe(clientInstanceId, client);
    expect(again.metrics).toEqual(['a.']);
    expect(await push({ subscriptionId: again.subscriptionId })).toBeNull();
  });

  it('cannot subscribe with a reserved instance ID, which it could not push with', async () => {
    const { metrics } = fixture({ all: { metrics: '*' } });
    expect(await refused(() => metrics.subscribe('AAAAAAAAAAAAAAAAAAAAAQ', client))).toBe('INVALID_REQUEST');
  });

  it('matches a pattern that contains an equals sign', async () => {
    const { metrics } = fixture({ prod: { metrics: 'a.', match: 'client_id=env=prod' } });
    expect((await metrics.subscribe(ZERO, { ...client, client_id: 'env=prod' })).metrics).toEqual(['a.']);
    expect((await metrics.subscribe(ZERO, { ...client, client_id: 'env' })).metrics).toEqual([]);
  });

  it('is still served after the last subscription is deleted', async () => {
    const { metrics, alter } = fixture({ all: { metrics: '*' } });
    expect(metrics.isConfigured).toBe(true);
    alter({});
    expect(await refused(async () => metrics.checkAdvertised())).toBeNull();
  });

  it('has its most recent metrics stored in decompressed form', async () => {
    const { metrics } = fixture({ all: { metrics: '*' } });
    const { clientInstanceId, subscriptionId } = await metrics.subscribe(ZERO, client);
    const body = Buffer.from('otlp');
    const push = { clientInstanceId, subscriptionId, terminating: false, compressionType: GZIP };
    await metrics.push({ ...push, metrics: gzipSync(body) }, client);
    expect([...metrics.latest()]).toEqual([[clientInstanceId, body]]);
  });

  it('has its pushed metrics copied, so that the broker does not retain the request buffer', async () => {
    const { metrics } = fixture({ all: { metrics: '*' } });
    const { clientInstanceId, subscriptionId } = await metrics.subscribe(ZERO, client);
    const request = Buffer.alloc(1024 * 1024, 'm');
    const push = { clientInstanceId, subscriptionId, terminating: false, compressionType: 0 };
    await metrics.push({ ...push, metrics: request.subarray(500, 510) }, client);
    const [[, kept]] = [...metrics.latest()] as [[string, Buffer]];
    expect(kept.toString()).toBe('mmmmmmmmmm');
    expect(kept.buffer.byteLength).toBeLessThan(request.length);
  });

  it('is evicted when it disconnects or goes idle', async () => {
    const { metrics, clock } = fixture({ all: { metrics: '*', 'interval.ms': '1000' } });
    const gone: (() => void)[] = [];
    const connected = {
      ...client,
      onDisconnect: (callback: () => void) => {
        gone.push(callback);
        return () => {};
      },
    };
    const pushed = async (by: typeof client) => {
      const { clientInstanceId, subscriptionId } = await metrics.subscribe(ZERO, by);
      const push = { clientInstanceId, subscriptionId, terminating: false, compressionType: 0 };
      await metrics.push({ ...push, metrics: Buffer.from(clientInstanceId) }, by);
      return clientInstanceId;
    };
    const kept = () => Array.from(metrics.latest(), ([id]) => id);
    const first = await pushed(connected);
    const second = await pushed(connected);
    expect(kept()).toEqual([first, second]);
    gone[0]!();
    expect(kept()).toEqual([second]);
    await clock.advance(59_999);
    const third = await pushed(connected);
    expect(kept()).toEqual([second, third]);
    await clock.advance(1);
    const fourth = await pushed(connected);
    expect(kept()).toEqual([third, fourth]);
  });
});

it('one telemetry client cannot use up all instance slots or evict the instances of other clients', async () => {
  const { metrics } = fixture({ all: { metrics: 'a.' } });
  const throttled = { error: 'THROTTLING_QUOTA_EXCEEDED' };
  const { clientInstanceId } = await metrics.subscribe(ZERO, client);
  const mallory = { ...client, poolClient: 'User:mallory' };
  const flood = async (): Promise<void> => {
    for (let i = 0; i < 16_384; i++) await metrics.subscribe(`id-${i}`, mallory);
  };
  await expect(flood()).rejects.toMatchObject(throttled);
  await metrics.subscribe(ZERO, client);
  // A repeated request is throttled only if the broker still knows the instance, so throttling proves that it was not
  // evicted.
  await expect(metrics.subscribe(clientInstanceId, client)).rejects.toMatchObject(throttled);
});

describe('a GetTelemetrySubscriptions request', () => {
  it('is refused, like a push, by a broker that has never advertised it', async () => {
    const raw = await (await startTestBroker()).connect();
    const subscribed = await raw.request(api.getTelemetrySubscriptions, 0, { clientInstanceId: ZERO });
    const pushed = await raw.request(api.pushTelemetry, 0, { clientInstanceId: ZERO, metrics: Buffer.alloc(0) });
    expect([subscribed.errorCode, pushed.errorCode]).toEqual(new Array(2).fill(ErrorCode.UNSUPPORTED_VERSION));
  });

  it("returns the subscriptions that match the client's properties", async () => {
    const raw = await (await startTestBroker()).connect();
    await raw.request(api.incrementalAlterConfigs, 1, {
      resources: [
        {
          resourceType: ConfigResourceType.CLIENT_METRICS,
          resourceName: 'sub',
          configs: [
            { name: 'metrics', configOperation: 0, value: 'a.' },
            { name: 'match', configOperation: 0, value: 'client_software_name=mine,client_id=raw' },
          ],
        },
      ],
    });
    const subscribe = async () => {
      const response = await raw.request(api.getTelemetrySubscriptions, 0, { clientInstanceId: ZERO });
      return [
        response.errorCode,
        response.requestedMetrics,
        response.telemetryMaxBytes,
        response.acceptedCompressionTypes,
      ];
    };
    expect(await subscribe()).toEqual([0, [], 1_048_576, [4, 3, 1, 2]]);
    await raw.request(api.apiVersions, 4, { clientSoftwareName: 'mine', clientSoftwareVersion: '1' });
    expect(await subscribe()).toEqual([0, ['a.'], 1_048_576, [4, 3, 1, 2]]);
    const push = await raw.request(api.pushTelemetry, 0, { clientInstanceId: ZERO, metrics: Buffer.alloc(0) });
    expect(push.errorCode).toBe(ErrorCode.INVALID_REQUEST);
  });
});
