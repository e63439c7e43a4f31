import { ErrorCode } from '../../../protocol/errors.ts';
import { CREATE_TOPICS, type createTopicsResponse } from '../../../protocol/schema/19-create-topics.ts';
import { DELETE_TOPICS, type deleteTopicsResponse } from '../../../protocol/schema/20-delete-topics.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import { plainValue } from '../../common/config/units.ts';
import type { Cluster } from '../cluster.ts';
import type { Api } from '../connection/broker-connection.ts';
import { throwIfFailed } from '../errors.ts';

/** The CreateTopics and DeleteTopics versions to send. Topics are identified by name. */
const CREATE_TOPICS_VERSION = 7;
const DELETE_TOPICS_VERSION = 6;

const DEFAULT_TIMEOUT_MS = 30_000;

export interface NewTopic {
  readonly name: string;
  /** Default: `num.partitions`. */
  readonly numPartitions?: number;
  /** Default: `default.replication.factor`. */
  readonly replicationFactor?: number;
  readonly configs?: Readonly<Record<string, string | number | bigint | boolean>>;
}

export interface CreateTopicsOptions {
  readonly timeoutMs?: number;
  /** If true, the broker validates the request without creating the topics. */
  readonly validateOnly?: boolean;
}

export type CreatedTopic = Decoded<typeof createTopicsResponse>['topics'][number];
export type DeletedTopic = Decoded<typeof deleteTopicsResponse>['responses'][number];

export type Send = <Req extends Message, Res extends Message>(
  api: Api<Req, Res>,
  version: number,
  body: Encodable<Req>,
) => Promise<Decoded<Res>>;

/** Returns a result for each topic, with errors in `errorCode` and `errorMessage`. */
export async function createTopics(
  send: Send,
  topics: readonly NewTopic[],
  { timeoutMs = DEFAULT_TIMEOUT_MS, validateOnly = false }: CreateTopicsOptions = {},
): Promise<CreatedTopic[]> {
  const body = {
    timeoutMs,
    validateOnly,
    topics: topics.map(({ name, numPartitions = -1, replicationFactor = -1, configs = {} }) => ({
      name,
      numPartitions,
      replicationFactor,
      configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: plainValue(key, String(value)) })),
    })),
  };
  return (await send(CREATE_TOPICS, CREATE_TOPICS_VERSION, body)).topics;
}

/** Creates one topic through any broker. Returns its result, with errors in `errorCode` and `errorMessage`. */
export async function createTopic(
  cluster: Cluster,
  topic: NewTopic,
  options?: CreateTopicsOptions,
): Promise<CreatedTopic> {
  const link = await cluster.any();
  const send: Send = (api, maxVersion, body) => link.send(api, body, { maxVersion });
  return (await createTopics(send, [topic], options))[0]!;
}

/** Returns a result for each topic, including any error. */
export async function deleteTopics(send: Send, names: readonly string[]): Promise<DeletedTopic[]> {
  const body = { timeoutMs: DEFAULT_TIMEOUT_MS, topics: names.map((name) => ({ name })) };
  return (await send(DELETE_TOPICS, DELETE_TOPICS_VERSION, body)).responses;
}

/** Creates a topic if it does not exist. Resolves once the topic appears in the brokers' metadata. */
export function ensureTopic(cluster: Cluster, topic: NewTopic): Promise<void> {
  const what = `topic ${topic.name}`;
  const find = async () => (await cluster.metadata([topic.name])).topics[0]!;
  return cluster.retrying(async () => {
    const found = await find();
    if (found.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return throwIfFailed(found, what);
    const created = await createTopic(cluster, topic);
    if (created.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) throwIfFailed(created, what);
    throwIfFailed(await find(), what);
  });
}

/** A topic's metadata, or undefined if it does not exist. Does not retry. */
export async function existingTopic(cluster: Cluster, name: string) {
  const found = (await cluster.metadata([name])).topics[0]!;
  if (found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return undefined;
  throwIfFailed(found, `topic ${name}`);
  return found;
}
