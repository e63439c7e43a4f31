/** REST Proxy v2 routes for topics, partitions, brokers and producing. */
import type { FastifyInstance } from 'fastify';
import { ConfigResourceType, EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../../../protocol/constants.ts';
import { isRetriable } from '../../../../../protocol/errors.ts';
import type { TopicMetadata } from '../../../../client/cluster.ts';
import type { LocalClient } from '../../../../client/local/local-client.ts';
import { describeConfigs } from '../../../../client/resources/configs.ts';
import { Schemas } from '../../../records/json/schemas.ts';
import { toMessages } from '../../../records/messages/messages.ts';
import type { HttpContext } from '../../context.ts';
import { holdingShare } from '../../messages/schema-messages.ts';
import { partition } from '../../open-api/schemas.ts';
import { detailOf } from '../../produce/outcomes.ts';
import { RestError } from '../rest-error.ts';
import { formatOf, toJsonValue } from './formats.ts';
import { RestCode, restError } from './rest-error.ts';

/** The error codes that a produce response reports for individual records. */
const NON_RETRIABLE = 1;
const RETRIABLE = 2;

interface TopicParams {
  readonly name: string;
  readonly partition?: string;
}

const bodyIn = new Schemas().reader(
  {
    type: 'object',
    properties: {
      records: {
        type: 'array',
        minItems: 1,
        items: {
          type: 'object',
          properties: { key: {}, value: {}, partition: { ...partition, type: ['integer', 'null'] } },
          // Reject unknown fields, since a misspelled `value` would write a tombstone.
          additionalProperties: false,
        },
      },
    },
    required: ['records'],
    examples: [{ records: [{ value: 'S2Fma2E=' }] }],
  },
  'the body',
);

export function topicRoutes(app: FastifyInstance, context: HttpContext): void {
  app.get('/topics', async (request) => {
    const { topics } = await context.clientOf(request).metadata(null);
    return topics.map(({ name }) => name ?? '').sort();
  });

  app.get<{ Params: TopicParams }>('/topics/:name', async (request) => {
    const client = context.clientOf(request);
    const { name: topic } = request.params;
    const { partitions } = await topicNamed(client, topic);
    return { name: topic, configs: await configsOf(client, topic), partitions: partitions.map(describe) };
  });

  app.get<{ Params: TopicParams }>('/topics/:name/partitions', async (request) => {
    const { partitions } = await topicNamed(context.clientOf(request), request.params.name);
    return partitions.map(describe);
  });

  app.get<{ Params: TopicParams }>('/topics/:name/partitions/:partition', async (request) => {
    return describe(await partitionOf(context.clientOf(request), request.params));
  });

  app.get<{ Params: TopicParams }>('/topics/:name/partitions/:partition/offsets', async (request) => {
    const client = context.clientOf(request);
    const { name: topic } = request.params;
    const { partitionIndex } = await partitionOf(client, request.params);
    const [beginning, end] = await Promise.all(
      [EARLIEST_TIMESTAMP, LATEST_TIMESTAMP].map((timestamp) => client.listOffsets(topic, [partitionIndex], timestamp)),
    );
    return { beginning_offset: beginning!.get(partitionIndex), end_offset: end!.get(partitionIndex) };
  });

  app.post<{ Params: TopicParams }>('/topics/:name', async (request) => {
    const { name: topic } = request.params;
    return holdingShare(request, context, () =>
      produce(context, context.clientOf(request), topic, request.body, request.headers['content-type']),
    );
  });

  app.post<{ Params: TopicParams }>('/topics/:name/partitions/:partition', async (request) => {
    const client = context.clientOf(request);
    const { name: topic } = request.params;
    const { partitionIndex } = await partitionOf(client, request.params);
    return holdingShare(request, context, () =>
      produce(context, client, topic, request.body, request.headers['content-type'], partitionIndex),
    );
  });

  app.get('/brokers', async (request) => {
    const { brokers } = await context.clientOf(request).metadata([]);
    return { brokers: brokers.map(({ nodeId }) => nodeId) };
  });
}

async function topicNamed(client: LocalClient, topic: string): Promise<TopicMetadata> {
  return client.topicMetadata(topic, { allowAutoTopicCreation: false }).catch((failure: unknown) => {
    const error = restError(failure);
    throw error.errorCode === RestCode.TOPIC_NOT_FOUND
      ? new RestError(error.errorCode, `there is no topic ${topic}`)
      : error;
  });
}

async function partitionOf(client: LocalClient, { name: topic, partition }: TopicParams) {
  const { partitions } = await topicNamed(client, topic);
  const found = partitions.find(({ partitionIndex }) => String(partitionIndex) === partition);
  if (found === undefined) {
    throw new RestError(RestCode.PARTITION_NOT_FOUND, `topic ${topic} has no partition ${partition}`);
  }
  return found;
}

function describe({ partitionIndex, leaderId, replicaNodes, isrNodes }: TopicMetadata['partitions'][number]) {
  const replicas = replicaNodes.map((broker) => ({
    broker,
    leader: broker === leaderId,
    in_sync: isrNodes.includes(broker),
  }));
  return { partition: partitionIndex, leader: leaderId, replicas };
}

async function configsOf(client: LocalClient, topic: string): Promise<Record<string, string | null>> {
  const configs = await describeConfigs(client.cluster, { type: ConfigResourceType.TOPIC, name: topic });
  return Object.fromEntries(configs.map(({ name, value }) => [name, value]));
}

async function produce(
  { timeBudget }: HttpContext,
  client: LocalClient,
  topic: string,
  body: unknown,
  contentType: string | undefined,
  onlyPartition?: number,
) {
  const format = formatOf(contentType);
  const given = bodyIn(body).records.map(({ key, value, partition: wanted }, at) => ({
    key: toJsonValue(key, format, `records[${at}].key`),
    value: toJsonValue(value, format, `records[${at}].value`),
    partition: onlyPartition ?? wanted ?? undefined,
  }));
  const outcomes = await client.produce(topic, await toMessages(given, timeBudget));
  return {
    offsets: outcomes.map((outcome) => {
      const { partition, offset, error } = outcome;
      if (error === null) return { partition, offset, error_code: null, error: null };
      const code = isRetriable(error.error) ? RETRIABLE : NON_RETRIABLE;
      return { partition, offset: null, error_code: code, error: detailOf(error, outcome) };
    }),
    key_schema_id: null,
    value_schema_id: null,
  };
}
