/** Samsa is killed, Apache Kafka changes the logs and is killed too, and Samsa returns to its journal. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { type Broker, startBroker } from '../../harness/broker.ts';

const TOPIC = 'orders';

async function produce({ address }: Broker, values: readonly string[]): Promise<void> {
  const producer = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING, retry: { retries: 20 } }).producer();
  await producer.connect();
  for (const value of values) await producer.send({ topic: TOPIC, messages: [{ value }] });
  await producer.disconnect();
}

export async function staleJournal(home: string): Promise<void> {
  const data = join(home, 'data');
  const directory = join(data, `${TOPIC}-0`);
  const segment = join(directory, `${'0'.repeat(20)}.log`);

  // The first record is too large for the journal, whose entries therefore start in the middle of the segment.
  const samsa = await startBroker({ logDirs: [data] });
  await produce(samsa, ['s'.repeat(200_000), 'second', 'third']);
  await samsa.kill();
  assert.ok(existsSync(join(data, '.samsa-journal')));

  // A follower's truncation has the same effect: Kafka writes other batches where the journal's were.
  truncateSync(segment, 0);
  const kafka = await startBroker({ kind: 'kafka', logDirs: [data] });
  await produce(kafka, ['k'.repeat(300_000), 'last']);
  await kafka.kill();
  const ofKafka = readFileSync(segment);

  const back = await startBroker({ logDirs: [data] });
  await back.close();
  assert.ok(readFileSync(segment).equals(ofKafka), "Samsa has changed Kafka's segment");
  assert.deepEqual(
    [...readdirSync(data), ...readdirSync(directory)].filter((name) => /salvage|journal|damaged/.test(name)),
    [],
  );
}
