/**
 * The kafkajs program of `../clients.ts`. The scenarios of kafkajs run in vitest's own process, so `run` has only the
 * one that the `slow-link` suite needs.
 */
import kafkajs from 'kafkajs';
import { serve } from '../../harness/service.ts';
import { registerCodecs } from './codecs.ts';
import { consumeRecords, produceRecords, produceToUnknownTopic } from './operations.ts';

await registerCodecs();
const kafka = new kafkajs.Kafka({
  clientId: 'compat-kafkajs',
  brokers: [process.argv[3]!],
  logLevel: kafkajs.logLevel.WARN,
});
await serve({
  run: () => produceToUnknownTopic(kafka),
  produce: (topic) => produceRecords(kafka, topic),
  consume: (topic) => consumeRecords(kafka, topic),
});
