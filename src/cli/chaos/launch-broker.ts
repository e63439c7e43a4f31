/** Starts the brokers of `samsa chaos`: test mode inside this process, so that none can be left behind. */
import { EventEmitter, once } from 'node:events';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { type Setup, UntestableError } from '../../chaos/options.ts';
import { TestBroker } from '../../chaos/test-broker.ts';
import { runTestMode } from '../test-mode/test-mode.ts';

/** Test mode ends an idle fetch after 50 ms. Runs are mostly idle, so a longer wait saves much of their CPU time. */
const DEFAULTS = ['samsa.fetch.max.wait.ms=250'];

export const launchBroker: Setup['launchBroker'] = async ({ port, set = [], brokers, kafkaVersion }, init) => {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const signals = Object.assign(new EventEmitter(), { exit: () => {} });
  const host = { env: {}, parentPid: 0, stdout, stderr, signals };
  const exited = runTestMode({ ...host, init, port, set, defaults: DEFAULTS, brokers, kafkaVersion });
  const line = await Promise.race([once(stdout, 'data'), exited]);
  if (typeof line === 'number') {
    const reason = await text(stderr.end());
    throw new UntestableError(`the broker did not start: ${reason.replace(/^samsa: /m, '').trim()}`);
  }
  stderr.resume();
  return new TestBroker(JSON.parse(String(line)), () => {
    signals.emit('SIGTERM');
    return exited;
  });
};
