/**
 * Has Apache Kafka write data directories in several different ways. Started on each directory, Samsa must serve the
 * same data as Apache Kafka serves from a copy of it.
 */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { startBroker } from '../../harness/broker.ts';
import { loggingJvm } from '../../harness/java/jvm.ts';
import { compare } from './compare.ts';
import { dumpOfKafka } from './kafka-on-samsa.ts';
import { fill } from './programs.ts';
import { dumpOfSamsa } from './samsa-on-kafka.ts';

interface Variant {
  /** The signal that ends each run of the broker. Every run adds data. */
  readonly lives: NodeJS.Signals[];
  readonly dirs?: number;
}

/** The ways in which Apache Kafka writes the directory. */
export const variants: Record<string, Variant> = {
  'after a graceful shutdown': { lives: ['SIGTERM'] },
  'after a kill': { lives: ['SIGKILL'] },
  'split across three log.dirs': { lives: ['SIGTERM', 'SIGTERM'], dirs: 3 },
  'after many restarts': { lives: ['SIGTERM', 'SIGKILL', 'SIGTERM', 'SIGKILL', 'SIGKILL', 'SIGTERM'] },
};

const busy = ['log.cleaner.backoff.ms=300', 'offsets.topic.num.partitions=5', 'transaction.state.log.num.partitions=3'];

/**
 * Has Apache Kafka write one variant of the data directory. Then starts Samsa and Apache Kafka on separate copies of
 * it, and compares the data that they serve.
 */
export async function variant(home: string, { lives, dirs = 1 }: Variant, seed: number) {
  const names = Array.from({ length: dirs }, (_, at) => `data-${at}`);
  const logDirs = names.map((name) => join(home, 'made', name));
  for (const [life, end] of lives.entries()) {
    const kafka = await startBroker({ kind: 'kafka', logDirs, settings: busy, java: loggingJvm });
    try {
      await fill(kafka.address, seed + life, { more: life > 0 });
    } finally {
      if (end === 'SIGKILL') await kafka.kill();
      else await kafka.stop();
    }
  }
  for (const copy of ['kafka', 'samsa']) {
    cpSync(join(home, 'made'), join(home, copy), { recursive: true, preserveTimestamps: true });
  }
  // Allow any warning, because Apache Kafka is reading a directory that it wrote itself.
  const kafka = await dumpOfKafka(
    names.map((name) => join(home, 'kafka', name)),
    [/./],
  );
  const samsa = await dumpOfSamsa(names.map((name) => join(home, 'samsa', name)));
  return compare(kafka, samsa);
}
