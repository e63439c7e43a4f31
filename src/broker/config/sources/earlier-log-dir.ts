/**
 * `./data` was the default log directory before `./samsa-data`. Many projects have an unrelated folder of that name
 * (ADR 0068).
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { defaultText } from '../../../common/config/settings.ts';
import { DISK_SESSION } from '../../log/directories/disk-session.ts';

const EARLIER = './data';

/** `./data` if it holds Samsa data and the default directory does not exist; otherwise undefined. */
export function earlierLogDir(): string | undefined {
  if (existsSync(defaultText('log.dir')!)) return undefined;
  return [EARLIER, ...nodeDirectories()].some(isSamsaDirectory) ? EARLIER : undefined;
}

/** The per-node directories created by `samsa start --brokers`. */
function nodeDirectories(): string[] {
  try {
    return readdirSync(EARLIER).flatMap((name) => (/^node\d+$/.test(name) ? join(EARLIER, name) : []));
  } catch {
    // The directory is missing, is a file, or belongs to another user.
    return [];
  }
}

/** Whether Samsa has run in or formatted the directory. An Apache Kafka volume may also be named `./data`. */
function isSamsaDirectory(directory: string): boolean {
  const has = (...names: string[]): boolean => existsSync(join(directory, ...names));
  if (!has('meta.properties')) return false;
  if (has(DISK_SESSION) || has('__cluster_metadata-0', DISK_SESSION)) return true;
  return !has('bootstrap.checkpoint') && !has('recovery-point-offset-checkpoint');
}
