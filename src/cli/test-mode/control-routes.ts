/**
 * The routes of the control interface (docs/reference/control-routes.md). Each one passes its fields to a method of the
 * embedded API, which validates them.
 */

import { codec, decodeWhole } from '../../../protocol/codec.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { fromJson, type Json, toJson } from '../../../protocol/json.ts';
import { Writer } from '../../../protocol/wire/writer.ts';
import { apiName } from '../../broker/dispatch/request-stats.ts';
import { didYouMean } from '../../common/text/closest-name.ts';
import { clientConfig } from '../../embedded/client-configs.ts';
import type { ClusterBroker } from '../../embedded/cluster/cluster-node.ts';
import type { EmbeddedCluster } from '../../embedded/cluster/embedded-cluster.ts';
import type { EmbeddedBroker } from '../../embedded/embedded-broker.ts';
import type { InjectedFault } from '../../embedded/faults/active-fault.ts';
import type { Fault } from '../../embedded/faults/fault.ts';
import { PRODUCE_OPTIONS, TRACE_OPTIONS } from '../../embedded/method-options.ts';
import {
  amountOf,
  booleanOf,
  fieldsOf,
  integerOf,
  listOf,
  objectOf,
  reject,
  stringOf,
} from '../../embedded/read-options.ts';
import type { TopicOptions } from '../../embedded/start-topics.ts';
import type { WaitOptions } from '../../embedded/wait-for.ts';
import { messageOf, type ReadRequest, recordsResponse } from './control-records.ts';
import type { Route } from './control-server.ts';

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

type Timed = { readonly timeoutMs?: unknown };
type OfGroup = { readonly group: string };
type OfTopic = { readonly topic: string };
type OfNode = { readonly nodeId?: unknown };
type ConfigRequest = { readonly library: string; readonly role: string; readonly groupProtocol?: unknown };
type OfFault = { readonly id: string };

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
    route('GET /client-configs/{library}/{role}', ['groupProtocol'], (request: ConfigRequest) => {
      const { library, role, groupProtocol } = request;
      const own = groupProtocol === undefined ? {} : { 'group.protocol': stringOf('groupProtocol', groupProtocol) };
      return clientConfig(target.bootstrapServers, library, role, own);
    }),
    route('GET /clock', [], () => ({ now: target.clock.now() })),
    route('POST /clock/advance', ['ms'], async ({ ms }: { ms: unknown }) => {
      await target.clock.advance(integerOf('ms', ms));
      return { now: target.clock.now() };
    }),
    ...faultRoutes(target, faults),
    ...scenarioRoutes(target),
    ...diagnosticsRoutes(target),
    ...topicRoutes(target),
    ...recordRoutes(target),
    route('GET /groups/{group}/offsets', [], async ({ group }: OfGroup) => ({
      offsets: await target.committedOffsets(group),
    })),
    route('POST /groups/{group}/wait', ['timeoutMs'], async (request: OfGroup & Timed) => ({
      offsets: await waiting(request, (options) => target.waitForConsumerGroup(request.group, options)),
    })),
    route('POST /queues/{queue}/wait', ['timeoutMs'], (request: { queue: string } & Timed) =>
      waiting(request, (options) => target.waitForQueue(request.queue, options)),
    ),
    route('POST /requests', ['api', 'version', 'body', 'nodeId'], (request) => sendRequest(target, request)),
    ...clusterRoutes(target),
  ];
}

/**
 * Describes the addresses of the broker or cluster, in the same form as the JSON line that is printed when it is ready.
 */
