/** The applications of the `chaos` suite: the same billing service in three clients, each with and without a bug. */

import { chaosClassPath, chaosStreamsClassPath, folder, pythonWith } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';

/** The keys of the records in orders.yaml. */
export const ORDERS = Array.from({ length: 8 }, (_, index) => `order-${index + 1}`);

/**
 * For each design, what its buggy version does wrong, and the `problem` that must be reported. `judge` is how a user
 * would state the expected result; it says nothing about faults. `only` lists the clients of each version, if not all.
 */
export const designs = {
  'commit-first': { bug: 'commits before processing', problem: 'lost' },
  'worker-pool': { bug: 'auto-commits with a worker pool', problem: 'lost' },
  'no-flush': { bug: 'does not flush before committing', problem: 'lost' },
  'no-flush-on-exit': { bug: 'does not flush before exiting', problem: 'lost' },
  'swallowed-error': { bug: 'only logs a failed send', problem: 'lost' },
  // The database is a directory with one file per row. The fixed version names the file after the order.
  database: { bug: 'writes to a database without idempotence', problem: 'check-failed', judge: 'check' },
  'outside-transaction': {
    bug: 'commits offsets outside the transaction',
    problem: 'duplicated',
    judge: 'exactly-once',
  },
  // The commit does not block, so the application works on until the signal arrives.
  'async-commit': {
    bug: 'commits asynchronously before a fast database write',
    problem: 'check-failed',
    judge: 'check',
    only: { buggy: ['librdkafka'], fixed: ['librdkafka'] },
  },
  // Both take a new transactional ID at each start. That is correct if the offsets are sent with the group's generation
  // (KIP-447), which kafkajs cannot do.
  'unique-id': {
    bug: 'does not fence its old instance',
    problem: 'duplicated',
    judge: 'exactly-once',
    only: { buggy: ['kafkajs'], fixed: ['librdkafka'] },
  },
};

/** For each client, the command that takes a design and `buggy` or `fixed`. */
export const clients = {
  librdkafka: () => [pythonWith('clients/librdkafka'), folder('diagnostics/chaos', 'billing.py')],
  kafkajs: () => [process.execPath, folder('diagnostics/chaos', 'billing.mjs')],
  java: () => ['java', ...quickJvm, '-cp', chaosClassPath(), 'Billing'],
};

export const streams = () => ['java', ...quickJvm, '-cp', chaosStreamsClassPath(), 'Sales'];
