/** Finds log dirs that are offline or nearly full, and says what to do. */

import type { Cluster } from '../../client/cluster.ts';
import { errorOf } from '../../client/errors.ts';
import { describeLogDirs, isNearlyFull, type LogDir } from '../../client/log-dirs.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Finding } from './finding.ts';

/** A log dir as its broker describes it. */
interface LogDirSpace {
  readonly broker: number;
  readonly path: string;
  readonly isOffline: boolean;
  /** Negative if unknown. */
  readonly usableBytes: number;
  readonly totalBytes: number;
}

export function logDirFindings(dirs: readonly LogDirSpace[]): Finding[] {
  return dirs.flatMap(({ broker, path, isOffline, ...space }): Finding[] => {
    if (isOffline) {
      const advice = 'Its log names the cause. Repair the disk, and start the broker again.';
      return [{ status: 'problem', text: `log dir ${path} of broker ${broker} is offline`, advice }];
    }
    if (!isNearlyFull(space)) return [];
    return [
      {
        status: 'problem',
        text: `the disk of ${path} on broker ${broker} is nearly full: new messages are refused, now or soon`,
        advice:
          'Delete topics (samsa topic delete) or records, shorten retention.ms, or enlarge the disk. Writes then go on by ' +
          'themselves. For tiered topics, shorten local.retention.ms instead, and check that their uploads work.',
      },
    ];
  });
}

/** @param logDirs by broker */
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

/** The log dirs of the brokers that answer and allow it, and the brokers that do not answer in time. */
export async function askForLogDirs(
  cluster: Cluster,
  brokers: ReadonlySet<number>,
  { patienceMs, withSizes }: { readonly patienceMs: number; readonly withSizes: boolean },
): Promise<{ readonly logDirs: ReadonlyMap<number, readonly LogDir[]>; readonly unreachable: ReadonlySet<number> }> {
  const ids = [...brokers].sort((a, b) => a - b);
  const ask = async (id: number) => describeLogDirs(await cluster.broker(id), withSizes ? null : []);
  const late = new AbortController();
  const timer = cluster.ports.clock.after(patienceMs, () => late.abort(new Error('the broker does not answer')));
  const responses = await Promise.allSettled(ids.map((id) => unlessAborted(ask(id), late.signal)));
  timer.cancel();
  const logDirs = new Map<number, readonly LogDir[]>();
  const unreachable = new Set<number>();
  for (const [at, response] of responses.entries()) {
    if (response.status === 'fulfilled') logDirs.set(ids[at]!, response.value);
    else if (response.reason instanceof ConnectionError || response.reason === late.signal.reason)
      unreachable.add(ids[at]!);
  }
  return { logDirs, unreachable };
}
