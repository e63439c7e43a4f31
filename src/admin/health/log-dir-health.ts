/** Detects offline or nearly full log directories and suggests fixes. */

import { ErrorCode } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeLogDirs, isNearlyFull, type LogDir } from '../../client/resources/log-dirs.ts';
import { fromBrokers } from '../../client/samsa/reports.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { suggest } from '../../common/text/advice.ts';
import { CAUSES } from './root-causes.ts';

/**
 * @param logDirs by broker ID
 * @param reported the brokers' own findings, which include the full disks that already reject writes
 */
export function logDirFindings(
  logDirs: ReadonlyMap<number, readonly LogDir[]>,
  reported: readonly Finding[] = [],
): Finding[] {
  const findingsOf = (broker: number, dir: LogDir): Finding[] => {
    if (dir.errorCode === ErrorCode.KAFKA_STORAGE_ERROR) {
      const advice = 'Check the broker log for the cause. Repair the disk and restart the broker.';
      const text = `log directory ${dir.logDir} on broker ${broker} is offline`;
      return [{ status: 'problem', text, advice, cause: CAUSES.logDirOffline(broker) }];
    }
    const full = fullDiskFinding(broker, dir.logDir);
    return isNearlyFull(dir) && !reported.some(({ text }) => text === full.text) ? [full] : [];
  };
  return [...logDirs].flatMap(([broker, dirs]) => dirs.flatMap((dir) => findingsOf(broker, dir)));
}

export function fullDiskFinding(broker: number, path: string): Finding {
  return {
    status: 'problem',
    text: `the disk of ${path} on broker ${broker} is nearly full: writes are being rejected, or soon will be`,
    advice:
      'Delete topics or records, shorten retention.ms, or enlarge the disk. Writes then resume ' +
      'automatically. For tiered topics, shorten local.retention.ms instead, and check that their uploads work.',
    commands: [suggest('Delete a topic', 'samsa topic delete TOPIC')],
  };
}

/** Returns the log directories of the brokers that respond successfully, and the IDs of unreachable brokers. */
export async function queryLogDirs(
  cluster: Cluster,
  brokers: ReadonlySet<number>,
  { timeoutMs, withSizes }: { readonly timeoutMs: number; readonly withSizes: boolean },
): Promise<{ readonly logDirs: ReadonlyMap<number, readonly LogDir[]>; readonly unreachable: ReadonlySet<number> }> {
  const ask = async (id: number) => describeLogDirs(await cluster.broker(id), withSizes ? null : []);
  const logDirs = new Map<number, readonly LogDir[]>();
  const unreachable = new Set<number>();
  for (const { id, report, failure } of await fromBrokers(cluster, { timeoutMs, brokers }, ask)) {
    if (report !== null) logDirs.set(id, report);
    else if (failure instanceof ConnectionError) unreachable.add(id);
  }
  return { logDirs, unreachable };
}
