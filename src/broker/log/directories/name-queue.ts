import { KeyedMutex } from '../../../common/async/mutex.ts';
import { inParallel } from '../in-parallel.ts';

/** Runs the creations and deletions of logs. Those of the same name run one after another. */
export class NameQueue extends KeyedMutex {
  /**
   * Queues work for many names now, so that later work for any of them waits, but runs only `width` at a time. Rejects with
   * the first failure when all have run.
   */
  async runAll(names: readonly string[], width: number, work: (name: string) => Promise<void>): Promise<void> {
    const queued = names.map((name) => {
      let begin = (): void => {};
      const turn = new Promise<void>((resolve) => {
        begin = resolve;
      });
      const done = this.run(name, () => turn.then(() => work(name)));
      return { begin, done };
    });
    await inParallel(queued, width, async ({ begin, done }) => {
      begin();
      await Promise.allSettled([done]);
    });
    await Promise.all(queued.map(({ done }) => done));
  }
}
