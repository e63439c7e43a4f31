import { AclOperation } from '../../protocol/acls.ts';
import { familyOf } from '../../protocol/client-software.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { produceRequest } from '../../protocol/schema/00-produce.ts';
import { FETCH, type fetchRequest, type fetchResponse } from '../../protocol/schema/01-fetch.ts';
import { deleteTopicsRequest } from '../../protocol/schema/20-delete-topics.ts';
import type { Decoded, Encodable } from '../../protocol/schema/table.ts';
import { recent } from '../broker/diagnostics/collectors/recent.ts';
import type { InterceptedRequest } from '../broker/dispatch/dispatcher.ts';
import { mayDoToCluster, mayDoToTopic } from '../broker/handlers/access/access.ts';
import type { MetadataImage } from '../broker/metadata/image/image.ts';

const MAX_IDS = 10_000;

type FetchRequest = Decoded<typeof fetchRequest>;

/**
 * Remembers the topics that existed before a reset, so that they can be recreated as soon as a producer that outlived
 * the reset writes to them. Otherwise the producer would get UNKNOWN_TOPIC_OR_PARTITION and have to refresh its
 * metadata and retry, which takes 300 ms in kafkajs. A producer that sends the old topic ID still retries, but only once.
 */
export class EarlierTopics {
  readonly #names = new Set<string>();
  /** Newer clients name a topic only by its ID, which an idle producer may have learned many resets ago. */
  readonly #namesById = recent<string, string>(MAX_IDS);
  /** The connections whose fetch session has such an ID. An incremental fetch does not list it again. */
  readonly #withOldIds = new WeakSet<object>();

  /** @param before the metadata in which the topics still exist */
  add(names: readonly string[], before: MetadataImage): void {
    for (const name of names) {
      this.#names.add(name);
      const topic = before.topicsByName.get(name);
      if (topic !== undefined) this.#namesById.set(topic.id, name);
    }
  }

  /** Recreates the remembered topics that a request writes to, before the request is handled. See `Interceptor`. */
  intercept(intercepted: InterceptedRequest): Promise<void> | undefined {
    const { handler, request, context, broker, observed } = intercepted;
    if (observed.is(FETCH) && familyOf(context.session) === 'java') this.#quietOldIds(intercepted, observed.request);
    if (this.#names.size === 0) return undefined;
    if (handler.request.apiKey === deleteTopicsRequest.apiKey) {
      // Do not recreate explicitly deleted topics, so that clients see the same behaviour as in Kafka.
      for (const name of observed.summary().topics) this.#names.delete(name);
    }
    if (handler.request.apiKey !== produceRequest.apiKey) return undefined;
    if (!broker.config.autoCreateTopicsEnable) return undefined;
    const { topicData } = request as Decoded<typeof produceRequest>;
    const written = topicData.map(({ name, topicId }) => this.#namesById.get(topicId) ?? name);
    const missing = written.filter((name) => this.#isMissing(name, broker));
    const mayCreateAll = mayDoToCluster(broker, context, AclOperation.CREATE);
    const names = missing.filter((name) => mayCreateAll || mayDoToTopic(broker, context, AclOperation.CREATE, name));
    return names.length === 0 ? undefined : this.#make(names, broker);
  }

  /**
   * The Java consumer logs a warning for each partition that it fetches by an ID from before a reset. After
   * NOT_LEADER_OR_FOLLOWER it refreshes its metadata too, but silently.
   */
  #quietOldIds({ context: { session }, broker, around }: InterceptedRequest, { topics }: FetchRequest): void {
    const isOld = (topicId: string): boolean => this.#namesById.has(topicId) && !broker.image().topicsById.has(topicId);
    if (!this.#withOldIds.delete(session) && !topics.some(({ topicId }) => isOld(topicId))) return;

    around(async (request, handle) => {
      const response = (await handle(request)) as Encodable<typeof fetchResponse> | null;
      for (const { topicId = '', partitions = [] } of response?.responses ?? []) {
        if (!isOld(topicId)) continue;
        this.#withOldIds.add(session);
        for (const partition of partitions) {
          if (partition.errorCode !== ErrorCode.UNKNOWN_TOPIC_ID) continue;
          Object.assign(partition, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
        }
      }
      return response;
    });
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
