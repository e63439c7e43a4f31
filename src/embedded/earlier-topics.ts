import { AclOperation } from '../../protocol/acls.ts';
import { produceRequest } from '../../protocol/schema/00-produce.ts';
import { deleteTopicsRequest } from '../../protocol/schema/20-delete-topics.ts';
import type { Decoded } from '../../protocol/schema/table.ts';
import type { InterceptedRequest } from '../broker/dispatch/dispatcher.ts';
import { mayDoToCluster, mayDoToTopic } from '../broker/handlers/access/access.ts';

/**
 * Remembers the topics that existed before a reset, so that they can be recreated as soon as a producer that outlived
 * the reset writes to them. Otherwise the producer would get UNKNOWN_TOPIC_OR_PARTITION and have to refresh its
 * metadata and retry, which takes 300 ms in kafkajs.
 */
export class EarlierTopics {
  readonly #names = new Set<string>();

  add(names: readonly string[]): void {
    for (const name of names) this.#names.add(name);
  }

  /** Recreates the remembered topics that a request writes to, before the request is handled. See `Interceptor`. */
  intercept({ handler, request, context, broker, observed }: InterceptedRequest): Promise<void> | undefined {
    if (this.#names.size === 0) return undefined;
    if (handler.request.apiKey === deleteTopicsRequest.apiKey) {
      // Do not recreate explicitly deleted topics, so that clients see the same behaviour as in Kafka.
      for (const name of observed.summary().topics) this.#names.delete(name);
    }
    if (handler.request.apiKey !== produceRequest.apiKey) return undefined;
    if (!broker.config.autoCreateTopicsEnable) return undefined;
    const { topicData } = request as Decoded<typeof produceRequest>;
    const missing = topicData.flatMap(({ name }) => (this.#isMissing(name, broker) ? [name] : []));
    const mayCreateAll = mayDoToCluster(broker, context, AclOperation.CREATE);
    const names = missing.filter((name) => mayCreateAll || mayDoToTopic(broker, context, AclOperation.CREATE, name));
    return names.length === 0 ? undefined : this.#make(names, broker);
  }

  #isMissing(name: string, broker: InterceptedRequest['broker']): boolean {
    return this.#names.has(name) && !broker.image().topicsByName.has(name);
  }

  /**
   * Creates the missing topics. If a topic cannot be created, the request gets the usual error for an unknown topic.
   */
  async #make(names: readonly string[], broker: InterceptedRequest['broker']): Promise<void> {
    await broker.topics.createMissing(names);
    for (const name of names) this.#names.delete(name);
  }
}
