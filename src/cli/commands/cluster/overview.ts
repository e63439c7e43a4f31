/** Implements the `samsa cluster` commands that show the brokers, the controller quorum and disk usage. */

import { clusterHealth } from '../../../admin/health/cluster-health.ts';
import { quorumOf } from '../../../admin/health/controllers.ts';
import { isAnyUnknown } from '../../../admin/health/reported-findings.ts';
import { isFailing } from '../../../admin/health/root-causes.ts';
import { errorOf } from '../../../client/errors.ts';
import { describeLogDirs as logDirsOf } from '../../../client/resources/log-dirs.ts';
import { fromBrokers, readReport } from '../../../client/samsa/reports.ts';
import { hostAndPort } from '../../../common/net/address.ts';
import { ExitCode } from '../../exit-code.ts';
import type { Session } from '../session.ts';

const TIMEOUT_MS = 5_000;

/** Prints the nodes with their roles, their leader and replica counts, and any problems. Resolves to the exit code. */
export async function describeCluster({ cluster, output }: Pick<Session, 'cluster' | 'output'>): Promise<number> {
  const { clusterId, controllerId, nodes: all, findings } = await clusterHealth(cluster, TIMEOUT_MS);
  const live = all.flatMap(({ id, roles, state }) => (state === 'up' && roles.includes('broker') ? [id] : []));
  const versions = await fromBrokers(cluster, { timeoutMs: TIMEOUT_MS, brokers: live }, (id) =>
    readReport(cluster, id, 'version'),
  );
  const nodes = all.map(({ id, roles, endpoint, rack, state, leads, replicas }) => ({
    node: id,
    roles: roles.join(),
    address: endpoint && hostAndPort(endpoint.host, endpoint.port),
    rack,
    state: state === 'up' && id === controllerId ? 'active controller' : state,
    leads,
    replicas,
    version: versions.find((each) => each.id === id)?.report ?? null,
  }));
  const brokers = all.flatMap(({ id, endpoint, rack, state }) =>
    endpoint === null || state === 'down' ? [] : [{ broker: id, ...endpoint, rack }],
  );
  output.json({ clusterId, controllerId, brokers, nodes, findings: output.runnable(findings) });
  const isHealthy = all.every(({ state }) => state === 'up') && !findings.some(isFailing);
  // This command gates a rolling upgrade, so it also fails for a user who may not read the brokers' reports.
  const code = isHealthy && !isAnyUnknown(findings, live) ? ExitCode.OK : ExitCode.FAILED;
  if (output.isJson) return code;
  output.line(`cluster ${output.style('bold', clusterId)}`);
  output.table(nodes, ['node', 'roles', 'address', 'rack', 'state', 'leads', 'replicas', 'version']);
  for (const finding of findings) output.finding(finding);
  return code;
}

export async function describeQuorum({ cluster, output }: Session): Promise<void> {
  const { leaderId, leaderEpoch, highWatermark, currentVoters, observers } = await quorumOf(cluster);
  const leader = [...currentVoters, ...observers].find(({ replicaId }) => replicaId === leaderId);
  const row = (role: string) => (state: (typeof currentVoters)[number]) => ({
    node: state.replicaId,
    role: state === leader ? 'leader' : role,
    'log-end': state.logEndOffset,
    lag: Math.max(0, highWatermark - state.logEndOffset),
    'caught-up': state.lastCaughtUpTimestamp < 0 ? null : new Date(state.lastCaughtUpTimestamp).toISOString(),
    directory: state.replicaDirectoryId,
  });
  const rows = [...currentVoters.map(row('voter')), ...observers.map(row('observer'))];
  output.json({ leaderId, leaderEpoch, highWatermark, replicas: rows });
  if (output.isJson) return;
  output.line(`leader ${leaderId}, epoch ${leaderEpoch}, high watermark ${highWatermark}`);
  output.table(rows, ['node', 'role', 'log-end', 'lag', 'caught-up', 'directory']);
}

export async function describeLogDirs({ cluster, output }: Session): Promise<void> {
  const { brokers } = await cluster.metadata([]);
  const rows = [];
  for (const { nodeId } of brokers) {
    for (const dir of await logDirsOf(await cluster.broker(nodeId))) {
      const partitions = dir.topics.flatMap((topic) => topic.partitions);
      rows.push({
        broker: nodeId,
        directory: dir.logDir,
        partitions: partitions.length,
        bytes: partitions.reduce((sum, { partitionSize }) => sum + partitionSize, 0),
        usable: dir.usableBytes < 0 ? null : dir.usableBytes,
        error: errorOf(dir)?.error ?? null,
      });
    }
  }
  output.table(rows, ['broker', 'directory', 'partitions', 'bytes', 'usable', 'error']);
}
