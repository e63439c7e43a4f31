/** Starts a log manager with one log on a disk that outlives it, for tests that crash and start again. */
import { LogManager, type LogManagerOptions } from '../../../src/broker/log/directories/log-manager.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import type { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, NOW, TOPIC_ID } from './fixture.ts';

export const TP = { topic: 'orders', partition: 0 };
export const SIZE = batch(['v0']).length;
export const DURABLE = { flushMessages: 1 };

export function open(fs: MemoryFileSystem, config: Partial<LogConfig>, options: Partial<LogManagerOptions>) {
  const clock = new SimulatedClock(NOW);
  const configFor = () => ({ ...defaultLogConfig, ...config });
  return LogManager.open({ dirs: ['/data'], fs, clock, logger: silentLogger, configFor, ...options });
}

export async function start(
  fs: MemoryFileSystem,
  config: Partial<LogConfig> = {},
  options: Partial<LogManagerOptions> = {},
) {
  const logs = await open(fs, config, options);
  return { logs, log: logs.get(TP) ?? (await logs.getOrCreate(TP, TOPIC_ID)) };
}

export async function commit(log: Log, all: string[]): Promise<void> {
  for (const value of all) await append(log, batch([value]));
  log.updateHighWatermark(log.logEndOffset);
}
