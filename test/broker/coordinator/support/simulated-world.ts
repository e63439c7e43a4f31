/** What the members of a simulated group have in common, whichever protocol they use. */
import type { Random } from '../../../../src/common/platform/random.ts';
import { type ConsumerFixture, topicId } from './consumer-fixture.ts';

/** A list of topic names, or a regular expression. */
export type Subscription = readonly string[] | string;

export interface Sender {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly processId: string;
  subscription: Subscription;
}

export interface SimulatedMember {
  readonly sender: Sender;
  /** The partitions or tasks that the member owns. */
  readonly owned: ReadonlySet<string>;
  readonly isAlive: boolean;
  /** Whether the member's session is still alive on the broker. */
  readonly isInSession: boolean;
  subscribe(subscription: Subscription): void;
  die(): void;
  /** @param willReturn whether a static member keeps its place in the group */
  leave(willReturn: boolean): Promise<void>;
}

export interface Troubles {
  /** The fraction of responses that are lost. */
  lostResponses: number;
  /** The maximum time that a simulated consumer takes to give up revoked partitions. */
  readonly revocationMs: number;
  /** The maximum time that a classic member's request or response is in transit. */
  readonly latencyMs: number;
}

/** The state that all simulated members share during one simulation run. */
export interface World {
  readonly fixture: ConsumerFixture;
  readonly topics: SimulatedTopics;
  readonly random: Random;
  readonly troubles: Troubles;
  /** The instance IDs of consumer protocol members whose leaving the coordinator has not confirmed. */
  readonly heldInstances: Set<string>;
  /** Called when a member has taken ownership of partitions. */
  onChange(): void;
  /** Called when a member is fenced, before it drops its partitions. */
  onFenced(member: SimulatedMember, error: string): void;
  /** Called when a member gets a response for which the Java consumer's `poll` throws. */
  onFatal(member: SimulatedMember, error: string): void;
  log(event: string): void;
}

/**
 * The cluster's topics. A recreated topic is another topic, so a partition is identified by its topic's label, as in
 * "orders#2-0". The label is also the text of the topic ID.
 */
export class SimulatedTopics {
  readonly counts: Record<string, number>;
  readonly #deletions = new Map<string, number>();

  constructor(counts: Record<string, number>) {
    this.counts = counts;
  }

  delete(name: string): void {
    delete this.counts[name];
    this.#deletions.set(name, (this.#deletions.get(name) ?? 0) + 1);
  }

  label(name: string): string {
    const deletions = this.#deletions.get(name);
    return deletions === undefined ? name : `${name}#${deletions + 1}`;
  }

  /** The names in a subscription, or of the topics that match it. */
  resolve(subscription: Subscription): readonly string[] {
    if (typeof subscription !== 'string') return subscription;
    const pattern = new RegExp(`^(?:${subscription})$`);
    return Object.keys(this.counts)
      .filter((name) => pattern.test(name))
      .sort();
  }

  partitionsOf(name: string): string[] {
    return Array.from({ length: this.counts[name] ?? 0 }, (_, partition) => `${this.label(name)}-${partition}`);
  }

  publish(fixture: ConsumerFixture): Promise<void> {
    const ids = Object.keys(this.counts).map((name) => [name, topicId(this.label(name))]);
    return fixture.setTopics(this.counts, Object.fromEntries(ids));
  }
}

export function parsePartition(item: string): { readonly topic: string; readonly partition: number } {
  const [label, partition] = item.split('-');
  return { topic: label!.split('#')[0]!, partition: Number(partition) };
}
