import { describe, expect, it } from 'vitest';
import type { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import { emptyImage } from '../../../src/broker/metadata/image/image.ts';
import { LogDirs, LogDirsFailedError, usableLogDirs } from '../../../src/broker/peers/log-dirs.ts';
import type { ReplicaManager } from '../../../src/broker/replication/replica-manager.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const TIMEOUT_MS = 30_000;

/**
 * Sets up two log directories, of which `/b` has failed, and a fake controller whose responses are triggered by the
 * test.
 */
function bench() {
  const clock = new SimulatedClock(0);
  const fatal: Error[] = [];
  const told: (readonly string[])[] = [];
  let response: { resolve(): void; reject(error: Error): void } | undefined;
  const life = {
    epoch: 1,
    reportOfflineDirectories: (directories: readonly string[]) => {
      told.push(directories);
      return new Promise<void>((resolve, reject) => {
        response = { resolve, reject };
      });
    },
  };
  const logDirs = new LogDirs({
    life,
    nodeId: 1,
    image: () => emptyImage('cluster'),
    controller: { assignReplicasToDirs: () => Promise.resolve([]) },
    metadataLogDir: '/a',
    clock,
    logger: silentLogger,
    failureTimeoutMs: TIMEOUT_MS,
    onFatal: (failure) => fatal.push(failure),
  });
  const directories = [
    { path: '/a', id: 'A', isOffline: false, wasCleanlyClosed: true },
    { path: '/b', id: 'B', isOffline: true, wasCleanlyClosed: true },
  ];
  logDirs.watch(
    { directories: () => directories } as Partial<LogManager> as LogManager,
    { onDirectoryFailure: () => {} } as Partial<ReplicaManager> as ReplicaManager,
  );
  return { clock, fatal, told, logDirs, response: () => response! };
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

describe('a failed log directory', () => {
  it('is reported to the controller once the broker is registered', async () => {
    const { clock, fatal, told, logDirs, response } = bench();
    logDirs.failed();
    expect(told).toEqual([]);
    logDirs.registered();
    expect(told).toEqual([['/b']]);
    response().resolve();
    await settled();
    await clock.advance(TIMEOUT_MS * 2);
    expect(fatal).toEqual([]);
  });

  it('causes the broker to shut down if the controller does not acknowledge the failure within log.dir.failure.timeout.ms', async () => {
    const { clock, fatal, logDirs } = bench();
    logDirs.registered();
    await clock.advance(TIMEOUT_MS - 1);
    expect(fatal).toEqual([]);
    await clock.advance(1);
    expect(fatal).toMatchObject([{ code: 'LOG_DIRS_FAILED', message: expect.stringContaining('directories /b to') }]);
  });

  it('causes the broker to shut down if the controller rejects the failure report', async () => {
    const { fatal, logDirs, response } = bench();
    logDirs.registered();
    response().reject(new Error('NOT_CONTROLLER'));
    await settled();
    expect(fatal).toMatchObject([{ cause: { message: 'NOT_CONTROLLER' } }]);
  });
});

describe('broker startup', () => {
  const failure = Object.assign(new Error('EROFS: read-only file system'), { code: 'EROFS' });

  it('skips failed log directories', () => {
    const failed = new Map([['/b', failure]]);
    expect(usableLogDirs({ logDirs: ['/a', '/b'], metadataLogDir: '/a' }, failed, silentLogger)).toEqual(['/a']);
  });

  it('fails if the metadata log directory or all log directories have failed', () => {
    const start = (logDirs: string[], metadataLogDir: string, ...failed: string[]): string[] =>
      usableLogDirs({ logDirs, metadataLogDir }, new Map(failed.map((path) => [path, failure])), silentLogger);
    expect(() => start(['/a', '/b'], '/a', '/a')).toThrow(LogDirsFailedError);
    expect(() => start(['/b'], '/a', '/b')).toThrow('the log directory /b cannot be used: EROFS');
  });
});
