/** What the package does beside the common: as CommonJS in jest's sandbox, without any of Node's flags. */
const { mkdtemp, rm } = require('node:fs/promises');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { startBroker } = require('samsa-kafka');

const HTTP = { 'http.listeners': 'http://127.0.0.1:0' };

/** A broker on a disk, whose long work is done by worker threads. */
async function withDirectory(work, configs = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-jest-'));
  const broker = await startBroker({ storage: { directory }, configs });
  try {
    await work(broker);
  } finally {
    await broker.close();
    await rm(directory, { recursive: true, force: true });
  }
}

test("errors and results belong to the test's own classes, although the code comes from the cache", async () => {
  const broker = await startBroker({ topics: { orders: 1 } });
  expect(await broker.topics()).toBeInstanceOf(Array);
  await expect(broker.createTopic('orders')).rejects.toBeInstanceOf(Error);
  await broker.close();
});

test.each([
  ['samsa-kafka', 'samsa-kafka/queue', 'samsa-kafka/protocol'],
  ['samsa-kafka/protocol', 'samsa-kafka/queue', 'samsa-kafka'],
])('%s, %s and %s export the same KafkaError', (...entries) => {
  jest.isolateModules(() => {
    expect(new Set(entries.map((entry) => require(entry).KafkaError)).size).toBe(1);
  });
});

const workers = () => process.report.getReport().workers.length;

test('compaction runs in a worker thread', () =>
  withDirectory(
    async (broker) => {
      const configs = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01', 'segment.ms': '1000' };
      await broker.createTopic('t', { configs });
      for (let i = 0; i < 50; i++) await broker.produce('t', { key: 'same', value: String(i) });
      // The segment is rolled by the next record after its time.
      await broker.clock.advance(2_000);
      await broker.produce('t', { key: 'other', value: 'last' });
      await broker.waitFor(async () => (await broker.records('t')).length === 2, { timeout: 20_000 });
      expect((await broker.records('t')).map(({ offset }) => offset)).toEqual([49, 50]);
      expect(workers()).toBeGreaterThan(0);
    },
    { 'log.cleaner.backoff.ms': 50 },
  ));

// This is the file's first use of lz4. If the module did not load, the slower fallback would hide that.
test('lz4 is decompressed in WebAssembly', () =>
  withDirectory(async (broker) => {
    const { Instance } = WebAssembly;
    const instantiate = jest.spyOn(WebAssembly, 'Instance').mockImplementation((...args) => new Instance(...args));
    const value = 'order,'.repeat(100);
    await broker.produce('t', { value }, { compression: 'lz4' });
    expect(String((await broker.records('t'))[0].value)).toBe(value);
    expect(instantiate).toHaveReturnedTimes(1);
    instantiate.mockRestore();
  }));

test.each(['gzip', 'snappy', 'lz4', 'zstd'])('a large batch is made anew in %s, in a worker thread', (codec) =>
  withDirectory(async (broker) => {
    await broker.createTopic('t', { configs: { 'compression.type': codec } });
    const values = Array.from({ length: 400 }, (_, i) => `${i}`.padStart(1_000, 'x'));
    await broker.produce('t', values.map((value) => ({ value })));
    expect((await broker.records('t')).map(({ value }) => String(value))).toEqual(values);
    expect(workers()).toBeGreaterThan(0);
  }),
);

test('HTTP is served, its metrics too', async () => {
  const broker = await startBroker({ configs: HTTP });
  try {
    const produced = await fetch(`${broker.httpUrl}/produce`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ topic: 't', value: 'v' }),
    });
    expect(produced.status).toBe(200);
    expect((await broker.records('t')).length).toBe(1);
    for (const path of ['/topics', '/v3/clusters', '/openapi.json', '/docs', '/metrics']) {
      expect([path, (await fetch(`${broker.httpUrl}${path}`)).status]).toEqual([path, 200]);
    }
  } finally {
    await broker.close();
  }
});

test('fake timers leave the broker alone', async () => {
  jest.useFakeTimers({ now: 0 });
  const broker = await startBroker();
  try {
    const beforeMs = broker.clock.now();
    expect(beforeMs).toBeGreaterThan(Date.UTC(2024));
    await broker.produce('t', { value: 'v' });
    await broker.clock.advance(60_000);
    expect(broker.clock.now() - beforeMs).toBeGreaterThanOrEqual(60_000);
    await broker.waitFor(async () => expect(await broker.records('t')).toHaveLength(1), 50_000);
    await broker.reset();
  } finally {
    await broker.close();
    jest.useRealTimers();
  }
});

test('what the program has set OpenTelemetry up with is told', async () => {
  const { trace } = require('@opentelemetry/api');
  const names = [];
  const span = { setAttributes: () => span, setAttribute: () => span, setStatus: () => span, end: () => {} };
  const startSpan = (name) => {
    names.push(name);
    return span;
  };
  trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan }) });
  const broker = await startBroker();
  try {
    await broker.produce('greetings', { value: 'v' });
    expect(names).toContain('send greetings');
  } finally {
    await broker.close();
    trace.disable();
  }
});
