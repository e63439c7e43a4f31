import type { Target } from './target.ts';

/** The name of a Kafka error, an HTTP status, or another outcome such as `closed`. */
export type Code = string | number;

export interface Attack {
  readonly name: string;
  send(user: string): Promise<Code[]>;
}

/** An API, route or feature: one scenario, and one row of the table in README.md. */
export interface Row {
  readonly name: string;
  /** A code that the user with all permissions must get. Such a row runs on a new broker. */
  readonly expected?: Code;
  attacks(target: Target): AsyncIterable<Attack>;
}

export const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
