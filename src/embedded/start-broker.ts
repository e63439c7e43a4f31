import type { EmbeddedBroker } from './embedded-broker.ts';
import { launchBroker, type StartBrokerOptions } from './launch-broker.ts';
import { checkStartOptions } from './start-options.ts';

export type { StartBrokerOptions };

/**
 * Starts a broker in this process, in memory by default. Resolves when it is ready for clients. Rejects with a
 * `ConfigError` for invalid configs.
 *
 * The broker shares this process's event loop, so a blocking call that needs it deadlocks: `commitMessageSync` in
 * node-rdkafka or Confluent's client, or `execSync` of a script that uses Kafka. For such code, run
 * `samsa start --test` in its own process.
 * @example
 * await using broker = await startBroker({ topics: { orders: 3 } });
 * console.log(broker.bootstrapServers);
 */
export async function startBroker(options: StartBrokerOptions = {}): Promise<EmbeddedBroker> {
  checkStartOptions('startBroker', options, ['storage', 'port']);
  return launchBroker(options);
}
