// A small shop to explore in the web console. It runs in memory, on free ports.
import { exec } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { setInterval } from 'node:timers/promises';
import { type ConsumerSubscribeTopic, Kafka, logLevel } from 'kafkajs';
import { startBroker } from 'samsa-kafka';

const broker = await startBroker({
  init: join(import.meta.dirname, 'shop.yaml'),
  configs: { 'http.listeners': 'http://127.0.0.1:0' },
});

await consume('shipping', { topic: 'orders', fromBeginning: true });
// The mistake: without fromBeginning, the existing customers never get a newsletter.
await consume('newsletter', { topic: 'customers' });

console.log(`The console is at ${broker.httpUrl}, and Kafka at ${broker.bootstrapServers}. Press Ctrl-C to stop.`);
console.log('Open the orders topic and click Live. Then look at Schemas and Findings.');
if (process.stdout.isTTY) openInBrowser(`${broker.httpUrl}/#/topics/orders`);

const printed = new Set<string>();
for await (const _ of setInterval(500)) {
  const order = { item: oneOf('tea', 'milk', 'bread'), quantity: randomInt(1, 6) };
  const customer = oneOf('ada', 'bob', 'eve');
  await broker.produce('orders', { key: customer, value: order }, { valueSchema: { subject: 'orders-value' } });

  for (const { code, text, advice, commands } of await broker.findings()) {
    if (printed.has(code)) continue;
    console.log(`\n${text}\n${advice}`);
    for (const { description, command } of commands) console.log(`${description}: ${command}`);
    printed.add(code);
  }
}

async function consume(name: string, subscription: ConsumerSubscribeTopic): Promise<void> {
  const kafka = new Kafka({ clientId: name, brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: name });
  await consumer.connect();
  await consumer.subscribe(subscription);
  await consumer.run({ eachMessage: async () => {} });
}

function oneOf(...choices: string[]): string {
  return choices[randomInt(choices.length)]!;
}

function openInBrowser(url: string): void {
  const openers: Record<string, string> = { darwin: 'open', win32: 'start ""' };
  exec(`${openers[process.platform] ?? 'xdg-open'} "${url}"`);
}
