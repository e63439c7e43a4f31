import { folder, goBuild, javaClassPath, pythonWith } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';

/** The command that starts each client's test program. The broker address is appended as the last argument. */
export const programs = {
  java: () => ['java', ...quickJvm, '-cp', javaClassPath(), 'Transactions'],
  librdkafka: () => [pythonWith('clients/librdkafka'), folder('clients/librdkafka', 'transactions.py')],
  'franz-go': () => [goBuild('clients/franz-go'), 'transactions'],
  sarama: () => [goBuild('clients/sarama'), 'transactions'],
  aiokafka: () => [pythonWith('clients/aiokafka'), folder('clients/aiokafka', 'transactions.py')],
  kafkajs: () => [process.execPath, folder('clients/kafkajs', 'transactions.mjs')],
};
