import { inParallel } from '../in-parallel.ts';

/** Runs the creations and deletions of logs. Those of the same name run one after another. */
export class NameQueue {
  /** The latest work for each name. The next one waits for it. */
  readonly #latest = new Map<string, Promise<unknown>>();

  run<T>(name: string, work: () => Promise<T>): Promise<T> {
    const before = this.#latest.get(name);
    const latest = before === undefined ? work() : before.then(work, work);
    this.#latest.set(name, latest);
    const forget = (): void => {
      if (this.#latest.get(name) === latest) this.#latest.delete(name);
    };
    latest.then(forget, forget);
    return latest;
  }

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

  /** Resolves when all work that is queued now has ended. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#latest.values());
  }
}