export function describe(target: Target) {
  const { bootstrapServers, brokers, timerHint } = target;
  const described = { bootstrapServers, ...urlsOf(target), brokers: brokers.map(describeBroker) };
  return timerHint === undefined ? described : { ...described, timerHint };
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

function waitOptionsOf({ timeoutMs }: Timed): WaitOptions {
  return timeoutMs === undefined ? {} : { timeout: amountOf('timeoutMs', timeoutMs) };
}

/**
 * Runs one of the embedded API's wait methods. Such a method rejects with the most recent reason that its condition was
 * not met; this function reports that as a timeout.
 */
function waiting<T>(request: Timed, wait: (options: WaitOptions) => Promise<T>): Promise<T> {
  return wait(waitOptionsOf(request)).catch(failWith('REQUEST_TIMED_OUT'));
}

/** Converts a failure to a Kafka error, unless the request was invalid. */
function failWith(error: 'REQUEST_TIMED_OUT' | 'INVALID_REQUEST'): (cause: Error) => never {
  return (cause) => {
    throw cause instanceof TypeError ? cause : new KafkaError(error, cause.message, { cause });
  };
}

function brokerOf({ brokers }: Target, given: unknown): ClusterBroker {
  const nodeId = integerOf('nodeId', given);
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

  const faultOf = (id: string): KnownFault => {
    const found = faults.get(integerOf('id', id));
    if (found !== undefined) return found;
    throw new KafkaError('RESOURCE_NOT_FOUND', `there is no fault ${id}; a reset removes all faults`);
  };

  return [
    route('POST /faults', null, (request: Fault & OfNode) => {
      if (faults.size >= MAX_FAULTS) throw new RangeError(`${MAX_FAULTS} faults were injected since the last reset`);
      const { nodeId, ...fault } = request;
      const scope = nodeId === undefined ? target : brokerOf(target, nodeId);
      const known = { handle: scope.faults.inject(fault), id: ++lastId, fault: request };
      faults.set(known.id, known);
      return describeFault(known);
    }),
    route('GET /faults/{id}', [], ({ id }: OfFault) => describeFault(faultOf(id))),
    route('POST /faults/{id}/wait', ['times', 'timeoutMs'], async (request: OfFault & Timed & { times?: unknown }) => {
      const known = faultOf(request.id);
      const times = integerOf('times', request.times ?? 1);
      const check = (): void => {
        const { fired } = known.handle;
        if (fired < times) throw new Error(`the fault ${JSON.stringify(known.fault)} fired ${fired} of ${times} times`);
      };

      const polled = waiting(request, (options) => target.waitFor(check, options));
      // Respond at once, because the caller may have to stop a client that keeps working.
      await Promise.race([polled, known.handle.whenFired(times).catch(() => polled)]);
      return describeFault(known);
    }),
    route('POST /faults/{id}/release', ['disconnect'], ({ id, ...options }: OfFault) =>
      faultOf(id).handle.release(options),
    ),
    route('POST /faults/verify', [], () => target.faults.verify()),
    route('DELETE /faults/{id}', [], ({ id }: OfFault) => faultOf(id).handle.remove()),
    route('DELETE /faults', ['nodeId'], ({ nodeId }: OfNode) => {
      const scopes = nodeId === undefined ? [target, ...target.brokers] : [brokerOf(target, nodeId)];
      for (const scope of scopes) scope.faults.clear();
    }),
  ];
}

const CONTROL_FIELDS = ['timeoutMs', 'wait'];

function controlOptionsOf({ timeoutMs, ...fields }: Timed): WaitOptions {
  return { ...fields, ...waitOptionsOf({ timeoutMs }) };
}

function scenarioRoutes(target: Target): Route[] {
  return [
    route(
      'POST /groups/{group}/redeliver',
      ['topic', 'partition', 'offset', ...CONTROL_FIELDS],
      ({ group, ...fields }: OfGroup) => target.redeliver(group, controlOptionsOf(fields)),
    ),
    route('POST /groups/{group}/rebalance', CONTROL_FIELDS, ({ group, ...fields }: OfGroup) =>
      target.rebalance(group, controlOptionsOf(fields)),
    ),
    route('POST /groups/{group}/expire', CONTROL_FIELDS, ({ group, ...fields }: OfGroup) =>
      target.expireMembers(group, controlOptionsOf(fields)),
    ),
    route('POST /producers/{transactionalId}/fence', [], (request: { transactionalId: string }) =>
      target.fenceProducer(request.transactionalId),
    ),
  ];
}

function diagnosticsRoutes(target: Target): Route[] {
  return [
    route('GET /findings', ['cleared'], async (options) => ({ findings: await target.findings(options) })),
    route('POST /findings/verify', ['ignore', 'strict'], (options) =>
      target.assertNoFindings(options).catch(failWith('INVALID_REQUEST')),
    ),
    route('GET /clients', [], () => ({ clients: target.clients() })),
    route('GET /trace', Object.keys(TRACE_OPTIONS), (filter) => ({ requests: target.trace(filter) })),
  ];
}

function topicRoutes(target: Target): Route[] {
  return [
    route('GET /topics', [], async () => ({ topics: await target.topics() })),
    route(
      'POST /topics',
      ['name', 'numPartitions', 'replicationFactor', 'configs'],
      ({ name, ...options }: { name: string } & TopicOptions) => {
        rejectRounded(options.configs ?? {});
        return target.createTopic(name, options);
      },
    ),
    route('GET /topics/{topic}', [], async ({ topic }: OfTopic) => {
      const { name, topicId, partitions } = await target.getTopicMetadata(topic);
      const described = partitions.map((each) => ({
        partition: each.partitionIndex,
        leader: each.leaderId,
        leaderEpoch: each.leaderEpoch,
        replicas: each.replicaNodes,
        isr: each.isrNodes,
      }));
      return { name, topicId, partitions: described.sort((a, b) => a.partition - b.partition) };
    }),
    route('DELETE /topics/{topic}', [], ({ topic }: OfTopic) => target.deleteTopic(topic)),
    route(
      'POST /topics/{topic}/compact',
      ['dropTombstones', 'timeoutMs'],
      ({ topic, dropTombstones = false, ...timed }: OfTopic & Timed & { dropTombstones?: boolean }) =>
        target.compact(topic, { ...waitOptionsOf(timed), dropTombstones }),
    ),
  ];
}

function rejectRounded(configs: object): void {
  for (const [key, value] of Object.entries(configs)) {
    const isRounded = Number.isInteger(value) && !Number.isSafeInteger(value);
    if (isRounded) reject(`configs.${key}`, 'a string if it is 2^53 or more', value);
  }
}

function recordRoutes(target: Target): Route[] {
  return [
    route(
      'POST /topics/{topic}/records',
      ['records', ...Object.keys(PRODUCE_OPTIONS)],
      async ({ topic, records, ...options }: OfTopic & { records: unknown }) => ({
        records: await target.produce(topic, listOf('records', records, messageOf), options),
      }),
    ),
    route('GET /topics/{topic}/records', ['format', 'decode'], (request: ReadRequest) =>
      recordsResponse(target, request, () => target.records(request.topic)),
    ),
    route(
      'POST /topics/{topic}/wait',
      ['count', 'timeoutMs', 'format', 'decode'],
      (request: ReadRequest & Timed & { count?: number }) =>
        recordsResponse(target, request, () =>
          waiting(request, (options) => target.waitForRecords(request.topic, request.count, options)),
        ),
    ),
    route(
      'POST /topics/{topic}/consume',
      ['partition', 'offset', 'maxMessages', 'maxWaitMs', 'isolation', 'format', 'decode'],
      ({ topic, format, decode, ...range }: ReadRequest) =>
        recordsResponse(target, { topic, format, decode }, () => target.consume(topic, range)),
    ),
    route('POST /transactions', ['records', 'offsets', 'abort'], (request) => runTransaction(target, request)),
  ];
}

const commitOf = fieldsOf({ group: stringOf, topic: stringOf, partition: integerOf, offset: integerOf });

async function runTransaction(target: Target, request: { records?: unknown; offsets?: unknown; abort?: unknown }) {
  const messages = listOf('records', request.records ?? [], (name, given) => {
    const { topic, ...record }: { topic?: unknown } = objectOf(name, given);
    return { topic: stringOf(`${name}.topic`, topic), message: messageOf(name, record) };
  });
  const commits = listOf('offsets', request.offsets ?? [], (name, given) => {
    const { group, topic, partition, offset } = commitOf(name, given);
    if (group === undefined || topic === undefined || partition === undefined || offset === undefined) {
      return reject(name, '{"group", "topic", "partition", "offset"}', given);
    }
    return { group, offset: { topic, partition, offset } };
  });
  const abort = booleanOf('abort', request.abort ?? false) ? new Error('aborted on request') : undefined;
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
async function sendRequest(
  target: Target,
  request: OfNode & { api: unknown; version: unknown; body?: Json },
): Promise<Json> {
  const { apis } = await import('../../../protocol/schema/requests.ts');
  const name = stringOf('api', request.api);
  const version = integerOf('version', request.version);
  const names = apis.map((each) => apiName(each.request.name));
  const api = apis[names.indexOf(name)];
  if (api === undefined) throw new TypeError(`there is no API ${name}.${didYouMean(name, names)}`);
  const writer = new Writer();
  try {
    const exact = fromJson(api.request, request.body ?? {});
    codec(api.request, version, { exact: true }).encode(exact, writer);
  } catch (cause) {
    throw new TypeError(`invalid ${name} request: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
  const { client } = request.nodeId === undefined ? target : brokerOf(target, request.nodeId);
  const response = await client.request(api, version, decodeWhole(api.request, version, writer.toBuffer()));
  return toJson(api.response, version, response);
}

function clusterRoutes(target: Target): Route[] {
  const cluster = (): EmbeddedCluster => {
    if ('kill' in target) return target;
    throw new TypeError('this route needs a cluster: start Samsa with --brokers 3, or --brokers 1 for a single node');
  };

  const onBroker = (action: string, fields: string[], run: (broker: ClusterBroker, options: object) => unknown) =>
    route(`POST /brokers/{nodeId}/${action}`, fields, async ({ nodeId, ...options }: OfNode) => {
      const broker = brokerOf(cluster(), nodeId);
      await run(broker, options);
      return describeBroker(broker);
    });

  return [
    route(
      'GET /topics/{topic}/partitions/{partition}/leader',
      ['timeoutMs'],
      (request: OfTopic & Timed & { partition: number }) =>
        waiting(request, (options) => target.leaderOf(request.topic, request.partition, options)).then(describeBroker),
    ),
    route('GET /controller', ['timeoutMs'], (request) =>
      waiting(request, (options) => target.activeController(options)).then(describeBroker),
    ),
    ...(['stop', 'start', 'restart', 'heal'] as const).map((action) =>
      onBroker(action, [], (broker) => cluster()[action](broker)),
    ),
    onBroker('kill', ['wait'], (broker, options) => cluster().kill(broker, options)),
    onBroker('isolate', ['fromClients', 'wait'], (broker, options) => cluster().isolate(broker, options)),
    route('POST /heal', [], () => cluster().heal()),
  ];
}
