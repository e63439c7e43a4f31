/**
 * The Java, librdkafka and franz-go share consumers behave the same on Samsa and on Apache Kafka: `npm run test:compat
 * -- share-clients --full`.
 *
 *   --brokers samsa,kafka   selects brokers
 *   --clients java,…        selects clients
 *   --only TEXT             the scenarios whose name contains TEXT
 */
import { parseArgs } from 'node:util';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { clientNames, startClient } from './workers.mjs';

const { values: options } = parseArgs({
  options: {
    brokers: { type: 'string', default: 'samsa,kafka' },
    clients: { type: 'string', default: clientNames.join() },
    only: { type: 'string', default: '' },
  },
});

// These modules depend on the build output, so they are imported dynamically once the build has finished.
const { quickSettings } = await import('./queue.mjs');
const { notFor, runScenarios } = await import('./scenarios.mjs');

for (const kind of options.brokers.split(',')) {
  const broker = await { samsa: startSamsa, kafka: startKafka }[kind]({ settings: quickSettings });
  try {
    const runs = options.clients.split(',').map(async (name) => {
      const client = startClient(name, broker.address);
      const how = { skipped: notFor[name], only: options.only };
      if (await runScenarios(`${name} with ${kind}`, client, broker.address, how).finally(client.end))
        process.exitCode = 1;
    });
    await Promise.all(runs);
  } finally {
    await broker.stop();
  }
}
