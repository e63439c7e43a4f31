/**
 * Each client library has a program in its own language, which takes the arguments `client ADDRESS`. It is a service
 * (`harness/service.ts`) with these commands:
 *
 * - `list` responds with the names of its scenarios, separated by tabs, and `run NAME` runs one.
 * - `produce TOPIC` creates a topic and writes the records of `records.ts`. The name ends in the codec: `orders.lz4`.
 * - `consume TOPIC` reads and verifies these records.
 */
import { type Command, typescript } from '../harness/commands.ts';
import { folder, goBuild, pythonWith } from '../harness/install.ts';
import { archiveClasses, compileJava, quickJvm } from '../harness/java/jvm.ts';
import { type Service, startService } from '../harness/service.ts';

/** The class path of the Java client's programs. */
export const javaClassPath = (): string =>
  compileJava('clients/java', ['Client', 'Records', 'Scenarios', 'Transactions']);

const python = (path: string): Command => [pythonWith(path), folder(path, 'client.py')];

const installers = {
  kafkajs: () => typescript(folder('clients/kafkajs/client.ts')),
  java() {
    archiveClasses();
    return ['java', ...quickJvm, '-cp', javaClassPath(), 'Client'];
  },
  librdkafka: () => python('clients/librdkafka'),
  'franz-go': () => [goBuild('clients/franz-go')],
  sarama: () => [goBuild('clients/sarama')],
  'kafka-python': () => python('clients/kafka-python'),
  aiokafka: () => python('clients/aiokafka'),
  platformatic: () => typescript(folder('clients/platformatic/client.ts')),
} satisfies Record<string, () => Command>;

export type ClientName = keyof typeof installers;
export const CLIENTS = Object.keys(installers) as ClientName[];

/** Installs a client, and starts its program. */
export function startClient(name: ClientName, address: string): Service {
  return startService(name, [...installers[name](), 'client', address]);
}

/** Runs commands in a new process of a client's program. */
export async function runClient(name: ClientName, address: string, ...commands: string[]): Promise<void> {
  const client = startClient(name, address);
  try {
    for (const command of commands) await client.ask(command);
  } finally {
    client.kill();
  }
}
