import { inParallel } from '../../../common/async/in-parallel.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';

/**
 * Ensures that operations that create or delete a log with the same name run one at a time. Case is ignored, because
 * the disk may ignore it.
 */
export class NameQueue {
  readonly #names = new Semaphore({ perKey: 1 });

  run<T>(name: string, work: () => Promise<T>): Promise<T> {
    return this.#names.run(name.toLowerCase(), work);
  }

  settled(): Promise<void> {
    return this.#names.settled();
  }

  /**
   * Runs `work` for each name, at most `width` at a time. All names are locked immediately, so later work on them
   * waits. Rejects with the first error once all calls have settled.
   */
  async runAll(names: readonly string[], width: number, work: (name: string) => Promise<void>): Promise<void> {
    const queued = names.map((name) => {
      const { promise: ready, resolve: begin } = Promise.withResolvers<void>();
      const done = this.run(name, () => ready.then(() => work(name)));
      return { begin, done };
    });
    await inParallel(queued, width, async ({ begin, done }) => {
      begin();
      await Promise.allSettled([done]);
    });
    await Promise.all(queued.map(({ done }) => done));
  }
}
