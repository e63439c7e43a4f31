/**
 * Reports which endpoint (`application.server`) hosts which partitions, so that members can route interactive queries.
 */
import type { ModernMember } from '../modern/roster.ts';
import type { ExistingCount } from './partition-counts.ts';
import type { MemberDetails } from './streams-records.ts';
import { listedOwned, type TaskIds } from './tasks.ts';
import { inputsOf, type Topology } from './topology.ts';

interface Member extends ModernMember {
  readonly subscription: MemberDetails;
}

interface TopicPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

interface EndpointPartitions {
  readonly userEndpoint: NonNullable<MemberDetails['userEndpoint']>;
  readonly activePartitions: readonly TopicPartitions[];
  readonly standbyPartitions: readonly TopicPartitions[];
}

/**
 * Computes and caches the partitions served by each member's endpoint. The cache is valid until the topology's topics
 * change.
 */
export class Endpoints {
  /** The topics that each subtopology reads. */
  readonly #inputs: ReadonlyMap<string, readonly { readonly topic: string; readonly count: number }[]>;
  /**
   * Caches each member's entry, because nearly every response during a rebalance lists all members. Members are
   * immutable, so entries never go stale.
   */
  readonly #entries = new WeakMap<Member, EndpointPartitions>();

  constructor({ subtopologies }: Topology, existing: ExistingCount) {
    const counted = (topic: string) => ({ topic, count: existing(topic) ?? 0 });
    this.#inputs = new Map(subtopologies.map((each) => [each.subtopologyId, inputsOf(each).map(counted)]));
  }

  /** Lists the endpoint of each member that has one, together with the partitions that the member hosts. */
  of(members: Iterable<Member>): EndpointPartitions[] {
    return [...members].flatMap((member) => this.#entries.get(member) ?? this.#newEntry(member) ?? []);
  }

  #newEntry(member: Member): EndpointPartitions | null {
    const { userEndpoint } = member.subscription;
    if (userEndpoint === null) return null;
    const { activeTasks, standbyTasks } = listedOwned(member.current.assigned);
    const entry = {
      userEndpoint,
      activePartitions: activeTasks.flatMap((tasks) => this.#partitionsOf(tasks)),
      standbyPartitions: standbyTasks.flatMap((tasks) => this.#partitionsOf(tasks)),
    };
    this.#entries.set(member, entry);
    return entry;
  }

  /**
   * Returns the partitions that these tasks read. A task may have no partition in a given topic, because a topic can
   * have fewer partitions than its subtopology has tasks.
   */
  #partitionsOf({ subtopologyId, partitions: tasks }: TaskIds): TopicPartitions[] {
    return (this.#inputs.get(subtopologyId) ?? [])
      .map(({ topic, count }) => ({ topic, partitions: tasks.filter((partition) => partition < count) }))
      .filter(({ partitions }) => partitions.length > 0);
  }
}
