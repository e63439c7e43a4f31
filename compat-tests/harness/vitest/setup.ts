/** Runs in each worker, before its suite. */
import { beforeEach } from 'vitest';
import { BrokerProcess } from '../broker-process.ts';
import { cleanUp } from '../cleanup.ts';

// The programs that a suite starts must run as they do for users, without vitest's variables and Node options.
for (const name of Object.keys(process.env)) {
  if (/^(VITEST.*|SAMSA_TEST_COUNTS|TEST|NODE_ENV)$/.test(name)) delete process.env[name];
}
process.execArgv = [];
process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';

beforeEach(({ onTestFailed }) => {
  onTestFailed(() => {
    for (const broker of BrokerProcess.inUse) broker.printLog();
  });
});

// Vitest disconnects when the suite has ended, and when it is interrupted. PID 0 is the worker's process group.
process.once('disconnect', () => {
  cleanUp();
  process.kill(0, 'SIGKILL');
});
