/**
 * A change by an operator, in the form that the CLI, HTTP and the console all preview and apply. Plans are not stored: a
 * confirmed change is prepared again, and runs only if its plan has the confirmed ID (ADR 0063).
 */
import { createHash } from 'node:crypto';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Move } from '../balancer/layout.ts';

export interface Change<Details = object, Result = Details> {
  /**
   * Validates and plans the change, and changes nothing. It is optional before `apply`, because it can need a further
   * permission or an available leader.
   */
  preview(): Promise<Details & { readonly plan: Plan }>;
  /** @param cluster may be another client than the one that prepared the change, whose connection can be closed by now */
  apply(cluster: Cluster, run: Run): Promise<Result>;
}

export interface Run {
  /** Aborting cancels the ongoing reassignments. The change then rejects with the reason, and a rerun resumes it. */
  readonly signal: AbortSignal;
  readonly onEvent: (event: RunEvent) => void;
}

export type RunEvent =
  | { readonly type: 'step'; readonly text: string }
  | { readonly type: 'finding'; readonly finding: Finding }
  | { readonly type: 'plan'; readonly moves: readonly Move[] }
  | {
      readonly type: 'progress';
      readonly done: number;
      readonly moves: number;
      /** Total bytes copied, including those of reassignments still in progress. */
      readonly copiedBytes: number;
      readonly bytes: number;
    };

export interface Plan {
  readonly id: string;
  /** Empty if nothing would change. */
  readonly steps: readonly string[];
  /** The parts of the change that cannot be carried out, or that call for caution. */
  readonly warnings: readonly string[];
  /** What the change destroys, or puts at risk. */
  readonly losses: readonly string[];
}

/**
 * The offsets or replicas that a plan has chosen, by partition. They are part of its ID, and planning again reuses them.
 * Otherwise, no plan that mentions the end of a busy partition could ever be confirmed.
 */
export type Pins = ReadonlyMap<string, readonly number[]>;

interface PlanParts extends Partial<Omit<Plan, 'id'>> {
  /** The facts that must be the same when the plan is confirmed. Leave out what keeps changing, such as sizes. */
  readonly scope: unknown;
  readonly pins?: Pins | undefined;
}

export const NO_PINS: Pins = new Map();

export function newPlan({ scope, pins = NO_PINS, steps = [], warnings = [], losses = [] }: PlanParts): Plan {
  const digest = createHash('sha256').update(JSON.stringify(scope)).digest('hex').slice(0, 24);
  const pinned = Array.from(pins, ([partition, values]) => `${partition}:${values.join()}`);
  return { id: [digest, ...pinned].join(';'), steps, warnings, losses };
}

/** Ignores malformed pins, which results in a plan with another ID. */
export function pinsOf(id: string): Pins {
  const pins = new Map<string, number[]>();
  for (const pin of id.split(';').slice(1)) {
    const [partition = '', list = ''] = pin.split(':');
    const values = list.split(',');
    if (values.every((value) => /^\d{1,15}$/.test(value))) pins.set(partition, values.map(Number));
  }
  return pins;
}

/** The pinned offset, or `current` if there is none. A pin beyond `end` is void, because the log has been truncated. */
export function pinnedOffset(pins: Pins, partition: string | number, current: number, end = current): number {
  const [pinned = current] = pins.get(String(partition)) ?? [];
  return pinned <= end ? pinned : current;
}

/** Pins one offset for each partition of a topic. */
export function offsetPins(offsets: Iterable<readonly [partition: string | number, offset: number]>): Pins {
  return new Map(Array.from(offsets, ([partition, offset]) => [String(partition), [offset]]));
}
