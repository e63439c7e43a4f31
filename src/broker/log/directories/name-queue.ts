import { KeyedMutex } from '../../../common/async/mutex.ts';
import { inParallel } from '../in-parallel.ts';

/** Serializes the creation and deletion of logs with the same name. */
export class NameQueue extends KeyedMutex {
  /**
   * Queues work for all names immediately, so that later work for any of them waits, but runs only `width` at a time.
   * Once all have settled, rejects with the first error.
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
