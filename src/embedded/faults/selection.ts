import type { RequestSummary } from '../../../protocol/samsa/diagnostics.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { SHARE_FETCH } from '../../../protocol/schema/78-share-fetch.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { InterceptedRequest } from '../../broker/dispatch/dispatcher.ts';
import { didYouMean } from '../../common/text/closest-name.ts';
import type { FaultTarget } from './fault.ts';

/** What a fault can select a request by. */
export interface Candidate extends Pick<RequestSummary, 'api' | 'topics' | 'groupId' | 'transactionalId'> {
  readonly clientId: string;
  readonly partitions: readonly TopicPartition[];
}

const given = (name: string | null): string[] => (name === null ? [] : [name]);

/** The values that a request has for each selector. */
const SELECTORS = {
  api: ({ api }) => [api],
  clientId: ({ clientId }) => [clientId],
  group: ({ groupId }) => given(groupId),
  transactionalId: ({ transactionalId }) => given(transactionalId),
  topic: ({ topics }) => topics,
  partition: ({ partitions }) => partitions.map(partitionName),
} satisfies Record<string, (candidate: Candidate) => readonly string[]>;

/** The number of values that are remembered for an explanation. */
const MAX_SEEN = 10;

export function candidateOf(intercepted: InterceptedRequest): Candidate {
  const { api, client, groupId, transactionalId, ...named } = intercepted.observed.summary();
  const ofSession = sessionPartitionsOf(intercepted);
  const topics = [...named.topics, ...ofSession.map(({ topic }) => topic)];
  const partitions = [...named.partitions, ...ofSession];
  return { api, clientId: client.clientId, groupId, transactionalId, topics, partitions };
}

/** A fetch in a session names only the partitions that have changed. */
function sessionPartitionsOf({ observed, broker }: InterceptedRequest): readonly TopicPartition[] {
  if (observed.is(FETCH)) return broker.fetchSessions.partitionsOf(observed.request);
  if (!observed.is(SHARE_FETCH)) return [];

  const { groupId, memberId } = observed.request;
  if (groupId === null || memberId === null) return [];
  const { topicsById } = broker.image();
  return broker.shares.sessions.partitionsOf({ groupId, memberId }).flatMap(({ topicId, partition }) => {
    const topic = topicsById.get(topicId)?.name;
    return topic === undefined ? [] : { topic, partition };
  });
}

export function selectsPartition({ topic, partition }: FaultTarget, found: TopicPartition): boolean {
  return (topic ?? found.topic) === found.topic && (partition ?? found.partition) === found.partition;
}

/** Decides which requests a fault selects, and explains why it has selected none. */
export class Selection {
  readonly #target: FaultTarget;
  readonly #conditions: readonly { name: string; wanted: string; valuesOf(candidate: Candidate): readonly string[] }[];
  /** The most conditions that any request has met, in order. */
  #met = 0;
  /** The values that those requests had for the next condition. */
  readonly #seen = new Set<string>();

  constructor(target: FaultTarget) {
    this.#target = target;
    const { topic = '', partition } = target;
    const values = { ...target, partition: partition === undefined ? undefined : partitionName({ topic, partition }) };
    this.#conditions = Object.entries(SELECTORS).flatMap(([name, valuesOf]) => {
      const wanted: unknown = Reflect.get(values, name);
      return typeof wanted === 'string' ? [{ name, wanted, valuesOf }] : [];
    });
  }

  matches(candidate: Candidate): boolean {
    const index = this.#conditions.findIndex(({ wanted, valuesOf }) => !valuesOf(candidate).includes(wanted));
    const met = index < 0 ? this.#conditions.length : index;
    if (met > this.#met) this.#seen.clear();
    this.#met = Math.max(met, this.#met);
    if (met === this.#met) {
      for (const value of this.#conditions[met]?.valuesOf(candidate) ?? []) {
        if (this.#seen.size < MAX_SEEN) this.#seen.add(value);
      }
    }
    return index < 0;
  }

  /** Checks `hasRecords`, once the request has been handled. */
  matchesResponse({ partitions }: RequestSummary): boolean {
    const target = this.#target;
    return (
      target.hasRecords === undefined || partitions.some((each) => each.bytes > 0 && selectsPartition(target, each))
    );
  }

  /** Names the first condition that no request has met, with the values that requests had instead. */
  whyNoMatch(): string {
    const unmet = this.#conditions[this.#met];
    if (unmet === undefined) return this.#target.hasRecords ? 'No response contained records.' : 'No request matched.';
    const { name, wanted } = unmet;
    if (name === 'api') return `No client sent ${wanted} while it was active.`;
    const seen = [...this.#seen];
    const instead = seen.length === 0 ? '' : `; they had ${seen.join(', ')}`;
    return `No ${this.#target.api ?? 'client'} request had the ${name} ${wanted}${instead}.${didYouMean(wanted, seen)}`;
  }
}
