/** What the runs without faults show about an application. The plan follows from it. */
import type { Delivery } from '../input/input.ts';
import type { StepCount } from '../run/history.ts';
import type { CallProfile } from './calls.ts';

/** What the application does, and what the platform can do to it. */
export interface Profile {
  readonly steps: readonly StepCount[];
  /** Whether processes can be paused or shut down gracefully. False on Windows. */
  readonly signals: boolean;
  readonly group: boolean;
  readonly commits: boolean;
  /** Whether its input includes records, and driven requests. */
  readonly records: boolean;
  readonly requests: boolean;
  /** Whether its input has JSON objects, and whether it is large. */
  readonly json: boolean;
  readonly backlog: boolean;
  /** The other ways in which its records can arrive, each with its number of waves. */
  readonly deliveries: ReadonlyMap<Delivery, number>;
  /** Whether some input topic has no tombstone among its declared records. */
  readonly lacksTombstones: boolean;
  readonly cluster: boolean;
  readonly dependencies: readonly DependencyProfile[];
}

/** A database has no distinct calls, because its protocol is not parsed. */
export interface DependencyProfile extends CallProfile {
  readonly port: number;
  readonly isApi: boolean;
  /** Whether the application's writes to it are an output. */
  readonly hasWrites: boolean;
}
