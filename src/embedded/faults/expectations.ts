import type { ActiveFault } from './active-fault.ts';

/** Thrown when a test did not meet the faults that it injected. */
export class UnmetFaultsError extends Error {
  override readonly name = 'UnmetFaultsError';
  readonly code = 'UNMET_FAULTS';
}

/** Tracks the faults that must fire, because a test whose fault never fired has tested nothing. */
export class Expectations {
  readonly #expected = new Set<ActiveFault>();
  /** The first failure of each callback. */
  readonly #failures = new Map<ActiveFault, unknown>();
  /** The failures of methods such as `rebalance`, if their callers did not wait for the effect. */
  readonly #lateFailures: Error[] = [];

  add(active: ActiveFault): void {
    if (active.fault.optional !== true) this.#expected.add(active);
  }

  callbackFailed(active: ActiveFault, failure: unknown): void {
    if (!this.#failures.has(active)) this.#failures.set(active, failure);
  }

  controlFailed(failure: Error): void {
    this.#lateFailures.push(failure);
  }

  verify(): void {
    const problem = this.#takeProblem();
    if (problem !== undefined) throw problem;
  }

  /** Verifies the faults injected so far, but only after `cleanUp`, so that the broker is usable or closed either way. */
  async verifyAfter(cleanUp: () => Promise<void>): Promise<void> {
    const problem = this.#takeProblem();
    await cleanUp();
    if (problem !== undefined) throw problem;
  }

  #takeProblem(): UnmetFaultsError | undefined {
    const unfired = [...this.#expected].filter(({ fired }) => fired === 0);
    const failures = [...this.#failures];
    this.#expected.clear();
    this.#failures.clear();
    const lines = [
      ...this.#lateFailures.splice(0).map(({ message }) => message),
      ...failures.map(([active, failure]) => `the callback of ${active} failed: ${failure}`),
      ...unfired.map((active) => `${active} never fired. ${active.whyNotFired()}`),
    ];
    if (unfired.length > 0) lines.push('Correct the fault, or mark it as optional if it need not fire.');
    return lines.length === 0 ? undefined : new UnmetFaultsError(lines.join('\n'), { cause: failures[0]?.[1] });
  }
}
