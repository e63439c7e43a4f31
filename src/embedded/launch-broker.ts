import { resolve } from 'node:path';
import { DefaultExecutor } from '../broker/node/default-executor.ts';
import { directoryList } from '../common/config/directory-list.ts';
import { type Clock, SystemClock } from '../common/platform/clock.ts';
import { ignoreInGit } from '../common/platform/files/git-ignore.ts';
import { MemoryFileSystem } from '../common/platform/files/memory-file-system.ts';
import { temporaryDirectory } from '../common/platform/files/temporary-directory.ts';
import { silentLogger } from '../common/platform/logging/logger.ts';
import { type Executor, InlineExecutor } from '../common/platform/workers/executor.ts';
import { codedError } from '../common/text/coded-errors.ts';
import { rejectUnknown } from '../common/text/refuse-unknown.ts';
import { EmbeddedBroker } from './embedded-broker.ts';
import { type LaunchedBroker, launch } from './launch.ts';
import { createSharedParts } from './shared-parts.ts';
import { DEFAULTS, type InternalOptions, type Settings, type StartOptions } from './start-options.ts';

/**
 * Options of `startBroker`.
 * @example await startBroker({ storage: 'temporary', configs: { 'num.partitions': 3 } });
 */
export interface StartBrokerOptions extends StartOptions {
  /**
   * Where to store data: in memory (default), in a temporary directory that is removed on close, or in a permanent
   * directory. Only there are records flushed before they are acknowledged.
   */
  readonly storage?: 'memory' | 'temporary' | { readonly directory: string };
  /** A port on 127.0.0.1, unless `configs` has `listeners`. Default: 0, which picks a free port. */
  readonly port?: number;
}

export async function launchBroker(options: StartBrokerOptions & InternalOptions): Promise<EmbeddedBroker> {
  const { storage = 'memory', port = 0 } = options;
  const isInMemory = storage === 'memory';
  let fs: MemoryFileSystem | null = null;
  const defaults = DEFAULTS[kindOf(storage)];
  const parts = await createSharedParts(options, { wallClock: new SystemClock(), defaults, disk: () => fs });
  const { clock, faults, logger } = parts;

  const temporary = storage === 'temporary' ? await temporaryDirectory('samsa-') : undefined;
  const directory = temporary?.path ?? resolve(typeof storage === 'object' ? storage.directory : '/samsa');
  const cleanUp = async (): Promise<void> => temporary?.remove();

  const launchAt = (addresses: Settings): Promise<LaunchedBroker> => {
    fs = isInMemory ? new MemoryFileSystem({ now: () => clock.now() }) : null;
    const own = { listeners: `PLAINTEXT://127.0.0.1:${port}`, 'log.dirs': directoryList(directory) };
    return launch(parts, {
      settings: { ...own, ...parts.settings, ...addresses },
      faults: [faults],
      advice: isInMemory
        ? 'call reset() to start a new one'
        : 'close it, repair the disk, and start a new one with the same directory',
      clock,
      logger,
      ...(fs && { fs, executor: memoryExecutor(clock) }),
    });
  };

  try {
    const launched = await launchAt({});
    if (!isInMemory) ignoreInGit([directory]);
    // Only an in-memory broker can be replaced with a new one after its disk has failed.
    return await new EmbeddedBroker(parts, launched, { relaunch: isInMemory ? launchAt : null, cleanUp }).open();
  } catch (error) {
    await cleanUp();
    throw error;
  }
}

function kindOf(storage: NonNullable<StartBrokerOptions['storage']>): keyof typeof DEFAULTS {
  if (storage === 'memory' || storage === 'temporary') return storage;
  if (typeof storage.directory !== 'string') {
    throw codedError('INVALID_ARGUMENT', `storage must be 'memory', 'temporary' or { directory }, not ${storage}`);
  }
  rejectUnknown('storage', storage, ['directory']);
  return 'directory';
}

/**
 * Creates an executor that runs jobs on the event loop, so that tests do not wait for threads to start. It uses worker
 * threads only for very large jobs, which would block the event loop.
 */
function memoryExecutor(clock: Clock): Executor {
  const inline = new InlineExecutor({ clock });
  const threads = new DefaultExecutor(clock, silentLogger);
  return {
    run: (job, input, options) => (options?.isLarge ? threads : inline).run(job, input, options),
    close: async () => void (await Promise.all([inline.close(), threads.close()])),
  };
}
