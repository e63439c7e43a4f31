/** Embeds a broker and prints its port. Then reads the topic named on stdin, and prints the result. */
import { createInterface } from 'node:readline';
import { startBroker } from '../../../dist/index.js';

const broker = await startBroker();
console.log(`at ${broker.bootstrapServers}`);
for await (const topic of createInterface({ input: process.stdin })) {
  let count = 0;
  try {
    for await (const _ of broker.stream(topic)) if (++count === 100_000 || topic !== 'tiny') break;
    count += (await broker.consume(topic, { maxMessages: 100_000 })).length;
    console.log(`read ${count} messages`);
  } catch (error) {
    console.log(`read ${error.error ?? error}`);
  }
}
await broker.close();
