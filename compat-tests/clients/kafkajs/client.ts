/** The kafkajs program of `../clients.ts`. It has no scenarios, because those of kafkajs run in vitest's own process. */
import kafkajs from 'kafkajs';
import { serve } from '../../harness/service.ts';
import { registerCodecs } from './codecs.ts';
import { consumeRecords, produceRecords } from './operations.ts';

await registerCodecs();
const kafka = new kafkajs.Kafka({
  clientId: 'compat-kafkajs',
  brokers: [process.argv[3]!],
  logLevel: kafkajs.logLevel.WARN,
});
await serve({ produce: (topic) => produceRecords(kafka, topic), consume: (topic) => consumeRecords(kafka, topic) });
