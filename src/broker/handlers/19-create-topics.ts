/**
 * CreateTopics: creates topics, which are ready for use by the time the response is sent. Supports default partition
 * counts and replication factors (KIP-464), and returns the topic configs in the response (KIP-525).
 */

import { AclOperation, clusterForbidden } from '../../../protocol/acls.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { CREATE_TOPICS } from '../../../protocol/schema/19-create-topics.ts';
import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { isMirrorKey } from '../../common/config/mirror-keys.ts';
import { abridged } from '../../common/text/wording.ts';
import { createTopics as decide } from '../metadata/control/topic-control.ts';
import { mayDoToCluster, mayDoToTopic } from './access/access.ts';
import { handler } from './handler.ts';

const FIRST_VERSION_WITH_CONFIGS = 5;
/**
 * The first version in which a request that exceeds `controller_mutation_rate` is rejected. Earlier versions are only
 * throttled.
 */
const FIRST_STRICT_VERSION = 6;

export const createTopics = handler({
  api: CREATE_TOPICS,
  access: 'byHandler',
  isAdministrative: true,
  forwarding: 'always',
  pieces: [{ entries: ['topics'], responses: ['topics'] }],

  async handle(request, context, broker) {
    const { apiVersion } = context;
    const mayCreateAll = mayDoToCluster(broker, context, AclOperation.CREATE);
    const times = new Map<string, number>();
    for (const { name } of request.topics) times.set(name, (times.get(name) ?? 0) + 1);
    const configsOf = new Map(request.topics.map(({ name, configs }) => [name, configs]));

    const rejection = (name: string): KafkaError | undefined => {
      if (times.get(name) !== 1) {
        return new KafkaError(
          'INVALID_REQUEST',
          `the request lists topic ${abridged(name)} more than once; list it once`,
        );
      }
      if (name === METADATA_TOPIC) {
        return new KafkaError('INVALID_REQUEST', `${name} is reserved for the metadata log; choose another name`);
      }

      const isMirror = configsOf.get(name)!.some((config) => isMirrorKey(config.name));
      if (isMirror && !mayDoToCluster(broker, context, AclOperation.ALTER)) return clusterForbidden();
      if (isMirror && name === broker.config.schemaRegistryTopic) {
        return new KafkaError(
          'INVALID_TOPIC_EXCEPTION',
          `${name} is a system topic, and cannot be mirrored or restored`,
        );
      }

      if (mayCreateAll) return undefined;
      if (mayDoToTopic(broker, context, AclOperation.CREATE, name)) return undefined;
      return new KafkaError(
        'TOPIC_AUTHORIZATION_FAILED',
        `creating topic ${abridged(name)} needs an ACL that allows CREATE on it or on the cluster`,
      );
    };

    const accepted = request.topics.filter(({ name }) => rejection(name) === undefined);
    const admit = (partitions: number) => context.quota?.mutate(partitions, context.apiVersion >= FIRST_STRICT_VERSION);
    const created = await broker.controller.write(
      (state, ports) => decide(state, ports, { topics: accepted, validateOnly: request.validateOnly }, admit),
      context.clientId,
    );

    const byName = new Map(created.map((topic) => [topic.name, topic]));
    const topics = [...times.keys()].map((name) => {
      const refused = rejection(name);
      if (refused !== undefined) return failure(name, refused);
      const topic = byName.get(name)!;
      if (topic.error !== null) return failure(name, topic.error);

      const { topicId, numPartitions, replicationFactor } = topic;
      if (!mayDoToTopic(broker, context, AclOperation.DESCRIBE_CONFIGS, name)) {
        return {
          name,
          topicId,
          errorMessage: null,
          numPartitions: -1,
          replicationFactor: -1,
          configs: [],
          topicConfigErrorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        };
      }

      const wanted = configsOf.get(name) ?? [];
      const configs =
        apiVersion < FIRST_VERSION_WITH_CONFIGS ? [] : broker.describeNewTopic(name, wanted, topic.replicationFactor);
      return { name, topicId, errorMessage: null, numPartitions, replicationFactor, configs };
    });
    return { topics };
  },

  failed: (request, error) => ({ topics: request.topics.map(({ name }) => failure(name, error)) }),
});

function failure(name: string, { errorCode, message }: KafkaError) {
  return {
    name,
    topicId: ZERO_UUID,
    errorCode,
    errorMessage: message,
    numPartitions: -1,
    replicationFactor: -1,
    configs: [],
    topicConfigErrorCode: ErrorCode.NONE,
  };
}
