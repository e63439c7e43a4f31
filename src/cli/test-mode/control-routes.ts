/**
 * The routes of the control interface (docs/guides/testing/test-mode.md). Each one calls a method of the embedded API.
 */

import { codec, decodeWhole } from '../../../protocol/codec.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { fromJson, type Json, toJson } from '../../../protocol/json.ts';
import type { FindingCode } from '../../../protocol/samsa/diagnostics.ts';
import { Writer } from '../../../protocol/wire/writer.ts';
import { apiName } from '../../broker/dispatch/request-stats.ts';
import { PARTITIONER_NAMES } from '../../client/produce/partitioner.ts';
import { didYouMean } from '../../common/text/closest-name.ts';
import type { ClusterBroker } from '../../embedded/cluster/cluster-node.ts';
import type { EmbeddedCluster } from '../../embedded/cluster/embedded-cluster.ts';
import type { EmbeddedBroker } from '../../embedded/embedded-broker.ts';
import { PRODUCE_OPTIONS, type WaitOptions } from '../../embedded/embedded-client.ts';
import type { InjectedFault } from '../../embedded/faults/active-fault.ts';
import type { Fault } from '../../embedded/faults/fault.ts';
import { RECORD_FIELDS, readRecord, readSchema, recordsResponse } from './control-records.ts';
import type { Route } from './control-server.ts';
import type { Fields } from './fields.ts';

export type Target = EmbeddedBroker | EmbeddedCluster;

export interface ControlOptions {
  readonly target: Target;
  /** Returns the current status, in the form of the JSON line that is printed when the broker is ready. */
  status(): object;
  /** Starts a graceful shutdown of the process. */
  stop(): void;
}

/** The maximum number of faults that can be injected before the next reset. */
const MAX_FAULTS = 10_000;
const COMPRESSIONS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;

const route = (operation: string, fields: Route['fields'], handle: Route['handle']): Route => ({
  operation,
  fields,
  handle,
});

export function controlRoutes({ target, status, stop }: ControlOptions): Route[] {
  const faults = new Map<number, KnownFault>();
  return [
    route('GET /', [], status),
    route('POST /reset', [], () => {
      faults.clear();
      return target.reset();
    }),
    route('POST /shutdown', [], () => {
      stop();
      target.faults.verify();
    }),
    route('GET /clock', [], () => ({ now: target.clock.now() })),
    route('POST /clock/advance', ['ms'], async (request) => {
      await target.clock.advance(request.integer('ms'));
      return { now: target.clock.now() };
    }),
    ...faultRoutes(target, faults),
    ...scenarioRoutes(target),
    ...diagnosticsRoutes(target),
    ...topicRoutes(target),
    ...recordRoutes(target),
    route('GET /groups/{group}/offsets', [], async (request) => ({
      offsets: await target.committedOffsets(request.string('group')),
    })),
    route('POST /groups/{group}/wait', ['timeoutMs'], async (request) => ({
      offsets: await waiting(request, (options) => target.waitForConsumerGroup(request.string('group'), options)),
    })),
    route('POST /queues/{queue}/wait', ['timeoutMs'], async (request) => ({
      ...(await waiting(request, (options) => target.waitForQueue(request.string('queue'), options))),
    })),
    route('POST /requests', ['api', 'version', 'body', 'nodeId'], (request) => sendRequest(target, request)),
    ...clusterRoutes(target),
  ];
}

/**
 * Describes the addresses of the broker or cluster, in the same form as the JSON line that is printed when it is ready.
 */
export function describe(target: Target) {
  const { bootstrapServers, brokers } = target;
  return { bootstrapServers, ...urlsOf(target), brokers: brokers.map(describeBroker) };
}

function describeBroker(broker: ClusterBroker) {
  const { nodeId, address, isRunning } = broker;
  return { nodeId, address, isRunning, ...urlsOf(broker) };
}

/**
 * Returns the HTTP API and schema registry URLs. If a service is disabled or not running, its getter throws, and its
 * URL is reported as null.
 */
function urlsOf(source: Pick<ClusterBroker, 'httpUrl' | 'schemaRegistryUrl'>) {
  const urlOrNull = (name: keyof typeof source): string | null => {
    try {
      return source[name];
    } catch {
      return null;
    }
  };
  return { httpUrl: urlOrNull('httpUrl'), schemaRegistryUrl: urlOrNull('schemaRegistryUrl') };
}

