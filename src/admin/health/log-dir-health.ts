/** Detects offline or nearly full log directories and suggests fixes. */

import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Cluster } from '../../client/cluster.ts';
import { errorOf } from '../../client/errors.ts';
import { describeLogDirs, isNearlyFull, type LogDir } from '../../client/resources/log-dirs.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { suggest } from '../../common/text/advice.ts';
import { CAUSES } from './root-causes.ts';

/** A log directory as reported by its broker. */
interface LogDirSpace {
  readonly broker: number;
  readonly path: string;
  readonly isOffline: boolean;
  /** The usable space in bytes, or a negative number if it is unknown. */
  readonly usableBytes: number;
  readonly totalBytes: number;
}

/** @param reported the brokers' own findings, which include the full disks that already reject writes */
export function logDirFindings(dirs: readonly LogDirSpace[], reported: readonly Finding[] = []): Finding[] {
  return dirs.flatMap(({ broker, path, isOffline, ...space }): Finding[] => {
    if (isOffline) {
      const advice = 'Check the broker log for the cause. Repair the disk and restart the broker.';
      const text = `log directory ${path} on broker ${broker} is offline`;
      return [{ status: 'problem', text, advice, cause: CAUSES.logDirOffline(broker) }];
    }
    const full = fullDiskFinding(broker, path);
    return isNearlyFull(space) && !reported.some(({ text }) => text === full.text) ? [full] : [];
  });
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

/**
 * Returns the status and disk space of every broker's log directories as a single list.
 * @param logDirs the log directories of each broker, keyed by broker ID
 */
export function logDirSpaces(logDirs: ReadonlyMap<number, readonly LogDir[]>): LogDirSpace[] {
  return [...logDirs].flatMap(([broker, dirs]) =>
    dirs.map(({ logDir: path, usableBytes, totalBytes, ...dir }) => ({
      broker,
      path,
      usableBytes,
      totalBytes,
      isOffline: errorOf(dir)?.error === 'KAFKA_STORAGE_ERROR',
    })),
  );
}

/** Returns the log directories of the brokers that respond successfully, and the IDs of unreachable brokers. */
export async function queryLogDirs(
  cluster: Cluster,
  brokers: ReadonlySet<number>,
  { timeoutMs, withSizes }: { readonly timeoutMs: number; readonly withSizes: boolean },
): Promise<{ readonly logDirs: ReadonlyMap<number, readonly LogDir[]>; readonly unreachable: ReadonlySet<number> }> {
  const ids = [...brokers].sort((a, b) => a - b);
  const ask = async (id: number) => describeLogDirs(await cluster.broker(id), withSizes ? null : []);
  const late = new AbortController();
  const timer = cluster.ports.clock.after(timeoutMs, () => late.abort(new Error('the broker did not respond')));
  const responses = await Promise.allSettled(ids.map((id) => unlessAborted(ask(id), late.signal)));
  timer.cancel();
  const logDirs = new Map<number, readonly LogDir[]>();
  const unreachable = new Set<number>();
  for (const [at, response] of responses.entries()) {
    if (response.status === 'fulfilled') {
      logDirs.set(ids[at]!, response.value);
    } else if (response.reason instanceof ConnectionError || response.reason === late.signal.reason) {
      unreachable.add(ids[at]!);
    }
  }
  return { logDirs, unreachable };
}
