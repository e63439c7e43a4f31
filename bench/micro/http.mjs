/** Measures HTTP produce throughput in batches, the latency of single records, and their effect on the Kafka protocol. */
import assert from 'node:assert/strict';
import autocannon from 'autocannon';
import { paced } from '../../compat-tests/features/http/paced.mjs';
import { startSamsaWithHttp } from '../../compat-tests/harness/broker.ts';
import { median } from './internals.mjs';

const batch = 100;
const valueBytes = 100;
const loadS = 8;
const warmUpS = Math.ceil(loadS / 3);
const binaryPerSecond = 500;
const binaryS = Math.ceil(loadS / 3);
const latencyRounds = 3;

const { Raw } = await import('../../compat-tests/harness/raw/connection.ts');
const { buildBatch } = await import('samsa-kafka/protocol');

const broker = await startSamsaWithHttp();
const { url } = broker;
try {
  const records = Array.from({ length: batch }, (_, i) => ({ key: `k${i}`, value: 'v'.repeat(valueBytes) }));
  const batches = produce({ topic: 'batches', records });
  await autocannon({ ...batches, connections: 8, duration: warmUpS });
  const many = await autocannon({ ...batches, connections: 8, duration: loadS });
  const perSecond = Math.round((many['2xx'] * batch) / many.duration);
  console.log(`${perSecond} records/s in batches of ${batch}`);

  const body = JSON.stringify({ topic: 'singles', key: 'k', value: 'v'.repeat(valueBytes) });
  const singles = { port: new URL(url).port, path: '/produce', body, perSecond: 500 };
  await paced({ ...singles, seconds: warmUpS });
  const one = await paced({ ...singles, seconds: loadS });
  assert.equal(one.failed, 0);
  const [p50, p99, max] = [one.p50, one.p99, one.max].map((ms) => ms.toFixed(1));
  console.log(`single produces, 500 per second: p50 ${p50} ms, p99 ${p99} ms, longest ${max} ms`);

  // Measures Kafka protocol latency alternately with and without the single-record HTTP load, and takes the medians.
  const rounds = [];
  for (let round = 0; round < latencyRounds; round++) {
    const alone = await binaryLatency();
    const [beside] = await Promise.all([binaryLatency(), paced({ ...singles, seconds: binaryS })]);
    rounds.push({ alone, beside });
  }
  const shown = (side, at) => median(rounds.map((round) => round[side][at]));
  const [p50Alone, p50Beside] = [shown('alone', 'p50'), shown('beside', 'p50')];
  const [p99Alone, p99Beside] = [shown('alone', 'p99'), shown('beside', 'p99')].map((ms) => ms.toFixed(2));
  console.log(
    `binary Produce, 500 per second, alone and beside HTTP: p50 ${p50Alone.toFixed(2)} and ${p50Beside.toFixed(2)} ms, ` +
      `p99 ${p99Alone} and ${p99Beside} ms`,
  );
} finally {
  await broker.stop();
}

/** The latency of sequential requests at a steady rate on a Kafka protocol connection. */
async function binaryLatency() {
  const raw = await Raw.connect(broker.address);
  const record = { timestamp: Date.now(), key: Buffer.from('k'), value: Buffer.alloc(valueBytes) };
  const partitionData = [{ index: 0, records: buildBatch([record]) }];
  const request = { acks: -1, timeoutMs: 5000, topicData: [{ name: 'singles', partitionData }] };
  const latencies = [];
  const startMs = performance.now();
  for (let sent = 0; sent < binaryPerSecond * binaryS; sent++) {
    const dueMs = startMs + (sent * 1000) / binaryPerSecond;
    await new Promise((resolve) => setTimeout(resolve, dueMs - performance.now()));
    const sentMs = performance.now();
    await raw.request('Produce', 9, request);
    latencies.push(performance.now() - sentMs);
  }
  raw.close();
  latencies.sort((a, b) => a - b);
  const at = (share) => latencies[Math.floor(latencies.length * share)];
  return { p50: at(0.5), p99: at(0.99) };
}

function produce(body) {
  return {
    url: `${url}/produce`,
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
}