/**
 * Runs one of the embedded API's wait methods. Such a method rejects with the most recent reason that its condition was
 * not met; this function reports any such rejection as a timeout.
 */
async function waiting<T>(request: Fields, wait: (options: WaitOptions) => Promise<T>): Promise<T> {
  const options = request.has('timeoutMs') ? { timeout: request.integer('timeoutMs') } : {};
  try {
    return await wait(options);
  } catch (cause) {
    throw new KafkaError('REQUEST_TIMED_OUT', cause instanceof Error ? cause.message : String(cause), { cause });
  }
}

/** Returns the broker identified by the request's `nodeId` field. */
function brokerOf({ brokers }: Target, request: Fields): ClusterBroker {
  const nodeId = request.integer('nodeId');
  const found = brokers.find((broker) => broker.nodeId === nodeId);
  if (found !== undefined) return found;
  const ids = brokers.map((broker) => broker.nodeId).join(', ');
  throw new KafkaError('BROKER_ID_NOT_REGISTERED', `there is no broker ${nodeId}; the node IDs are ${ids}`);
}

interface KnownFault {
  readonly id: number;
  readonly fault: object;
  readonly handle: InjectedFault;
}

function faultRoutes(target: Target, faults: Map<number, KnownFault>): Route[] {
  // Fault IDs are never reused, so an ID left over from an earlier test cannot refer to a new fault.
  let lastId = 0;

  const describeFault = ({ id, fault, handle: { fired, held, request } }: KnownFault) => ({
    id,
    fired,
    held,
    fault,
    request,
  });

  const faultOf = (request: Fields): KnownFault => {
    const found = faults.get(request.integer('id'));
    if (found !== undefined) return found;
    throw new KafkaError(
      'RESOURCE_NOT_FOUND',
      `there is no fault ${request.integer('id')}; a reset removes all faults`,
    );
  };

  return [
    route('POST /faults', null, (request) => {
      if (faults.size >= MAX_FAULTS) throw new RangeError(`${MAX_FAULTS} faults were injected since the last reset`);
      const { nodeId: _, ...fault } = request.values;
      const scope = request.has('nodeId') ? brokerOf(target, request) : target;
      // The cast is safe because `inject` validates the fault.
      const known = { handle: scope.faults.inject(fault as object as Fault), id: ++lastId, fault: request.values };
      faults.set(known.id, known);
      return describeFault(known);
    }),
    route('GET /faults/{id}', [], (request) => describeFault(faultOf(request))),
    route('POST /faults/{id}/wait', ['times', 'timeoutMs'], async (request) => {
      const known = faultOf(request);
      const times = request.has('times') ? request.integer('times') : 1;
      const check = (): void => {
        const { fired } = known.handle;
        if (fired < times) throw new Error(`the fault ${JSON.stringify(known.fault)} fired ${fired} of ${times} times`);
      };

      const polled = waiting(request, (options) => target.waitFor(check, options));
      // Respond at once, because the caller may have to stop a client that keeps working.
      await Promise.race([polled, known.handle.whenFired(times).catch(() => polled)]);
      return describeFault(known);
    }),
    route('POST /faults/{id}/release', ['disconnect'], (request) =>
      faultOf(request).handle.release(request.optional({ disconnect: (name) => request.boolean(name) })),
    ),
    route('POST /faults/verify', [], () => target.faults.verify()),
    route('DELETE /faults/{id}', [], (request) => faultOf(request).handle.remove()),
    route('DELETE /faults', ['nodeId'], (request) => {
      const scopes = request.has('nodeId') ? [brokerOf(target, request)] : [target, ...target.brokers];
      for (const scope of scopes) scope.faults.clear();
    }),
  ];
}

function scenarioRoutes(target: Target): Route[] {
  return [
    route('POST /groups/{group}/redeliver', ['topic', 'partition', 'offset'], (request) => {
      const integer = (name: string): number => request.integer(name);
      const from = request.optional({ topic: (name) => request.string(name), partition: integer, offset: integer });
      return target.redeliver(request.string('group'), from);
    }),
    route('POST /groups/{group}/rebalance', ['timeoutMs'], (request) =>
      target.rebalance(
        request.string('group'),
        request.has('timeoutMs') ? { timeout: request.integer('timeoutMs') } : {},
      ),
    ),
    route('POST /groups/{group}/expire', [], (request) => target.expireMembers(request.string('group'))),
    route('POST /producers/{transactionalId}/fence', [], (request) =>
      target.fenceProducer(request.string('transactionalId')),
    ),
  ];
}

