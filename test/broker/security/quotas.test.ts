/**
 * Expected throttle times follow from the formulas in KIP-13, KIP-124 and KIP-599. `compat-tests/comparison/quotas` compares them
 * with Apache Kafka's.
 */
import { describe, expect, it } from 'vitest';
import { type ClientQuotas, quotaKey } from '../../../src/broker/metadata/image/client-quotas.ts';
import { Quotas } from '../../../src/broker/security/quotas/quotas.ts';
import { ANONYMOUS } from '../../../src/common/security/principal.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

type Entity = Readonly<Record<string, string | null>>;

function withQuotas(...given: (readonly [Entity, Record<string, number>])[]) {
  const clock = new SimulatedClock();
  const windows = { windows: 11, windowMs: 1000 };
  const lines: string[] = [];
  const network = { lookup: async (host: string) => [host === 'db.example' ? '::1' : host] };
  const quotas = new Quotas({ windows, mutationWindows: windows, clock, network, logger: linesLogger(lines) });
  let clientQuotas = new Map<string, ClientQuotas>();
  const set = (...all: typeof given): void => {
    clientQuotas = new Map();
    for (const [parts, values] of all) {
      const entity = new Map(Object.entries(parts));
      clientQuotas.set(quotaKey(entity), { entity, values: new Map(Object.entries(values)) });
    }
  };
  set(...given);
  quotas.follow(() => ({ clientQuotas }));
  const pauses: number[] = [];
  const begin = (name = 'alice', clientId = 'app', bytes = 0) =>
    quotas.begin({ principal: { ...ANONYMOUS, name }, clientId, pause: (ms) => pauses.push(ms) }, bytes)!;
  const produce = (bytes: number, name?: string, clientId?: string): number => {
    const request = begin(name, clientId, bytes);
    request.produced();
    return request.finish(0);
  };
  return { quotas, clock, lines, pauses, set, begin, produce };
}

describe('a client quota', () => {
  const inOrder: Entity[] = [
    { user: 'alice', 'client-id': 'app' },
    { user: 'alice', 'client-id': null },
    { user: 'alice' },
    { user: null, 'client-id': 'app' },
    { user: null, 'client-id': null },
    { user: null },
    { 'client-id': 'app' },
    { 'client-id': null },
  ];

  it.each(inOrder.map((entity, at) => [entity, at] as const))(
    '%j takes precedence over all less specific quotas',
    (_, at) => {
      const rules = inOrder.map((entity, i) => [entity, { consumer_byte_rate: 100 + i }] as const);
      expect(withQuotas(...rules.slice(at)).begin().maxFetchBytes).toBe((100 + at) * 10);
    },
  );

  it('is resolved independently for each quota type', () => {
    const { begin, produce } = withQuotas(
      [{ user: 'alice' }, { consumer_byte_rate: 5 }],
      [{ user: null }, { producer_byte_rate: 100 }],
    );
    expect([begin().maxFetchBytes, produce(2000)]).toEqual([50, 10_000]);
  });

  it("for a user is shared by all of that user's client IDs, whereas a default quota applies to each user separately", () => {
    const { produce } = withQuotas([{ user: null }, { producer_byte_rate: 100 }]);
    expect([produce(1000, 'alice', 'a'), produce(100, 'alice', 'b'), produce(1000, 'bob', 'a')]).toEqual([0, 1000, 0]);
  });

  it('for a client ID is shared by all users with that client ID, even if the ID is empty', () => {
    const { produce } = withQuotas([{ 'client-id': null }, { producer_byte_rate: 100 }]);
    expect([produce(1000, 'alice', ''), produce(100, 'bob', ''), produce(1000, 'bob', 'b')]).toEqual([0, 1000, 0]);
  });

  it('is updated and removed as the metadata changes', () => {
    const { produce, set, begin, quotas } = withQuotas([{ user: 'alice' }, { producer_byte_rate: 100 }]);
    expect(produce(4000)).toBe(30_000);
    set([{ user: 'alice' }, { producer_byte_rate: 200 }]);
    expect(produce(0)).toBe(10_000);
    set();
    expect([begin(), quotas.usage()]).toEqual([null, []]);
  });

  it('uses a bounded amount of memory, however many client IDs are in use', () => {
    const { produce, quotas } = withQuotas([{ 'client-id': null }, { producer_byte_rate: 100 }]);
    for (let i = 0; i < 12_000; i++) produce(1, 'alice', `${i}`.padEnd(300, 'x'));
    expect(quotas.usage().length).toBeLessThanOrEqual(10_000);
  });
});

