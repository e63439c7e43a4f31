import { describe, expect, it } from 'vitest';
import { AppendPipeline } from '../../src/broker/coordinator/runtime/append-pipeline.ts';
import { catchBug, replace } from './planted-bug.ts';
import { runScheduler } from './scheduler/run-scheduler.ts';
import { runShareGroup } from './share/run-share-group.ts';
import { runTransactions } from './transactions/run-transactions.ts';

type Pipeline = typeof AppendPipeline.prototype;

/** Makes a coordinator respond as soon as it has queued the records of an operation with this name. */
function respondEarly(name: string): () => void {
  return replace(
    AppendPipeline.prototype,
    'append',
    (append) =>
      function (this: Pipeline, decision, completion, producer) {
        append.call(this, decision, completion, producer);
        if (completion.name === name) completion.complete(null);
      },
  );
}

function confirmMarkersEarly(): () => void {
  return replace(
    AppendPipeline.prototype,
    'endTransaction',
    (endTransaction) =>
      function (this: Pipeline, end, completion) {
        endTransaction.call(this, end, completion);
        completion.complete(null);
      },
  );
}

describe.skipIf(process.env.SEED !== undefined)('the first seed of a simulation detects an early response', () => {
  it.each([
    ['commit-offsets', runTransactions],
    ['end-transaction', runTransactions],
    ['write-state', runShareGroup],
    ['schedule', runScheduler],
  ])('to %s', async (name, run: (seed: number) => Promise<unknown>) => {
    const found = await catchBug({ plant: () => respondEarly(name), run, violation: /early response/ }, [1]);
    expect(found).toContain(name);
  });

  it('to a transaction marker', async () => {
    const bug = { plant: confirmMarkersEarly, run: runTransactions, violation: /early response/ };
    expect(await catchBug(bug, [1])).toContain('a transaction marker');
  });
});
