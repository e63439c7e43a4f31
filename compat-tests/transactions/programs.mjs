import { quickJvm } from '../support/jvm.mjs';
import { folder, goBuild, javaClassPath, pythonWith } from '../support/tools.mjs';

/** The command that starts each client's test program. The broker address is appended as the last argument. */
export const programs = {
  java: () => ['java', ...quickJvm, '-cp', javaClassPath(), 'Transactions'],
  librdkafka: () => [pythonWith('librdkafka'), folder('librdkafka', 'transactions.py')],
  'franz-go': () => [goBuild('franz-go'), 'transactions'],
  sarama: () => [goBuild('sarama'), 'transactions'],
  aiokafka: () => [pythonWith('aiokafka'), folder('aiokafka', 'transactions.py')],
  kafkajs: () => [process.execPath, folder('kafkajs', 'transactions.mjs')],
};
