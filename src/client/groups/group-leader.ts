import type { Clock } from '../../common/platform/clock.ts';
import { subscriptionsOf, writeAssignment } from './consumer-protocol.ts';
import { assignRanges } from './range-assignor.ts';

/** How often members check for new topics and partitions, and how often while a wanted topic does not exist. */
export const LOOK_MS = 30_000;
const LOOK_FOR_MISSING_MS = 1000;

/** Requests metadata of topics. */
export type DescribeTopics = (names: readonly string[]) => Promise<{
  readonly topics: readonly { readonly name: string | null; readonly partitions: readonly unknown[] }[];
}>;

/** The tasks of a classic group's leader: assigns partitions and notices new ones. */
export class GroupLeader {
  readonly #describe: DescribeTopics;
  readonly #clock: Clock;
  /** The number of partitions of each topic at the last assignment; null if another member leads. */
  #givenOut: ReadonlyMap<string, number> | null = null;
  #lookedMs = 0;

  constructor(describe: DescribeTopics, clock: Clock) {
    this.#describe = describe;
    this.#clock = clock;
  }

  /** Assigns ranges to all members. They may use other clients and subscribe to other topics. */
  async assign(members: readonly { readonly memberId: string; readonly metadata: Buffer }[]) {
    const subscriptions = subscriptionsOf(members);
    this.#givenOut = await this.#count([...new Set([...subscriptions.values()].flat())]);
    return [...assignRanges(subscriptions, this.#givenOut)].map(([memberId, partitions]) => ({
      memberId,
      assignment: writeAssignment(partitions),
    }));
  }

  /** This member is no longer the leader. */
  resign(): void {
    this.#givenOut = null;
  }

  /**
   * Whether the topics have other partitions than at the last assignment, so that the leader must join again. Checks
   * only from time to time.
   */
  async isOutdated(): Promise<boolean> {
    if (this.#givenOut === null) return false;
    const isMissing = [...this.#givenOut.values()].includes(0);
    if (this.#clock.monotonic() - this.#lookedMs < (isMissing ? LOOK_FOR_MISSING_MS : LOOK_MS)) return false;
    const before = this.#givenOut;
    const now = await this.#count([...before.keys()]);
    return [...now].some(([topic, partitions]) => partitions !== before.get(topic));
  }

  async #count(names: readonly string[]): Promise<Map<string, number>> {
    this.#lookedMs = this.#clock.monotonic();
    const { topics } = await this.#describe(names);
    return new Map(topics.map(({ name, partitions }) => [name ?? '', partitions.length]));
  }
}
