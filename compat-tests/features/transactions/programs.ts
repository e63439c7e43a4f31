import { javaClassPath } from '../../clients/clients.ts';
import { type Command, typescript } from '../../harness/commands.ts';
import { folder, goBuild, pythonWith } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';

/** The command that starts each client's test program. The broker address is appended as the last argument. */
export const programs = {
  java: () => ['java', ...quickJvm, '-cp', javaClassPath(), 'Transactions'],
  librdkafka: () => [pythonWith('clients/librdkafka'), folder('clients/librdkafka', 'transactions.py')],
  'franz-go': () => [goBuild('clients/franz-go'), 'transactions'],
  sarama: () => [goBuild('clients/sarama'), 'transactions'],
  'kafka-python': () => [pythonWith('clients/kafka-python'), folder('clients/kafka-python', 'transactions.py')],
  aiokafka: () => [pythonWith('clients/aiokafka'), folder('clients/aiokafka', 'transactions.py')],
  platformatic: () => typescript(folder('clients/platformatic/transactions.ts')),
  kafkajs: () => typescript(folder('clients/kafkajs/transactions.ts')),
} satisfies Record<string, () => Command>;
