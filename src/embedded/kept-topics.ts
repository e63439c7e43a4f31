import { ConfigResourceType, LATEST_TIMESTAMP } from '../../protocol/constants.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { CREATE_TOPICS } from '../../protocol/schema/19-create-topics.ts';
import type { Decoded } from '../../protocol/schema/table.ts';
import type { InterceptedRequest } from '../broker/dispatch/dispatcher.ts';
import { listOffsets } from '../client/consume/offsets.ts';
import { throwIfFailed } from '../client/errors.ts';
import { alterConfigs } from '../client/resources/configs.ts';
import type { CreatedTopic } from '../client/resources/topics.ts';
import type { EmbeddedLink } from './link.ts';

type Request = Decoded<(typeof CREATE_TOPICS)[0]>;
type Response = Decoded<(typeof CREATE_TOPICS)[1]>;
type WantedTopic = Request['topics'][number];

const CREATE_TOPICS_VERSION = 7;
/** The name under which a request for a topic that exists is validated. */
const PROBE_TOPIC = 'samsa-validation-only';

/**
 * The topics that a reset has recreated only because consumers are connected to them. The next test may create each of
 * them as if it were absent, until it has written to it, which would have created it too.
 */
export class KeptTopics {
  readonly #topics = new Map<string, { readonly created: CreatedTopic; readonly link: EmbeddedLink }>();

  clear(): void {
    this.#topics.clear();
  }

  add(results: readonly CreatedTopic[], link: EmbeddedLink): void {
    for (const created of results) {
      if (created.errorCode === ErrorCode.NONE) this.#topics.set(created.name, { created, link });
    }
  }

  /** See `Interceptor`. */
  intercept({ observed, around }: InterceptedRequest): undefined {
    if (!observed.is(CREATE_TOPICS)) return;
    const { request } = observed;
    if (!request.topics.some(({ name }) => this.#topics.has(name))) return;

    around(async (_request, handle) => {
      const create = async () => (await handle(request)) as Response;
      const response = await create();
      const results = new Map(response.topics.map((result) => [result.name, result]));
      const deleted = new Set<string>();
      for (const wanted of request.topics) {
        // The broker checks the ACLs first, so this error shows that the client may create the topic.
        if (results.get(wanted.name)?.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) continue;
        const outcome = await this.#takeOver(wanted, request.validateOnly);
        if (outcome === 'deleted') deleted.add(wanted.name);
        else if (outcome !== 'exists') results.set(wanted.name, outcome);
      }

      // A broker forwards a request to the controller as it has arrived, so only the whole request can be repeated.
      const repeated = deleted.size === 0 ? [] : (await create()).topics;
      for (const result of repeated) if (deleted.has(result.name)) results.set(result.name, result);
      return { ...response, topics: [...results.values()] };
    });
  }

  /** Returns the result of the creation, unless the topic counts as existing, or had to be deleted first. */
  async #takeOver(wanted: WantedTopic, validateOnly: boolean): Promise<CreatedTopic | 'exists' | 'deleted'> {
    const { name } = wanted;
    const kept = this.#topics.get(name);
    if (kept === undefined || !(await isUntouched(kept.link, kept.created))) return 'exists';

    const { created, link } = kept;
    const probe = { topics: [{ ...wanted, name: PROBE_TOPIC }], validateOnly: true };
    const valid = (await link.request(CREATE_TOPICS, CREATE_TOPICS_VERSION, probe)).topics[0]!;
    if (valid.errorCode !== ErrorCode.NONE || validateOnly) return { ...valid, name };
    // Of two concurrent requests, only one succeeds.
    if (!this.#topics.delete(name)) return 'exists';

    const isSameSize = valid.numPartitions === created.numPartitions;
    if (isSameSize && valid.replicationFactor === created.replicationFactor && wanted.assignments.length === 0) {
      // Keep the topic, so that its consumers keep their assignments and their positions at offset 0.
      const resource = { type: ConfigResourceType.TOPIC, name };
      if (wanted.configs.length > 0) await alterConfigs(link.cluster, resource, wanted.configs);
      return { ...valid, name, topicId: created.topicId };
    }
    throwIfFailed((await link.deleteTopics([name]))[0]!, `DeleteTopics for ${name}`);
    return 'deleted';
  }
}

async function isUntouched(link: EmbeddedLink, { name, topicId }: CreatedTopic): Promise<boolean> {
  const current = await link.topicMetadata(name, { allowAutoTopicCreation: false });
  if (current.topicId !== topicId) return false;

  const partitions = current.partitions.map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex }));
  const ends = await listOffsets(link.cluster, partitions, LATEST_TIMESTAMP, 'read_uncommitted');
  return ends.values().every((offset) => offset === 0);
}
