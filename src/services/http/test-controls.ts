/**
 * The broker controls available to out-of-process tests. Kept separate from the routes, so that the package's types do
 * not depend on Fastify.
 */
export interface TestControls {
  readonly clock: { now(): number; advance(ms: number): Promise<void> };
  /** Deletes all broker data and removes the injected faults. */
  reset(): Promise<void>;
  /** Throws a `TypeError` with an explanation if the fault is invalid. */
  inject(fault: object): InjectedFault;
  clearFaults(): void;
}

export interface InjectedFault {
  readonly fired: number;
  remove(): void;
}