function diagnosticsRoutes(target: Target): Route[] {
  const flagIn = (request: Fields) => (name: string) => request.oneOf(name, ['true', 'false']) === 'true';
  return [
    route('GET /findings', ['cleared'], async (request) => ({
      findings: await target.findings(request.optional({ cleared: flagIn(request) })),
    })),
    route('POST /findings/verify', ['ignore', 'strict'], async (request) => {
      // The cast is safe because `assertNoFindings` validates the codes.
      const ignore = (request.values.ignore ?? []) as FindingCode[];
      const strict = request.has('strict') && request.boolean('strict');
      await target.assertNoFindings({ ignore, strict }).catch((cause: Error) => {
        throw new KafkaError('INVALID_REQUEST', cause.message, { cause });
      });
    }),
    route('GET /clients', [], () => ({ clients: target.clients() })),
    route('GET /trace', ['after', 'clientId', 'topic', 'groupId', 'api', 'skipsIdle'], (request) => {
      const text = (name: string): string => request.string(name);
      const filter = request.optional({
        after: (name) => request.integer(name),
        skipsIdle: flagIn(request),
        clientId: text,
        topic: text,
        groupId: text,
        api: text,
      });
      return { requests: target.trace(filter) };
    }),
  ];
}

function topicRoutes(target: Target): Route[] {
  return [
    route('GET /topics', [], async () => ({ topics: await target.topics() })),
    route('POST /topics', ['name', 'numPartitions', 'replicationFactor', 'configs'], (request) => {
      const count = (name: string): number => request.integer(name, 1);
      const configs = (name: string) => configsOf(request.object(name));
      const options = request.optional({ numPartitions: count, replicationFactor: count, configs });
      return target.createTopic(request.string('name'), options);
    }),
    route('GET /topics/{topic}', [], async (request) => {
      const { name, topicId, partitions } = await target.getTopicMetadata(request.string('topic'));
      const described = partitions.map((each) => ({
        partition: each.partitionIndex,
        leader: each.leaderId,
        leaderEpoch: each.leaderEpoch,
        replicas: each.replicaNodes,
        isr: each.isrNodes,
      }));
      return { name, topicId, partitions: described.sort((a, b) => a.partition - b.partition) };
    }),
    route('DELETE /topics/{topic}', [], (request) => target.deleteTopic(request.string('topic'))),
  ];
}

function configsOf(configs: Fields): Record<string, string> {
  const entries = Object.entries(configs.values).map(([key, value]) => {
    const isRounded = Number.isInteger(value) && !Number.isSafeInteger(value);
    return [key, isRounded ? configs.reject(key, 'a string if it is 2^53 or more') : String(value)];
  });
  return Object.fromEntries(entries);
}

function recordRoutes(target: Target): Route[] {
  return [
    route('POST /topics/{topic}/records', ['records', ...PRODUCE_OPTIONS], async (request) => {
      if (!request.has('records')) request.reject('records', 'a list');
      const messages = request.list('records', RECORD_FIELDS).map(readRecord);
      const options = request.optional({
        acks: (name) => request.oneOf(name, [-1, 1]),
        timeoutMs: (name) => request.integer(name),
        allowAutoTopicCreation: (name) => request.boolean(name),
        partitioner: (name) => request.oneOf(name, PARTITIONER_NAMES),
        compression: (name) => request.oneOf(name, COMPRESSIONS),
        keySchema: (name) => readSchema(request, name),
        valueSchema: (name) => readSchema(request, name),
      });
      return { records: await target.produce(request.string('topic'), messages, options) };
    }),
    route('GET /topics/{topic}/records', ['format', 'decode'], (request) =>
      recordsResponse(target, request, () => target.records(request.string('topic'))),
    ),
    route('POST /topics/{topic}/wait', ['count', 'timeoutMs', 'format', 'decode'], (request) => {
      const count = request.has('count') ? request.integer('count') : 1;
      return recordsResponse(target, request, () =>
        waiting(request, (options) => target.waitForRecords(request.string('topic'), count, options)),
      );
    }),
    route(
      'POST /topics/{topic}/consume',
      ['partition', 'offset', 'maxMessages', 'maxWaitMs', 'isolation', 'format', 'decode'],
      (request) => {
        const integer = (name: string): number => request.integer(name);
        const options = request.optional({
          partition: integer,
          offset: (name) =>
            /^[a-z]/i.test(String(request.values[name])) ? request.oneOf(name, ['earliest', 'latest']) : integer(name),
          maxMessages: integer,
          maxWaitMs: integer,
          isolation: (name) => request.oneOf(name, ['read_committed', 'read_uncommitted']),
        });
        return recordsResponse(target, request, () => target.consume(request.string('topic'), options));
      },
    ),
    route('POST /transactions', ['records', 'offsets', 'abort'], (request) => runTransaction(target, request)),
  ];
}

