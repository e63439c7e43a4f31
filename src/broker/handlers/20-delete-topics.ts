/** DeleteTopics by name or ID (KIP-516). */

import { AclOperation } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { DELETE_TOPICS, type deleteTopicsRequest } from '../../../protocol/schema/20-delete-topics.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { textKey } from '../../common/collections/safe-keys.ts';
import { hasSafeguard, offSwitch } from '../../common/config/safeguards.ts';
import { SystemTopics } from '../../common/config/system-topics.ts';
import { abridged } from '../../common/text/wording.ts';
import { deleteTopics as decide } from '../metadata/control/topic-control.ts';
import { mayDoToCluster, mayDoToTopic } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';
import { errorResult } from './shared/error-result.ts';

/**
 * The first version in which a request that exceeds `controller_mutation_rate` is rejected. Earlier versions are only
 * throttled.
 */
const FIRST_STRICT_VERSION = 5;

type Reference = { readonly name: string | null; readonly topicId: string };

/** Before version 6, topics are listed by name in `topicNames`. */
function references({ topics, topicNames }: Decoded<typeof deleteTopicsRequest>, apiVersion: number): Reference[] {
  return apiVersion < 6 ? topicNames.map((name) => ({ name, topicId: ZERO_UUID })) : topics;
}

function nameOf({ name, topicId }: Reference, broker: BrokerContext): string | undefined {
  return name ?? broker.image().topicsById.get(topicId)?.name;
}

/**
 * The error to return if the client may not delete the topic. Does not reveal whether the topic exists unless the
 * client may describe it.
 */
function rejection(
  reference: Reference,
  context: RequestContext,
  broker: BrokerContext,
  mayDeleteAll: boolean,
): KafkaError | undefined {
  if (reference.name !== null && reference.topicId !== ZERO_UUID) {
    return new KafkaError(
      'INVALID_REQUEST',
      `topic ${abridged(reference.name)} is given by name and by ID; send only one of them`,
    );
  }
  const name = nameOf(reference, broker);
  if (name === undefined || mayDeleteAll) return undefined;
  if (mayDoToTopic(broker, context, AclOperation.DELETE, name)) return undefined;
  const isMissing = !broker.image().topicsByName.has(name);
  if (isMissing && mayDoToTopic(broker, context, AclOperation.DESCRIBE, name)) return undefined;
  // The message has no topic name, because a client that sent an ID may not be authorized to learn it.
  return new KafkaError(
    'TOPIC_AUTHORIZATION_FAILED',
    'deleting this topic needs an ACL that allows DELETE on it or on the cluster',
  );
}

/** A pattern such as `_.*` easily matches a system topic by accident (ADR 0069). */
function systemTopicRefusal(reference: Reference, broker: BrokerContext): KafkaError | undefined {
  const name = nameOf(reference, broker);
  if (name === undefined || !broker.image().topicsByName.has(name)) return undefined;
  if (!hasSafeguard(broker.config, 'system-topics')) return undefined;
  const advice = `If you are sure, use \`samsa topic delete --force\`; ${offSwitch('system-topics')}`;
  return new SystemTopics(broker.config.schemaRegistryTopic, advice).refusal(name, 'deleting it');
}

/**
 * If a client specifies a topic by ID, the response includes the topic's name only if the client is authorized to
 * describe the topic.
 */
function withVisibleName(reference: Reference, context: RequestContext, broker: BrokerContext): Reference {
  const name = reference.name === null ? nameOf(reference, broker) : undefined;
  return name !== undefined && mayDoToTopic(broker, context, AclOperation.DESCRIBE, name)
    ? { ...reference, name }
    : reference;
}

function topicResult({ name, topicId }: Reference, error: KafkaError | null) {
  return { name, topicId, ...errorResult(error) };
}

export const deleteTopics = handler({
  api: DELETE_TOPICS,
  access: 'byHandler',
  isAdministrative: true,
  forwarding: 'always',
  pieces: [{ entries: ['topics'], responses: ['responses'] }],

  async handle(request, context, broker) {
    const { apiVersion } = context;
    if (!broker.config.deleteTopicEnable) {
      throw new KafkaError(
        apiVersion < 3 ? 'INVALID_REQUEST' : 'TOPIC_DELETION_DISABLED',
        'the controller has delete.topic.enable=false; set it to true to delete topics',
      );
    }

    const wanted = references(request, apiVersion);
    const mayDeleteAll = mayDoToCluster(broker, context, AclOperation.DELETE);

    /**
     * The results for the rejected topics. They are keyed by topic name or ID, so that each topic appears only once in
     * the response.
     */
    const refused = new Map<string, ReturnType<typeof topicResult>>();
    const allowed: Reference[] = [];
    for (const reference of wanted) {
      const error =
        rejection(reference, context, broker, mayDeleteAll) ??
        (request.isForced ? undefined : systemTopicRefusal(reference, broker));
      if (error === undefined) {
        allowed.push(reference);
      } else {
        refused.set(
          `${reference.topicId} ${reference.name}`,
          topicResult(withVisibleName(reference, context, broker), error),
        );
      }
    }

    const topics = allowed.map(({ name, topicId }) => (name === null ? { topicId } : { name }));
    const admit = (partitions: number) => context.quota?.mutate(partitions, context.apiVersion >= FIRST_STRICT_VERSION);
    const deleted = await broker.controller.write((state) => decide(state, topics, admit));
    return { responses: [...refused.values(), ...deleted.map((topic) => topicResult(topic, topic.error))] };
  },

  failed(request, error, { apiVersion }) {
    // As in Kafka, a topic that is listed more than once in the request appears only once in the response.
    const distinct = new Map(
      references(request, apiVersion).map((topic) => [textKey(topic.name ?? topic.topicId), topic]),
    );
    return { responses: Array.from(distinct.values(), (topic) => topicResult(topic, error)) };
  },
});
