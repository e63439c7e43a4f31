/** Runs `work` again after each call, one run at a time. Calls during a run are combined into one. */
export class Coalesced {
  readonly #work: () => Promise<void>;
  #isWanted = false;
  #isUnderWay = false;

  /** @param work must not reject */
  constructor(work: () => Promise<void>) {
    this.#work = work;
  }

  request(): void {
    this.#isWanted = true;
    if (!this.#isUnderWay) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isUnderWay = true;
    while (this.#isWanted) {
      this.#isWanted = false;
      await this.#work();
    }
    this.#isUnderWay = false;
  }
}
