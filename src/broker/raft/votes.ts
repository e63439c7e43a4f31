import type { Voters } from './logged-batch.ts';
import type { ReplicaKey } from './replica-key.ts';
import { isVoter, majorityOf } from './voter-set.ts';

/** Tallies the votes in an election or pre-vote. */
export class Votes {
  readonly #voters: Voters;
  readonly #responses = new Map<number, boolean>();
  readonly #needed: number;
  readonly needsAll: boolean;

  /** @param needsAll whether the candidate needs every vote instead of a majority */
  constructor(voters: Voters, self: ReplicaKey, needsAll = false) {
    this.#voters = voters;
    this.needsAll = needsAll;
    this.#needed = needsAll ? voters.length : majorityOf(voters);
    if (isVoter(voters, self)) this.#responses.set(self.id, true);
  }

  /** Records a voter's response. Responses from non-voters and duplicate responses are ignored. */
  record(id: number, granted: boolean): void {
    if (!this.#voters.some(({ voterId }) => voterId === id) || this.#responses.has(id)) return;
    this.#responses.set(id, granted);
  }

  get isGranted(): boolean {
    return this.#count(true) >= this.#needed;
  }

  /** Whether the election can no longer be won. */
  get isRejected(): boolean {
    return this.#voters.length - this.#count(false) < this.#needed;
  }

  get granting(): number[] {
    return this.#voters.map(({ voterId }) => voterId).filter((id) => this.#responses.get(id) === true);
  }

  get pending(): Voters {
    return this.#voters.filter(({ voterId }) => !this.#responses.has(voterId));
  }

  #count(granted: boolean): number {
    let count = 0;
    for (const response of this.#responses.values()) if (response === granted) count++;
    return count;
  }
}