describe('a producer', () => {
  it('that honours its throttle time stays at the quota rate', async () => {
    const { produce, clock } = withQuotas([{ user: 'alice' }, { producer_byte_rate: 100_000 }]);
    let bytes = 0;
    for (const endMs = clock.monotonic() + 600_000; clock.monotonic() < endMs; bytes += 50_000) {
      await clock.advance(1 + produce(50_000));
    }
    expect(bytes / 600).toBeGreaterThan(95_000);
    expect(bytes / 600).toBeLessThan(110_000);
  });

  it('has its throttle time capped at the INT32 maximum', () => {
    const { produce } = withQuotas([{ user: 'alice' }, { producer_byte_rate: 1 }]);
    expect(produce(100_000_000)).toBe(2_147_483_647);
  });

  it('has its connection paused every time it is throttled; all pauses are counted, but only one is logged', () => {
    const { produce, quotas, pauses, lines } = withQuotas([{ user: 'alice' }, { producer_byte_rate: 100 }]);
    for (const bytes of [1000, 100, 200]) produce(bytes);
    expect(pauses).toEqual([1000, 3000]);
    expect(quotas.usage()).toMatchObject([
      { user: 'alice', clientId: '', rate: 130, throttleMs: 2000, throttledCount: 2 },
    ]);
    expect(lines).toEqual([
      expect.stringContaining('user alice is throttled because it exceeds producer_byte_rate=100'),
    ]);
  });
});

describe('a consumer', () => {
  it('is not charged for a response that it does not receive', () => {
    const { begin, pauses } = withQuotas([{ user: 'alice' }, { consumer_byte_rate: 100 }]);
    expect([800, 500, 200].map((bytes) => begin().mayFetch(bytes))).toEqual([true, false, true]);
    expect(pauses).toEqual([3000]);
  });

  it('still receives a batch that exceeds its quota, and is throttled afterwards', () => {
    const { begin, pauses } = withQuotas([{ user: 'alice' }, { consumer_byte_rate: 100 }]);
    expect([5000, 5000].map((bytes) => begin().mayFetch(bytes))).toEqual([true, false]);
    expect(pauses[0]).toBe(40_000);
  });
});

describe('the request time quota', () => {
  it('counts only time spent on the event loop, and throttles a client for at most one quota window', async () => {
    const { begin, clock } = withQuotas([{ user: 'alice' }, { request_percentage: 1 }]);
    const waiting = begin();
    waiting.suspend();
    await clock.advance(5000);
    expect(waiting.finish(0)).toBe(0);
    // A quota of 1% allows 100 ms of request time in ten seconds.
    const working = begin();
    await clock.advance(105);
    expect(working.finish(0)).toBe(395);
    await clock.advance(100);
    expect(working.finish(0)).toBe(1000);
  });

  it('does not count requests from other nodes', async () => {
    const { begin, clock } = withQuotas([{ user: null }, { request_percentage: 1 }]);
    const request = begin();
    request.exempt();
    await clock.advance(5000);
    request.suspend();
    expect([request.finish(0), begin().finish(0)]).toEqual([0, 0]);
  });
});

describe('partition mutations', () => {
  it('may exceed the quota once, and are then rejected until the token bucket refills', async () => {
    const { begin, clock, pauses } = withQuotas([{ user: 'alice' }, { controller_mutation_rate: 2 }]);
    begin().mutate(30, true);
    expect(() => begin().mutate(1, true)).toThrow(expect.objectContaining({ error: 'THROTTLING_QUOTA_EXCEEDED' }));
    // The token bucket held 22 tokens before the request.
    expect(pauses).toEqual([4000]);
    await clock.advance(4000);
    expect(begin().mayMutate(1)).toBe(true);
  });

  it('from old clients are delayed rather than rejected', () => {
    const { begin, pauses } = withQuotas([{ user: 'alice' }, { controller_mutation_rate: 2 }]);
    for (const partitions of [30, 2]) begin().mutate(partitions, false);
    expect(pauses).toEqual([4000, 5000]);
  });
});

it('connections are counted per IP address, and a quota can identify the address by host name', async () => {
  const { quotas, clock } = withQuotas(
    [{ ip: 'db.example' }, { connection_creation_rate: 1 }],
    [{ ip: null }, { connection_creation_rate: 2 }],
  );
  quotas.usage();
  await clock.advance(0);
  const admitted = (ip: string) =>
    Array.from({ length: 30 }, () => quotas.connectionThrottleMs(ip)).filter((ms) => ms === 0).length;
  expect(['0:0:0:0:0:0:0:1', '10.0.0.1', '10.0.0.2'].map(admitted)).toEqual([10, 20, 20]);
});