async function runTransaction(target: Target, request: Fields) {
  const messages = request
    .list('records', ['topic', ...RECORD_FIELDS])
    .map((each) => ({ topic: each.string('topic'), message: readRecord(each) }));
  const commits = request.list('offsets', ['group', 'topic', 'partition', 'offset']).map((each) => ({
    group: each.string('group'),
    offset: { topic: each.string('topic'), partition: each.integer('partition'), offset: each.integer('offset') },
  }));
  const abort = request.has('abort') && request.boolean('abort') ? new Error('aborted on request') : undefined;
  const records: object[] = [];
  try {
    await target.transaction(async (transaction) => {
      for (const { topic, message } of messages) records.push(await transaction.send(topic, message));
      for (const { group, offset } of commits) await transaction.commitOffsets(group, [offset]);
      if (abort !== undefined) throw abort;
    });
  } catch (failure) {
    if (failure !== abort) throw failure;
  }
  return { records };
}

/** Sends an arbitrary Kafka request. The request and response bodies use the same JSON format as `samsa wire`. */
async function sendRequest(target: Target, request: Fields): Promise<Json> {
  const { apis } = await import('../../../protocol/schema/requests.ts');
  const name = request.string('api');
  const version = request.integer('version');
  const names = apis.map((each) => apiName(each.request.name));
  const api = apis[names.indexOf(name)];
  if (api === undefined) throw new TypeError(`there is no API ${name}.${didYouMean(name, names)}`);
  const writer = new Writer();
  try {
    // The cast is safe because the body was parsed from JSON.
    const exact = fromJson(api.request, (request.values.body ?? {}) as Json);
    codec(api.request, version, { exact: true }).encode(exact, writer);
  } catch (cause) {
    throw new TypeError(`invalid ${name} request: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
  const { client } = request.has('nodeId') ? brokerOf(target, request) : target;
  const response = await client.request(api, version, decodeWhole(api.request, version, writer.toBuffer()));
  return toJson(api.response, version, response);
}

function clusterRoutes(target: Target): Route[] {
  const cluster = (): EmbeddedCluster => {
    if ('kill' in target) return target;
    throw new TypeError('this route needs a cluster: start Samsa with --brokers 3, or --brokers 1 for a single node');
  };

  const onBroker = (
    action: string,
    fields: readonly string[],
    run: (broker: ClusterBroker, request: Fields) => unknown,
  ) =>
    route(`POST /brokers/{nodeId}/${action}`, fields, async (request) => {
      const broker = brokerOf(cluster(), request);
      await run(broker, request);
      return describeBroker(broker);
    });

  return [
    route('GET /topics/{topic}/partitions/{partition}/leader', ['timeoutMs'], async (request) => {
      const topic = request.string('topic');
      const partition = request.integer('partition');
      return describeBroker(await waiting(request, (options) => target.leaderOf(topic, partition, options)));
    }),
    route('GET /controller', ['timeoutMs'], async (request) =>
      describeBroker(await waiting(request, (options) => target.activeController(options))),
    ),
    ...(['kill', 'stop', 'start', 'restart', 'heal'] as const).map((action) =>
      onBroker(action, [], (broker) => cluster()[action](broker)),
    ),
    onBroker('isolate', ['fromClients'], (broker, request) =>
      cluster().isolate(broker, request.optional({ fromClients: (name) => request.boolean(name) })),
    ),
    route('POST /heal', [], () => cluster().heal()),
  ];
}
