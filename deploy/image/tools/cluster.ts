/** The tools that report on the cluster as a whole, which health checks run. */
import { API_VERSIONS } from '../../../protocol/schema/18-api-versions.ts';
import { apis } from '../../../protocol/schema/requests.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { quorumOf } from '../../../src/admin/health/controllers.ts';
import { UsageError } from '../../../src/cli/commands/arguments.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import { CONNECTION, connectionOf, Options, positiveInteger, print, type Tool, whenConnected } from './options.ts';

type Quorum = Awaited<ReturnType<typeof quorumOf>>;
type Replica = Quorum['currentVoters'][number];

/** Confluent's `cub kafka-ready -b SERVERS BROKERS SECONDS`. */
export const cub: Tool = ([command, ...args], environment) => {
  if (command !== 'kafka-ready') throw new UsageError('only kafka-ready is supported');
  const options = new Options(args, ['bootstrap_broker_list=', 'config='], 2);
  const [brokers = '', seconds = ''] = options.positionals;
  const connection = {
    servers: options.required('bootstrap_broker_list'),
    file: options.optional('config'),
    brokers: positiveInteger(brokers, 'the number of brokers'),
    timeoutMs: positiveInteger(seconds, 'the timeout') * 1000,
  };
  return whenConnected(connection, environment, async () => {});
};

export const clusterTool: Tool = ([command, ...args], environment) => {
  if (command !== 'cluster-id') throw new UsageError('only cluster-id is supported; see samsa cluster --help');
  const options = new Options(args, [...CONNECTION, 'config=']);
  const connection = { ...connectionOf(options), file: options.optional('command-config', 'config') };
  return whenConnected(connection, environment, async (session) => {
    print(session, `Cluster ID: ${(await session.cluster.metadata([])).clusterId}`);
  });
};

export const brokerApiVersions: Tool = (args, environment) =>
  whenConnected(connectionOf(new Options(args, CONNECTION)), environment, async (session) => {
    for (const { nodeId, host, port, rack } of (await session.cluster.metadata([])).brokers) {
      // As in Kafka, an advertised address that does not work from here is no failure.
      const versions = await versionsOf(session.cluster, nodeId).catch((failure: unknown) => {
        if (!(failure instanceof ConnectionError)) throw failure;
        return `ERROR: ${failure.message}`;
      });
      print(session, `${host}:${port} (id: ${nodeId} rack: ${rack} isFenced: false) -> ${versions}`);
    }
  });

async function versionsOf(cluster: Cluster, nodeId: number): Promise<string> {
  const link = await cluster.broker(nodeId);
  const response = await link.send(API_VERSIONS, {}, { maxVersion: 0 });
  throwIfFailed(response, `broker ${nodeId}`);
  const lines = apis.flatMap(({ request }) => {
    const name = `\t${request.name.replace(/Request$/, '')}(${request.apiKey})`;
    const range = response.apiKeys.find(({ apiKey }) => apiKey === request.apiKey);
    if (range === undefined) return request.listeners?.includes('broker') ? `${name}: UNSUPPORTED` : [];
    const versions = [...new Set([range.minVersion, range.maxVersion])].join(' to ');
    return `${name}: ${versions} [usable: ${link.versionOf(request)}]`;
  });
  return `(\n${lines.join(',\n')}\n)`;
}

export const metadataQuorum: Tool = (args, environment) => {
  const options = new Options(args, [...CONNECTION, 'status', 'replication'], 1);
  if (options.positionals[0] !== 'describe') {
    throw new UsageError('only describe is supported; see samsa cluster --help');
  }
  const report = options.oneOf(['status', 'replication']);
  return whenConnected(connectionOf(options), environment, async (session) => {
    const { cluster } = session;
    const quorum = await cluster.retrying(() => quorumOf(cluster));
    const leader = quorum.currentVoters.find(({ replicaId }) => replicaId === quorum.leaderId)!;
    const { clusterId } = await cluster.metadata([]);
    print(session, ...(report === 'status' ? status(quorum, leader, clusterId) : replication(quorum, leader)));
  });
};

function status(quorum: Quorum, leader: Replica, clusterId: string | null): string[] {
  const last = quorum.currentVoters.reduce((a, b) => (b.logEndOffset < a.logEndOffset ? b : a));
  const lagMs = last.lastCaughtUpTimestamp < 0 ? -1 : leader.lastCaughtUpTimestamp - last.lastCaughtUpTimestamp;
  const describe = ({ replicaId, replicaDirectoryId }: Replica): string => {
    const listeners = quorum.nodes.find(({ nodeId }) => nodeId === replicaId)?.listeners ?? [];
    const endpoints = listeners.map(({ name, host, port }) => `"${name}://${host}:${port}"`).join(', ');
    const directory = replicaDirectoryId === ZERO_UUID ? '' : `, "directoryId": "${replicaDirectoryId}"`;
    return `{"id": ${replicaId}${directory}${endpoints && `, "endpoints": [${endpoints}]`}}`;
  };
  return Object.entries({
    ClusterId: clusterId,
    LeaderId: quorum.leaderId,
    LeaderEpoch: quorum.leaderEpoch,
    HighWatermark: quorum.highWatermark,
    MaxFollowerLag: leader.logEndOffset - last.logEndOffset,
    MaxFollowerLagTimeMs: lagMs,
    CurrentVoters: `[${quorum.currentVoters.map(describe).join(', ')}]`,
    CurrentObservers: `[${quorum.observers.map(describe).join(', ')}]`,
  }).map(([name, value]) => `${name}:`.padEnd(24) + value);
}

function replication({ currentVoters, observers }: Quorum, leader: Replica): string[] {
  const row = (role: string) => (each: Replica) => [
    each.replicaId,
    each.replicaDirectoryId,
    each.logEndOffset,
    leader.logEndOffset - each.logEndOffset,
    each.lastFetchTimestamp,
    each.lastCaughtUpTimestamp,
    role,
  ];
  const rows = [
    ['NodeId', 'DirectoryId', 'LogEndOffset', 'Lag', 'LastFetchTimestamp', 'LastCaughtUpTimestamp', 'Status'],
    row('Leader')(leader),
    ...currentVoters.filter((each) => each !== leader).map(row('Follower')),
    ...observers.map(row('Observer')),
  ].map((cells) => cells.map(String));
  const width = (column: number): number => Math.max(...rows.map((cells) => cells[column]!.length));
  return rows.map((cells) => cells.map((cell, column) => `${cell.padEnd(width(column))}\t`).join(''));
}
