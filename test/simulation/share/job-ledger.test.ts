/** The ledger's excuses cover what a fault can cause, and no more. */
import { expect, test } from 'vitest';
import { JobLedger } from './job-ledger.ts';

const EMPTY = { waiting: 0, active: 0, delayed: 0, dead: 0 };

function ledgerWithJob() {
  const ledger = new JobLedger();
  const value = ledger.add('succeeds later');
  const job = Object.assign(ledger.delivered(value), { mayBeMoving: true, wasRetried: true });
  return { ledger, value, job };
}

test.each(['completed', 'discarded'] as const)('no fault excuses a second series of a job that is %s', (state) => {
  const { ledger, value, job } = ledgerWithJob();
  job.state = state;
  expect(() => ledger.delivered(value)).toThrow(`runs although it is ${state}`);
  expect(() => ledger.check([{ id: '0:0', value }], { ...EMPTY, dead: 1 })).toThrow(`is ${state} and a dead letter`);
});

test('a fault does not excuse counting a rejected job as waiting and dead', () => {
  const ledger = new JobLedger();
  const value = ledger.add('is rejected');
  ledger.delivered(value).mayBeMoving = true;
  const counts = { ...EMPTY, waiting: 1, dead: 1 };
  expect(() => ledger.check([{ id: '0:0', value }], counts)).toThrow('at most 0 unfinished jobs are counted as 1');
});

test('a fault excuses counting twice only the jobs that it could have interrupted', () => {
  const { ledger } = ledgerWithJob();
  ledger.add('succeeds');
  ledger.check([], { ...EMPTY, waiting: 3 });
  expect(() => ledger.check([], { ...EMPTY, waiting: 4 })).toThrow('at most 3 unfinished jobs are counted as 4');
});
