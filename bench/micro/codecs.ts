/**
 * `node scripts/run.mjs bench/micro/codecs.ts`: decodes and encodes single-partition Produce and Fetch messages. Prints CPU
 * nanoseconds per message, as the median of several rounds.
 */
import { internals, median } from './bundle.ts';

const ROUNDS = 15;
const MESSAGES_A_ROUND = 100_000;

const { codec, messageNamed, NameCache, Reader, Writer } = await internals();
const topicId = 'AQIDBAUGBwgJCgsMDQ4PEA';
const records = Buffer.alloc(400, 7);
const produced = { index: 0, errorCode: 0, baseOffset: 123_456, logAppendTimeMs: -1, logStartOffset: 0 };
const wanted = { partition: 0, fetchOffset: 123_456, logStartOffset: -1, partitionMaxBytes: 1 << 20 };
const found = { partitionIndex: 0, highWatermark: 123_456, abortedTransactions: null, records: [records] };
const messages = [
  ['ProduceRequest', 13, { acks: -1, topicData: [{ topicId, partitionData: [{ index: 0, records }] }] }],
  ['ProduceResponse', 13, { responses: [{ topicId, partitionResponses: [produced] }], nodeEndpoints: [] }],
  ['FetchRequest', 18, { maxWaitMs: 500, minBytes: 1, topics: [{ topicId, partitions: [wanted] }] }],
  ['FetchResponse', 18, { responses: [{ topicId, partitions: [found] }], nodeEndpoints: [] }],
] as const;

console.log('message               read, ns     written, ns');
for (const [name, version, value] of messages) {
  const compiled = codec(messageNamed(name)!, version);
  const writer = new Writer();
  compiled.encode(value, writer);
  const bytes = writer.toBuffer();
  const names = new NameCache();
  const read = cpuNs(() => compiled.decode(new Reader(bytes, 0, bytes.length, names)));
  const written = cpuNs(() => compiled.encode(value, new Writer(128)));
  console.log(`${name.padEnd(20)} ${read.toFixed(0).padStart(8)}        ${written.toFixed(0).padStart(8)}`);
}

function cpuNs(call: () => unknown): number {
  const times = [];
  for (let round = 0; round < ROUNDS; round++) {
    const before = process.cpuUsage();
    for (let n = 0; n < MESSAGES_A_ROUND; n++) call();
    const { user, system } = process.cpuUsage(before);
    times.push(((user + system) * 1000) / MESSAGES_A_ROUND);
  }
  return median(times);
}
