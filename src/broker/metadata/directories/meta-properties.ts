/**
 * `meta.properties`: the cluster ID, node ID and directory ID of a data directory. Formatting writes it last, so its
 * presence means that formatting completed.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { type FileSystem, syncParents } from '../../../common/platform/files/file-system.ts';
import { randomUuid } from '../../../common/platform/random.ts';

export const META_PROPERTIES = 'meta.properties';

/**
 * The value of the `version` property while `samsa cluster recover` is replacing the metadata. Both Samsa and Apache
 * Kafka refuse to start from a directory with this version.
 */
export const RECOVERING_VERSION = 'recovering';

export interface MetaProperties {
  readonly clusterId: string;
  readonly nodeId: number;
  /** The directory ID. It is absent if the directory was formatted by a Kafka version older than 3.7. */
  readonly directoryId?: string;
}

/** Thrown for a directory that this node must not use or cannot read. The message explains how to fix the problem. */
export class DirectoryError extends Error {
  readonly code = 'UNUSABLE_DIRECTORY';
  override readonly name = 'DirectoryError';
}

/** Derives a cluster ID from `seed`. The same seed always produces the same ID. */
export function derivedClusterId(seed: string): string {
  let digest = Buffer.from(seed);
  return randomUuid({
    bytes(size) {
      digest = createHash('sha256').update(digest).digest();
      return Buffer.from(digest.subarray(0, size));
    },
  });
}

/**
 * Reads a directory's `meta.properties`. Returns undefined if the file does not exist, and throws `DirectoryError` if
 * it is invalid.
 */
export function readMetaProperties(fs: FileSystem, directory: string): MetaProperties | undefined {
  const path = join(directory, META_PROPERTIES);
  const data = fs.startup.readFile(path);
  return data === null ? undefined : parseMetaProperties(data.toString('latin1'), path);
}

export async function writeMetaProperties(
  fs: FileSystem,
  directory: string,
  properties: MetaProperties,
  nowMs: number,
): Promise<void> {
  await syncParents(fs, directory);
  await fs.replaceFile(join(directory, META_PROPERTIES), formatMetaProperties(properties, nowMs));
}

/** Parses the contents of a `meta.properties` file. Exported for tests. */
export function parseMetaProperties(text: string, path: string): MetaProperties {
  const entries = new Map<string, string>();
  for (const line of text.split(/\r?\n/)) {
    const match = /^\s*([^#!\s=:][^=:\s]*)\s*[=:]?\s*(.*?)\s*$/.exec(line);
    if (match !== null) entries.set(match[1]!, match[2]!.replaceAll('\\', ''));
  }

  const version = entries.get('version');
  if (version === '0') {
    throw new DirectoryError(
      `${path} has version 0, which is used by ZooKeeper-based Kafka; migrate that cluster to KRaft first. ` +
        'If the data is disposable, empty the directory, or remove its volume (docker volume rm)',
    );
  }
  if (version === RECOVERING_VERSION) {
    throw new DirectoryError(`${path} was left behind by an interrupted recovery: run samsa cluster recover again`);
  }
  if (version !== '1') {
    throw new DirectoryError(`${path} has version ${version ?? 'none'}; only version 1 is supported`);
  }

  const clusterId = entries.get('cluster.id');
  const nodeId = Number(entries.get('node.id'));
  if (clusterId === undefined || clusterId === '') throw new DirectoryError(`${path} has no cluster.id`);
  if (!Number.isInteger(nodeId) || !entries.has('node.id') || nodeId < 0) {
    throw new DirectoryError(
      `${path} has node.id "${entries.get('node.id') ?? ''}"; it must be a non-negative integer`,
    );
  }

  const directoryId = entries.get('directory.id');
  return { clusterId, nodeId, ...(directoryId === undefined ? {} : { directoryId }) };
}

/**
 * Serializes the properties in the same format as Java's `Properties.store`, including the date comment. Exported for
 * tests.
 */
export function formatMetaProperties({ clusterId, nodeId, directoryId }: MetaProperties, nowMs: number): string {
  const lines = ['#', `#${javaDate(nowMs)}`, `node.id=${nodeId}`];
  if (directoryId !== undefined) lines.push(`directory.id=${directoryId}`);
  return `${[...lines, 'version=1', `cluster.id=${clusterId}`].join('\n')}\n`;
}

/** Formats a date as Java does: "Mon Nov 23 18:54:20 UTC 2026". */
function javaDate(nowMs: number): string {
  // `toUTCString` returns a string such as "Mon, 23 Nov 2026 18:54:20 GMT".
  const [weekday, day, month, year, time] = new Date(nowMs).toUTCString().replace(',', '').split(' ');
  return `${weekday} ${month} ${day} ${time} UTC ${year}`;
}
