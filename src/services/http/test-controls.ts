/** What tests in other processes may do with their broker. Apart from its routes, so that the package's types need no Fastify. */
export interface TestControls {
  /** The broker's time. */
  readonly clock: { now(): number; advance(ms: number): Promise<void> };
  /** Empties the broker and removes its faults. */
  reset(): Promise<void>;
  /** Throws a `TypeError` with an explanation if the fault is invalid. */
  inject(fault: object): InjectedFault;
  clearFaults(): void;
}

export interface InjectedFault {
  readonly fired: number;
  remove(): void;
}
