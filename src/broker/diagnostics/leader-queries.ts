import { ErrorCode } from '../../../protocol/errors.ts';
import { READ_EVIDENCE } from '../../../protocol/samsa/schema/read-evidence.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import type { Sources } from './collectors/collectors.ts';
import { PEER_TIMEOUT_MS } from './examination-limits.ts';
import { evidenceFromWire, type LeaderEvidence } from './leader-evidence.ts';
import { ownEvidence } from './led-partitions.ts';

/** Collects the evidence of all partition leaders, including this broker. */
export class LeaderQueries {
  readonly #sources: Sources;
  /** The brokers that have yet to respond to a query that has timed out. They get no further queries until they do. */
  readonly #late = new Set<number>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  async query(topics: readonly string[], clientIds: readonly string[]) {
    const { image, config } = this.#sources;
    const peers = [...image().brokers.values()].filter(({ id, fenced }) => id !== config.nodeId && !fenced);
    const responses = await Promise.all(
      peers.map(({ id }) => {
        const isLed = (topic: string): boolean =>
          [...(image().topicsByName.get(topic)?.partitions.values() ?? [])].some(({ leader }) => leader === id);
        return this.#ask(id, topics.filter(isLed), clientIds);
      }),
    );
    const remote = responses.flatMap((each) => each ?? []);
    const all = [ownEvidence(this.#sources, topics, []), ...remote];
    return {
      partitions: all.flatMap(({ partitions }) => partitions),
      keys: all.flatMap(({ keys }) => keys),
      elsewhere: new Set(remote.flatMap((each) => each.clientIds)),
      inGroups: new Set(remote.flatMap((each) => each.groupClientIds)),
      isComplete: !responses.includes(null),
    };
  }

  /** Resolves to null if the broker does not respond in time, or runs Apache Kafka. */
  async #ask(id: number, topics: readonly string[], clientIds: readonly string[]): Promise<LeaderEvidence[] | null> {
    const { clock, brokerClient } = this.#sources;
    if (topics.length === 0 && clientIds.length === 0) return [];
    if (this.#late.has(id)) return null;
    let found: LeaderEvidence[] | null | undefined;
    const asking = brokerClient
      .send(id, READ_EVIDENCE, { topics, clientIds })
      .then((response) =>
        response.errorCode === ErrorCode.NONE ? [evidenceFromWire(response, clock.monotonic())] : null,
      )
      // A detector that lacks evidence finds nothing. Health checks report the unreachable broker.
      .catch(() => null)
      .then((responses) => {
        found = responses;
        this.#late.delete(id);
      });
    await waitAtMost(clock, PEER_TIMEOUT_MS, asking);
    if (found === undefined) this.#late.add(id);
    return found ?? null;
  }
}
