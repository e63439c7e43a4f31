/** Measures HTTP produce throughput in batches, the latency of single records, and their effect on the Kafka protocol. */
import assert from 'node:assert/strict';
import autocannon from 'autocannon';
import { buildBatch } from 'samsa-kafka/protocol';
import { paced } from '../../compat-tests/features/http/paced.ts';
import { startBroker } from '../../compat-tests/harness/broker.ts';
import { Raw } from '../../compat-tests/harness/raw/connection.ts';
import { median } from './bundle.ts';

const batch = 100;
const valueBytes = 100;
const loadS = 8;
const warmUpS = Math.ceil(loadS / 3);
const binaryPerSecond = 500;
const binaryS = Math.ceil(loadS / 3);
const latencyRounds = 3;

const broker = await startBroker({ http: true });
const { url } = broker;
try {
  const records = Array.from({ length: batch }, (_, i) => ({ key: `k${i}`, value: 'v'.repeat(valueBytes) }));
  const batches = produce({ topic: 'batches', records });
  await autocannon({ ...batches, connections: 8, duration: warmUpS });
  const many = await autocannon({ ...batches, connections: 8, duration: loadS });
  const perSecond = Math.round((many['2xx'] * batch) / many.duration);
  console.log(`${perSecond} records/s in batches of ${batch}`);

  const body = JSON.stringify({ topic: 'singles', key: 'k', value: 'v'.repeat(valueBytes) });
  const singles = { port: Number(new URL(url).port), path: '/produce', body, perSecond: 500 };
  await paced({ ...singles, seconds: warmUpS });
  const one = await paced({ ...singles, seconds: loadS });
  assert.equal(one.failed, 0);
  const [p50, p99, max] = [one.p50, one.p99, one.max].map((ms) => ms.toFixed(1));
  console.log(`single produces, 500 per second: p50 ${p50} ms, p99 ${p99} ms, longest ${max} ms`);

  // Measures Kafka protocol latency alternately with and without the single-record HTTP load, and takes the medians.
  const rounds: Record<'alone' | 'beside', { p50: number; p99: number }>[] = [];
  for (let round = 0; round < latencyRounds; round++) {
    const alone = await binaryLatency();
    const [beside] = await Promise.all([binaryLatency(), paced({ ...singles, seconds: binaryS })]);
    rounds.push({ alone, beside });
  }
  const shown = (side: 'alone' | 'beside', at: 'p50' | 'p99') => median(rounds.map((round) => round[side][at]));
  const p50Alone = shown('alone', 'p50');
  const p50Beside = shown('beside', 'p50');
  const [p99Alone, p99Beside] = [shown('alone', 'p99'), shown('beside', 'p99')].map((ms) => ms.toFixed(2));
  console.log(
    `binary Produce, 500 per second, alone and beside HTTP: p50 ${p50Alone.toFixed(2)} and ${p50Beside.toFixed(2)} ms, ` +
      `p99 ${p99Alone} and ${p99Beside} ms`,
  );
} finally {
  await broker.close();
}

/** The latency of sequential requests at a steady rate on a Kafka protocol connection. */
async function binaryLatency() {
  const raw = await Raw.connect(broker.address);
  const record = { timestamp: Date.now(), key: Buffer.from('k'), value: Buffer.alloc(valueBytes) };
  const partitionData = [{ index: 0, records: buildBatch([record]) }];
  const request = { acks: -1, timeoutMs: 5000, topicData: [{ name: 'singles', partitionData }] };
  const latencies: number[] = [];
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
  const at = (share: number) => latencies[Math.floor(latencies.length * share)]!;
  return { p50: at(0.5), p99: at(0.99) };
}

function produce(body: object) {
  return {
    url: `${url}/produce`,
    method: 'POST' as const,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
}
