import type { Run } from '../run/run.ts';

export const FOREVER = Number.MAX_SAFE_INTEGER;

/** A set of faults that are installed in the broker, and wait for a matching request from the application. */
export class Trap {
  readonly #run: Run;
  readonly #ids: readonly number[];

  static async set(run: Run, faults: readonly object[]): Promise<Trap> {
    const ids: number[] = [];
    for (const fault of faults) {
      ids.push((await run.broker.call<{ id: number }>('POST', '/faults', { ...fault, optional: true })).id);
    }
    return new Trap(run, ids);
  }

  private constructor(run: Run, ids: readonly number[]) {
    this.#run = run;
    this.#ids = ids;
  }

  readonly hasFired = async (): Promise<boolean> => {
    for (const id of this.#ids) if (await this.#hasFired(id)) return true;
    return false;
  };

  /** Resolves to true as soon as a fault fires, or to false when the broker stops. */
  whenFired(): Promise<boolean> {
    const waits = this.#ids.map((id) => this.#run.broker.call('POST', `/faults/${id}/wait`, { timeoutMs: FOREVER }));
    return Promise.any(waits).then(
      () => true,
      () => false,
    );
  }

  async #hasFired(id: number): Promise<boolean> {
    return (await this.#run.broker.call<{ fired: number }>('GET', `/faults/${id}`)).fired > 0;
  }

  /** Removes the faults that have not fired. Held requests stay held. */
  async disarm(): Promise<void> {
    for (const id of this.#ids) if (!(await this.#hasFired(id))) await this.#run.broker.call('DELETE', `/faults/${id}`);
  }

  /** Lets the held requests proceed. */
  async remove(): Promise<void> {
    for (const id of this.#ids) await this.#run.broker.call('DELETE', `/faults/${id}`);
  }

  /** Drops the held requests, which the broker then never applies. */
  async drop(): Promise<void> {
    for (const id of this.#ids) await this.#run.broker.call('POST', `/faults/${id}/release`, { disconnect: true });
    await this.remove();
  }
}
